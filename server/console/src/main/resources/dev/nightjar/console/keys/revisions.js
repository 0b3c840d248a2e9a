/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Finds the revisions of a key that have not been compacted. */

import { ApiError, Code, call } from '../api.js';
import { fromBase64, toBase64 } from '../bytes.js';
import { keyRange, prefixRange } from '../ranges.js';
import { currentRevision, get } from '../store.js';
import { subscribe } from '../subscription.js';

/**
 * @typedef {object} Revision a change of a key
 * @property {bigint} revision
 * @property {bigint} version 0 for a deletion
 * @property {bigint} readAt a revision at which the value can be read; `revision` itself may have been compacted
 */

/** Bookmarks tell when a replay has caught up. */
const BOOKMARK_MILLIS = 50;

/** A longer key may not fit into a URL. */
const MAX_URL_KEY_BYTES = 1000;

const COMPACTED = Symbol('compacted');

/**
 * Yields the changes of a key, newest first. Each entry names its own revision, so the one before it takes one read.
 *
 * @param {bigint | undefined} maxRevision the revision to start at, or undefined for the current one
 * @returns {AsyncGenerator<Revision, boolean>} its return value is true if older changes may have been compacted
 */
export async function* revisionsOf(key, maxRevision, signal) {
  let readAt = maxRevision ?? await currentRevision(key, signal);
  for (;;) {
    const entry = await read(key, readAt, signal);
    if (entry === COMPACTED) {
      return true;
    }
    if (entry) {
      yield { revision: entry.modRevision, version: entry.version, readAt };
      readAt = entry.modRevision - 1n;
      continue;
    }
    const oldest = await oldestReadable(key, readAt, signal);
    const deletion = await lastDeletion(key, oldest, readAt, signal);
    if (deletion === null) {
      return oldest > 1n;
    }
    yield { revision: deletion, version: 0n, readAt };
    readAt = deletion - 1n;
  }
}

/**
 * Returns the times and authors of a key's changes between two revisions, inclusive. Unlike {@link revisionsOf}, this
 * needs a quorum.
 *
 * @returns {Promise<{entries: object[], authorsHidden: boolean}>} `LogEntry` messages
 */
export async function logOf(key, oldest, newest, signal) {
  const request = { range: { key: toBase64(key) }, min_revision: `${oldest}`, max_revision: `${newest}` };
  const entries = [];
  for (;;) {
    const page = await call('/nightjar/v1/history/log', request, signal);
    entries.push(...page.entries ?? []);
    if (!page.more) {
      return { entries, authorsHidden: Boolean(page.authors_hidden) };
    }
    request.max_revision = entries.at(-1)?.revision ?? request.max_revision;
    request.after_key = entries.at(-1)?.key;
  }
}

async function read(key, revision, signal) {
  try {
    return await get(key, { revision, keysOnly: true }, signal);
  } catch (error) {
    if (error.code === Code.OUT_OF_RANGE) {
      return COMPACTED;
    }
    throw error;
  }
}

/** Finds the compaction revision by bisection. */
async function oldestReadable(key, readable, signal) {
  let [low, high] = [1n, readable];
  while (low < high) {
    const middle = (low + high) / 2n;
    [low, high] = await read(key, middle, signal) === COMPACTED ? [middle + 1n, high] : [low, middle];
  }
  return low;
}

/** Reads cannot find a deletion, so this replays the key's events after `from` and up to `to`. */
async function lastDeletion(key, from, to, signal) {
  const options = { keys_only: true, changes_after: from, bookmark_interval_ms: BOOKMARK_MILLIS };
  const range = key.length > MAX_URL_KEY_BYTES ? prefixRange(key.slice(0, MAX_URL_KEY_BYTES)) : keyRange(key);
  const isDeletion = ({ type, kv }) => type === 'DELETE' && fromBase64(kv.key) === key && BigInt(kv.mod_revision) <= to;
  let deletion = null;
  for await (const { reset, changes, resume_revision: progress = 0 } of subscribe([range], options, signal)) {
    if (reset && reset.reason !== 'INITIAL') {
      break;
    }
    const event = changes?.events.findLast(isDeletion);
    deletion = event ? BigInt(event.kv.mod_revision) : deletion;
    if (BigInt(progress) >= to) {
      return deletion;
    }
  }
  throw new ApiError({ code: Code.UNAVAILABLE, message: 'The search for older revisions was interrupted.' });
}
