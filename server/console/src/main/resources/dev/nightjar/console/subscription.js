/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The client of `GET /nightjar/v1/subscribe`. Unlike `EventSource`, it keeps the token out of the URL. */

import { ApiError, Code, request } from './api.js';
import { delay } from './async.js';
import { percentEncode } from './bytes.js';
import { apiRangeEnd, permittedRanges } from './ranges.js';
import { session } from './session.js';

/** Much longer than the bookmark interval, so that only a dead connection is silent for this long. */
const IDLE_TIMEOUT_MILLIS = 30_000;

/** The server sends the first response at once, or fails for lack of a quorum before this. */
const START_TIMEOUT_MILLIS = 10_000;

const PERMISSIONS_POLL_MILLIS = 2000;

/** The poll must not keep an unattended login alive. */
const PASSIVE = { 'Grpc-Metadata-Nightjar-Passive': 'true' };

/**
 * Runs a task that follows a subscription, and ends it early, without an error, when the login ends or the user's
 * permissions change. A stream itself outlives its token, and does not notice a new permission.
 *
 * @param {(permissions: import('./ranges.js').Permissions, signal: AbortSignal) => Promise<void>} task
 * @param {AbortSignal} signal
 */
export async function withPermissions(task, signal) {
  const permissions = await permittedRanges(signal);
  const ended = new AbortController();
  const running = AbortSignal.any([signal, ended.signal]);
  session.addEventListener('change', () => ended.abort(), { signal: running });
  const check = async () => {
    // A member that does not respond has changed nothing. The task reports its own failures.
    const current = await permittedRanges(running, PASSIVE).catch(() => permissions);
    if (JSON.stringify(current) !== JSON.stringify(permissions)) {
      ended.abort();
    }
  };
  const poll = async () => {
    while (!running.aborted) {
      await delay(PERMISSIONS_POLL_MILLIS, running);
      await check();
    }
  };
  poll();
  try {
    await task(permissions, running);
  } catch (error) {
    if (error.code === Code.PERMISSION_DENIED) {
      await check();
    }
    if (!ended.signal.aborted) {
      throw error;
    }
  } finally {
    ended.abort();
  }
}

/**
 * Yields the `SubscribeResponse` messages for some ranges or patterns. Leaving the loop closes the connection.
 *
 * The sequence ends when the page is hidden: browsers open only six connections to a host, for all tabs together.
 *
 * @param {(import('./ranges.js').Range | {pattern: string})[]} selections a pattern is a byte string
 * @param {object} options query parameters, such as `resume_token`
 * @param {AbortSignal} signal
 * @throws {ApiError} if the stream fails
 */
export async function* subscribe(selections, options, signal) {
  if (document.hidden) {
    return;
  }
  const query = [...selections.map(toParameters), new URLSearchParams(options)].join('&');
  const connection = new AbortController();
  const close = () => connection.abort();
  document.addEventListener('visibilitychange', () => document.hidden && close(), { signal: connection.signal });
  let message = 'The connection was lost.';
  let idleTimer = setTimeout(() => {
    message = 'No events arrive. A proxy may be buffering them, or the server is not responding.';
    close();
  }, START_TIMEOUT_MILLIS);
  try {
    const response = await request(`/nightjar/v1/subscribe?${query}`, {
      signal: AbortSignal.any([signal, connection.signal]),
    });
    for await (const { type, data } of readEvents(response.body)) {
      clearTimeout(idleTimer);
      idleTimer = setTimeout(close, IDLE_TIMEOUT_MILLIS);
      if (type === 'failure') {
        throw new ApiError(JSON.parse(data));
      }
      yield JSON.parse(data);
    }
  } catch (cause) {
    if (cause instanceof ApiError) {
      throw cause;
    }
    if (!document.hidden) {
      throw new ApiError({ code: Code.UNAVAILABLE, message }, { cause });
    }
  } finally {
    clearTimeout(idleTimer);
    close();
  }
}

function toParameters(selection) {
  return selection.pattern === undefined
    ? `key=${percentEncode(selection.start)}&range_end=${percentEncode(apiRangeEnd(selection))}`
    : `match=${percentEncode(selection.pattern)}`;
}

/** Parses Server-Sent Events as this server writes them: with line feeds, and one data line per event. */
async function* readEvents(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let partialLine = '';
  let type;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = chunk.value.split('\n');
    lines[0] = partialLine + lines[0];
    partialLine = lines.pop();
    for (const line of lines) {
      if (line.startsWith('event: ')) {
        type = line.slice('event: '.length);
      } else if (line.startsWith('data: ')) {
        yield { type, data: line.slice('data: '.length) };
      }
    }
  }
}
