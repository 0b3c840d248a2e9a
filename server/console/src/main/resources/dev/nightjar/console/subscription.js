/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The client of `GET /nightjar/v1/subscribe`. Unlike `EventSource`, it keeps the token out of the URL. */

import { ApiError, Code, request } from './api.js';
import { percentEncode } from './bytes.js';
import { apiRangeEnd } from './ranges.js';

/** Much longer than the bookmark interval, so that only a dead connection is silent for this long. */
const IDLE_TIMEOUT_MILLIS = 30_000;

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
  let idleTimer;
  try {
    const response = await request(`/nightjar/v1/subscribe?${query}`, {
      signal: AbortSignal.any([signal, connection.signal]),
    });
    idleTimer = setTimeout(close, IDLE_TIMEOUT_MILLIS);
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
      throw new ApiError({ code: Code.UNAVAILABLE, message: 'The connection was lost.' }, { cause });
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
