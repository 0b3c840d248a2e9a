/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file The client of the server's HTTP endpoints.
 *
 * Messages are in the gateway's JSON: bytes are base64, fields with default values are absent, and 64-bit integers are
 * strings. Convert those with `BigInt`, because `Number` rounds them.
 */

import { nextEvent } from './async.js';
import { session } from './session.js';

/** The gRPC status codes that the console distinguishes. */
export const Code = Object.freeze({
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  PERMISSION_DENIED: 7,
  OUT_OF_RANGE: 11,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  UNAUTHENTICATED: 16,
});

const TIMEOUT_MILLIS = 30_000;

/** etcd reports a missing or outdated token with these messages and the code INVALID_ARGUMENT. */
const LOGIN_MESSAGES = ['etcdserver: user name is empty', 'etcdserver: revision of auth store is old'];

/** An error response, or UNAVAILABLE if there was no response. */
export class ApiError extends Error {
  /** @param {{code: number, message: string}} status */
  constructor({ code, message }, options) {
    super(message, options);
    this.code = code;
  }

  get needsLogin() {
    return this.code === Code.UNAUTHENTICATED || LOGIN_MESSAGES.includes(this.message);
  }

  get isOriginRejected() {
    return /^HTTP (403|421):/.test(this.message);
  }

  get isNoLeader() {
    return this.message === 'etcdserver: no leader';
  }
}

/**
 * Calls a unary method as the current user.
 *
 * @param {string} path such as `/v3/kv/range`
 * @param {object} message the request
 * @param {AbortSignal} [signal]
 * @param {Record<string, string>} [headers]
 * @returns {Promise<object>} the response; rejects with an {@link ApiError}
 */
export async function call(path, message, signal, headers) {
  const response = await request(path, { method: 'POST', headers, body: JSON.stringify(message), signal });
  return response.json();
}

/** Like {@link call}, without a token. With `requireLeader`, a member without a leader fails the call at once. */
export async function callAnonymously(path, message, { requireLeader = false, timeoutMillis = TIMEOUT_MILLIS } = {}) {
  const headers = requireLeader ? { 'Grpc-Metadata-Hasleader': 'true' } : {};
  const response = await send(path, { method: 'POST', headers, body: JSON.stringify(message) }, timeoutMillis);
  return response.json();
}

/**
 * Sends a request as the current user. If the server asks for a login, waits for one and repeats the request, so that
 * views keep their state when a token expires.
 *
 * @param {string} path
 * @param {RequestInit} [options]
 * @returns {Promise<Response>} a successful response; rejects with an {@link ApiError}
 */
export async function request(path, options = {}) {
  for (;;) {
    while (session.loginRequired && !options.signal?.aborted) {
      await nextEvent(session, 'change', options.signal);
    }
    const { token } = session;
    try {
      const headers = { ...options.headers, ...(token && { Authorization: token }) };
      return await send(path, { ...options, headers }, TIMEOUT_MILLIS);
    } catch (error) {
      if (!error.needsLogin) {
        throw error;
      }
      if (token === session.token) {
        session.expire();
      }
    }
  }
}

/** The timeout ends with the response headers, so that it does not cut off streams. */
async function send(path, options, timeoutMillis) {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), timeoutMillis);
  const signal = AbortSignal.any([timeout.signal, options.signal ?? timeout.signal]);
  let response;
  try {
    // A relative URL also works behind a proxy that adds a path prefix. Without TLS, only the referrer shows the
    // server that a GET comes from its own page.
    response = await fetch(`..${path}`, { ...options, signal, cache: 'no-store', referrerPolicy: 'same-origin' });
  } catch (cause) {
    options.signal?.throwIfAborted();
    throw new ApiError({ code: Code.UNAVAILABLE, message: 'The server is not responding.' }, { cause });
  } finally {
    clearTimeout(timer);
  }
  if (!response.ok) {
    throw new ApiError(await readStatus(response));
  }
  return response;
}

async function readStatus(response) {
  if (response.headers.get('Content-Type')?.startsWith('application/json')) {
    const body = await response.json();
    return body.error ?? body;
  }
  return { code: Code.UNKNOWN, message: `HTTP ${response.status}: ${(await response.text()).slice(0, 200)}` };
}
