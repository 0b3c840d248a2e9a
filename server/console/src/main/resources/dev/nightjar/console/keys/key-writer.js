/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The attempts of one form or dialog to change a key, and what to tell the user about them. */

import { ApiError, Code } from '../api.js';
import { deleteIfUnchanged, putIfUnchanged } from '../store.js';

/** How long a conflict is shown before it can be overridden, so that a click meant for the old state has no effect. */
export const CONFLICT_DELAY_MILLIS = 700;

/** After these errors, the write may have been applied. A proxy's error is UNKNOWN. */
const INDEFINITE_CODES = [Code.UNKNOWN, Code.DEADLINE_EXCEEDED, Code.INTERNAL, Code.UNAVAILABLE];

/**
 * Writes with compare-and-swap, and does not mistake its own write for a conflict after a lost response. Each method
 * resolves to `{succeeded, current}`, with the entry that prevented the write, or rejects with a message for the user.
 */
export class KeyWriter {
  /** @type {{key: string, value: ?string, expected: ?import('../store.js').Entry}[]} writes with an unknown outcome */
  #unconfirmed = [];

  /** Succeeds also if the key already has the value, because browsers and proxies repeat requests by themselves. */
  async put(key, value, expected, signal) {
    const write = { key, value, expected };
    const result = await this.#send(write, putIfUnchanged(key, value, expected, signal));
    const { current } = result;
    if (current && hasContentOf(current, write)) {
      return { succeeded: true, current: null };
    }
    const isOwn = current && this.#unconfirmed.some((earlier) => isResultOf(current, earlier));
    return isOwn ? this.put(key, value, current, signal) : result;
  }

  /** Succeeds also if the key is already gone. */
  async delete(expected, signal) {
    const { current } = await this.#send({ key: expected.key, value: null, expected }, deleteIfUnchanged(expected, signal));
    return { succeeded: !current, current };
  }

  /** Explains why a write has failed. `current` is null for a key that does not exist. */
  describeConflict(current, { isNew = false } = {}) {
    let reason = 'the key has been deleted.';
    if (current) {
      reason = isNew ? 'the key already exists.' : `the key was changed at revision ${current.modRevision}.`;
    }
    return this.#unconfirmed.length > 0 ? `${reason} Your earlier attempt may have succeeded before that.` : reason;
  }

  async #send(write, response) {
    try {
      return await response;
    } catch (cause) {
      if (cause.code === Code.PERMISSION_DENIED) {
        throw new Error('Your roles do not allow changing this key.', { cause });
      }
      if (cause instanceof ApiError && !INDEFINITE_CODES.includes(cause.code)) {
        throw cause;
      }
      this.#unconfirmed.push(write);
      throw new Error(`The change may or may not have been made, and it is safe to try again. ${cause.message}`, { cause });
    }
  }
}

function hasContentOf(entry, { key, value, expected }) {
  return entry.key === key && entry.value === value && entry.lease === (expected?.lease ?? 0n);
}

/** Returns whether an entry has the content of a write, and no other change has come between. */
function isResultOf(entry, write) {
  const { version = 0n, createRevision = entry.createRevision } = write.expected ?? {};
  return hasContentOf(entry, write) && entry.version === version + 1n && entry.createRevision === createRevision;
}
