/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The state of the Watch view: the latest events of a prefix or pattern, and the token with which to resume. */

import { ApiError, Code } from '../api.js';
import { abbreviate, escapeBytes, fromHex } from '../bytes.js';
import { kubernetesPreview, loadSchemaFor } from '../kubernetes/objects.js';
import { compactedRevision } from '../log/changes.js';
import { covers, intersect, prefixRange } from '../ranges.js';
import { keyHref } from '../router.js';
import { session } from '../session.js';
import { currentRevision, toEntry } from '../store.js';
import { subscribe, withPermissions } from '../subscription.js';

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

const MAX_TAILS = 10;

/** The tails that the user has visited, least recent first. They outlive the view, so that Back continues them. */
const tails = new Map();
let owner = session.user;

session.addEventListener('change', () => {
  if (session.user !== owner) {
    owner = session.user;
    tails.clear();
  }
});

/** Returns the tail of a prefix or pattern as it was left, or a new one. */
export function tailOf(keys) {
  const id = JSON.stringify(keys);
  const tail = tails.get(id) ?? new Tail(keys);
  tails.delete(id);
  tails.set(id, tail);
  if (tails.size > MAX_TAILS) {
    tails.delete(tails.keys().next().value);
  }
  return tail;
}

class Tail {
  isPaused = false;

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

  /** The JSON of the ranges that the token is for. */
  #subscribed;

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
  follow(onResponse, signal) {
    return withPermissions(async (permissions, running) => {
      const ranges = this.#permit(permissions);
      this.revision ??= await currentRevision(ranges[0].start, running);
      while (await this.#receive(ranges, onResponse, running) === 'COMPACTED') {
        await this.#skipCompacted(ranges[0], running);
      }
    }, signal);
  }

  /** Returns the ranges that may be watched. A denied request is never sent, because it would go to the audit log. */
  #permit({ readable, writable }) {
    const ranges = intersect(readable, prefixRange(this.prefix));
    const isWhole = covers(readable, prefixRange(this.prefix));
    // A pattern cannot be limited to the readable ranges.
    if (this.pattern ? !isWhole : ranges.length === 0) {
      const needed = this.prefix ? `all keys that start with ${escapeBytes(this.prefix)}` : 'all keys';
      const message = this.pattern
        ? `This pattern needs read permission for ${needed}.`
        : 'Your roles do not allow reading this prefix.';
      throw new ApiError({ code: Code.PERMISSION_DENIED, message });
    }
    this.isPartial = !isWhole;
    this.authorsHidden = !ranges.every((range) => covers(writable, range));
    const subscribed = JSON.stringify(ranges);
    if (this.#subscribed && this.#subscribed !== subscribed && this.revision) {
      this.#continueAfter(this.revision,
        `Your roles have changed. After revision ${this.revision}, the list has the keys that you may read now.`);
    }
    this.#subscribed = subscribed;
    return ranges;
  }

  /** @returns {Promise<'COMPACTED' | undefined>} why the stream has ended, if it cannot simply be resumed */
  async #receive(ranges, onResponse, signal) {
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
      if (resetReason === 'COMPACTED') {
        return resetReason;
      }
      if (response.synced && resetReason !== 'INITIAL') {
        const gap = 'Changes may be missing: the store was restored or replaced. '
          + `The list continues after revision ${response.resume_revision}.`;
        staged = { rows: [{ gap }], eventCount: 0 };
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
    return undefined;
  }

  /** The server would continue at the current revision, and so skip the history that it still has. */
  async #skipCompacted(range, signal) {
    const compacted = await compactedRevision(range, signal);
    signal.throwIfAborted();
    const first = this.revision + 1n;
    if (first <= compacted) {
      const revisions = first === compacted ? `revision ${first}` : `revisions ${first} to ${compacted}`;
      this.#continueAfter(compacted, `Any changes in ${revisions} are missing: history was compacted.`);
    }
  }

  #continueAfter(revision, gap) {
    this.rows = latest(this.rows, [{ gap }]);
    this.revision = revision;
    this.#resumeToken = '';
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
