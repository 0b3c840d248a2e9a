/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The state of the Watch view: the latest events of a prefix or pattern, and the token with which to resume. */

import { ApiError, Code } from '../api.js';
import { abbreviate, fromHex } from '../bytes.js';
import { kubernetesPreview, loadSchemaFor } from '../kubernetes/objects.js';
import { covers, intersect, permittedRanges, prefixRange } from '../ranges.js';
import { keyHref } from '../router.js';
import { currentRevision, toEntry } from '../store.js';
import { subscribe } from '../subscription.js';

/**
 * @typedef {object} EventRow an event, abbreviated so that its size is bounded
 * @property {'PUT' | 'DELETE'} type
 * @property {bigint} revision
 * @property {string} [time] in milliseconds since the epoch
 * @property {{kind: string, name: string}} [author]
 * @property {string} label the key
 * @property {string} [link] the key's location in the console, unless the key is too long
 * @property {string} preview the value
 * @property {number} size the size of the value in bytes
 */

export const MAX_ROWS = 500;

export class Tail {
  /** @type {(EventRow | {gap: string})[]} oldest first; a gap describes lost events */
  rows = [];

  /** The number of events since the start or the last {@link Tail#clear}, including those no longer in `rows`. */
  eventCount = 0;

  /** True if the user may read only a part of the prefix. */
  isPartial = false;

  /** True if the user may not write all of the watched keys, which the server requires for authors. */
  authorsHidden = false;

  /** @type {bigint | undefined} all events up to this revision have been received */
  revision;

  #resumeToken = '';

  /** @param {{prefix: string, pattern: string}} keys byte strings; a pattern that is not empty replaces the prefix */
  constructor({ prefix, pattern }) {
    this.pattern = pattern;

    /** All watched keys start with it. */
    this.prefix = pattern ? literalPrefix(pattern) : prefix;
  }

  clear() {
    this.rows = [];
    this.eventCount = 0;
  }

  /**
   * Receives events until the stream ends. The first call starts at the current revision; later ones resume.
   *
   * @param {() => void} onResponse called after each response
   * @param {AbortSignal} signal
   */
  async follow(onResponse, signal) {
    const { readable, writable } = await permittedRanges(signal);
    // A pattern cannot be limited to the readable ranges, so the server decides on it as a whole.
    const ranges = this.pattern ? [prefixRange(this.prefix)] : intersect(readable, prefixRange(this.prefix));
    if (ranges.length === 0 || readable.length === 0) {
      throw new ApiError({ code: Code.PERMISSION_DENIED, message: 'Your roles do not allow reading this prefix.' });
    }
    this.isPartial = !this.pattern && !covers(readable, prefixRange(this.prefix));
    this.authorsHidden = !ranges.every((range) => covers(writable, range));
    this.revision ??= await currentRevision(readable[0].start, signal);

    // A large transaction spans several responses, and is sent again as a whole if the stream ends within it.
    let staged = { rows: [], eventCount: 0 };
    const position = { changes_after: this.revision, resume_token: this.#resumeToken };
    const options = { ...position, times: true, authors: !this.authorsHidden };
    let resetReason;
    for await (const response of subscribe(this.pattern ? [{ pattern: this.pattern }] : ranges, options, signal)) {
      const events = response.changes?.events ?? [];
      const shown = events.slice(-MAX_ROWS).map(({ kv, ...event }) => ({ ...event, ...toEntry(kv) }));
      await loadSchemaFor(shown.map(({ value }) => value));
      signal.throwIfAborted();
      resetReason = response.reset?.reason ?? resetReason;
      if (response.synced && resetReason !== 'INITIAL') {
        staged = { rows: [this.#gap(resetReason, response.resume_revision)], eventCount: 0 };
      }
      staged.rows = latest(staged.rows, shown.map(toRow));
      staged.eventCount += events.length;
      if (response.resume_revision) {
        this.rows = latest(this.rows, staged.rows);
        this.eventCount += staged.eventCount;
        this.revision = BigInt(response.resume_revision);
        this.#resumeToken = response.resume_token;
        staged = { rows: [], eventCount: 0 };
      }
      onResponse();
    }
  }

  /** Returns the row for the events that a reset has skipped. */
  #gap(reason, revision) {
    const gap = reason === 'COMPACTED'
      ? `Changes in revisions ${this.revision + 1n} to ${revision} are missing: history was compacted.`
      : `Changes may be missing: the store was restored or replaced, or your permissions changed. `
        + `The list continues after revision ${revision}.`;
    return { gap };
  }
}

/** Returns the bytes before a pattern's first wildcard. */
function literalPrefix(pattern) {
  const [literal] = /^(?:\\.|[^*\\])*/s.exec(pattern);
  return literal.replace(/\\(?:x([\da-fA-F]{2})|(.))/gs, (_, digits, byte) => byte ?? fromHex(digits));
}

function latest(older, newer) {
  return older.concat(newer).slice(-MAX_ROWS);
}

function toRow({ type = 'PUT', time_ms: time, author, key, value, modRevision }) {
  return {
    type,
    revision: modRevision,
    time,
    author,
    label: abbreviate(key),
    link: keyHref(key),
    preview: kubernetesPreview(value) ?? abbreviate(value),
    size: value.length,
  };
}
