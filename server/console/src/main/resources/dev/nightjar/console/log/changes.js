/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Reads the changes under a prefix from the History service, with one row for each revision. */

import { ApiError, Code, call } from '../api.js';
import { fromBase64, toBase64 } from '../bytes.js';
import { apiRangeEnd, intersect, prefixRange, readableRanges } from '../ranges.js';
import { currentRevision } from '../store.js';

/**
 * @typedef {object} Filter
 * @property {string} prefix a byte string
 * @property {string} author a name, or an IP address without a port; empty for all
 * @property {'' | 'put' | 'delete'} kind
 * @property {number} since the first time in milliseconds, or NaN
 * @property {number} until the time after the last, or NaN
 *
 * @typedef {object} Row the matching changes of one revision
 * @property {bigint} revision
 * @property {string} [time]
 * @property {{kind: string, name: string}} [author]
 * @property {number} puts
 * @property {number} deletes
 * @property {boolean} [isTruncated] whether there are more changes than were counted
 * @property {string} commonPrefix of all keys
 * @property {{key: string, version: bigint}[]} changes the first ones; the version of a delete is 0
 *
 * @typedef {object} Page
 * @property {Row[]} rows newest first
 * @property {bigint} newest the revision that the search began at
 * @property {bigint} next the revision to continue at, or 0 if there is no older match
 * @property {bigint} compacted the compacted revision, or 0
 * @property {boolean} authorsHidden
 */

const PAGE_ROWS = 50;

/** Ends a search for rare matches, so that the user decides whether it continues. A revision may take as many again. */
const MAX_SEARCHED_ENTRIES = 20_000;

const FIRST_REQUEST_ENTRIES = 200;
const MAX_CHANGES_PER_ROW = 100;
const MAX_KEY_BYTES_PER_ROW = 50_000;

/** Returns the parts of a prefix that the user may read. Throws if there is none. */
export async function rangesOf(prefix, signal) {
  const ranges = intersect(await readableRanges(signal), prefixRange(prefix));
  if (ranges.length === 0) {
    throw new ApiError({ code: Code.PERMISSION_DENIED, message: 'Your roles do not allow reading this prefix.' });
  }
  return ranges;
}

/**
 * Reads the newest rows between two revisions, inclusive. This needs a quorum.
 *
 * @param {import('../ranges.js').Range[]} ranges
 * @param {Filter} filter
 * @param {{min?: bigint, max?: bigint}} revisions
 * @returns {Promise<Page>}
 */
export async function readPage(ranges, filter, { min = 1n, max }, signal) {
  const newest = max ?? await newestRevision(ranges, filter, signal);
  const page = { rows: [], newest, next: 0n, compacted: 0n, authorsHidden: false };
  const onResponse = ({ compact_revision: compacted = 0, authors_hidden: authorsHidden = false }) => {
    page.compacted = BigInt(compacted);
    page.authorsHidden ||= authorsHidden;
  };
  const sources = newest < min ? [] : ranges.map((range) => entriesOf(range, min, newest, onResponse, signal));
  let [searched, previous] = [0, undefined];
  for await (const entry of merge(sources)) {
    if (Number(entry.time_ms ?? 0) < filter.since) {
      break;
    }
    if (entry.revision !== previous && (page.rows.length === PAGE_ROWS || searched >= MAX_SEARCHED_ENTRIES)) {
      page.next = entry.revision;
      break;
    }
    if (searched >= 2 * MAX_SEARCHED_ENTRIES) { // inside a huge revision
      await truncate(page.rows.find((row) => row.revision === entry.revision), ranges, signal);
      page.next = entry.revision > min ? entry.revision - 1n : 0n;
      break;
    }
    [searched, previous] = [searched + 1, entry.revision];
    if (matches(entry, filter)) {
      addToRows(page.rows, entry);
    }
  }
  return page;
}

/** Shortens the common prefix of a row until it covers the keys that were not read. */
async function truncate(row, ranges, signal) {
  if (!row) {
    return;
  }
  row.isTruncated = true;
  for (const range of ranges) {
    for (;;) {
      const [rest] = intersect([range], prefixRange('', prefixRange(row.commonPrefix).end));
      const entry = rest && await entryAt(rest, row.revision, signal);
      if (!entry) {
        break;
      }
      row.commonPrefix = commonPrefixOf(row.commonPrefix, fromBase64(entry.key));
    }
  }
}

function commonPrefixOf(first, second) {
  let length = 0;
  while (length < first.length && first[length] === second[length]) {
    length++;
  }
  return first.slice(0, length);
}

/** Returns whether a key in some ranges has changed after a revision. */
export async function hasChangedAfter(ranges, revision, signal) {
  const sources = ranges.map((range) => entriesOf(range, revision + 1n, 0n, () => {}, signal));
  return !(await merge(sources).next()).done;
}

/** Returns the compacted revision, or 0. The request has to name a range that the user may read. */
export async function compactedRevision(range, signal) {
  let compacted;
  await entriesOf(range, 1n, 1n, (response) => {
    compacted = BigInt(response.compact_revision ?? 0);
  }, signal).next();
  return compacted;
}

/** Returns the `LogEntry` of a change to a range in one revision, or undefined if there is none or it was compacted. */
export async function entryAt(range, revision, signal) {
  return (await entriesOf(range, revision, revision, () => {}, signal).next()).value;
}

/** Is linearizable, so a lower revision than before means that the store was restored. */
async function newestRevision(ranges, { until }, signal) {
  const time = Number.isNaN(until) ? Number.MAX_SAFE_INTEGER : until - 1;
  const found = await call('/nightjar/v1/history/revision', { time_ms: time }, signal);
  return BigInt(found.revision ?? found.oldest_revision ?? await currentRevision(ranges[0].start, signal));
}

async function* entriesOf(range, min, max, onResponse, signal) {
  const request = {
    range: { key: toBase64(range.start), range_end: toBase64(apiRangeEnd(range)) },
    min_revision: `${min}`,
    max_revision: `${max}`,
    limit: FIRST_REQUEST_ENTRIES,
  };
  for (let more = true; more; request.limit = 0) {
    const response = await call('/nightjar/v1/history/log', request, signal);
    onResponse(response);
    for (const entry of response.entries ?? []) {
      [request.max_revision, request.after_key] = [entry.revision, entry.key];
      yield { ...entry, revision: BigInt(entry.revision) };
    }
    more = response.more;
  }
}

/** Merges the entries of disjoint ranges, newest first. Within a revision, the earlier source goes first. */
async function* merge(sources) {
  const heads = [];
  for (const source of sources) {
    heads.push((await source.next()).value);
  }
  while (heads.some(Boolean)) {
    const index = heads.reduce((best, head, i) => ((head?.revision ?? 0n) > (heads[best]?.revision ?? 0n) ? i : best), 0);
    yield heads[index];
    heads[index] = (await sources[index].next()).value;
  }
}

function matches({ type = 'PUT', time_ms: time = 0, author }, filter) {
  return (!filter.kind || filter.kind === type.toLowerCase())
    && !(Number(time) >= filter.until)
    && (!filter.author || namesOf(author).includes(filter.author));
}

function namesOf({ kind, name = '' } = {}) {
  const aliases = { ADDRESS: name.replace(/^\[?(.*?)]?:\d+$/, '$1'), LEASE: `lease ${name}` };
  return [name, aliases[kind]];
}

function addToRows(rows, { revision, time_ms: time, author, type, key: encoded, version = 0 }) {
  const key = fromBase64(encoded);
  if (rows.at(-1)?.revision !== revision) {
    rows.push({ revision, time, author, puts: 0, deletes: 0, commonPrefix: key, changes: [], keyBytes: 0 });
  }
  const row = rows.at(-1);
  row[type === 'DELETE' ? 'deletes' : 'puts']++;
  row.commonPrefix = commonPrefixOf(row.commonPrefix, key);
  if (row.changes.length < MAX_CHANGES_PER_ROW && row.keyBytes < MAX_KEY_BYTES_PER_ROW) {
    row.changes.push({ key, version: BigInt(version) });
    row.keyBytes += key.length;
  }
}
