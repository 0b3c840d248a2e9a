/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Reads and conditional writes of keys, and the state of their leases.
 *
 * Reads are serializable, so that browsing works without a quorum. A stale read does no harm: the member's subscription
 * reports the change once it is applied, and every write compares revisions.
 */

import { call } from './api.js';
import { fromBase64, toBase64 } from './bytes.js';
import { apiRangeEnd } from './ranges.js';

/**
 * @typedef {object} Entry a key with its value and metadata
 * @property {string} key
 * @property {string} value
 * @property {bigint} createRevision
 * @property {bigint} modRevision
 * @property {bigint} version
 * @property {bigint} lease
 */

/** The number of keys per request of a scan follows from their average size, within these limits. */
const BATCH = { minKeys: 10, maxKeys: 5000, bytes: 500_000 };

/** Makes a member without a leader fail the call at once. */
export const REQUIRE_LEADER = Object.freeze({ 'Grpc-Metadata-Hasleader': 'true' });

/** Converts a `KeyValue` message to an {@link Entry}. */
export function toEntry(kv) {
  return {
    key: fromBase64(kv.key),
    value: fromBase64(kv.value),
    createRevision: BigInt(kv.create_revision ?? 0),
    modRevision: BigInt(kv.mod_revision),
    version: BigInt(kv.version ?? 0),
    lease: BigInt(kv.lease ?? 0),
  };
}

/**
 * Reads a key, by default at the current revision.
 *
 * @returns {Promise<?Entry>} null if the key does not exist
 */
export async function get(key, { revision = 0n, keysOnly = false }, signal) {
  return firstEntry(await range({ key: toBase64(key), revision: `${revision}`, keys_only: keysOnly }, signal));
}

/** Returns the member's current revision. The request has to name a key that the user may read. */
export async function currentRevision(readableKey, signal) {
  const { header } = await range({ key: toBase64(readableKey), count_only: true }, signal);
  return BigInt(header.revision);
}

/**
 * Returns the first keys of some ranges, without their values.
 *
 * @returns {Promise<{keys: string[], leases: bigint[], more: boolean}>} `leases` has the lease of each key, and `more`
 *     is true if further keys may follow
 */
export async function listKeys(ranges, limit, signal) {
  const keys = [];
  const leases = [];
  for (const part of ranges) {
    const { kvs = [] } = await range({ ...bounds(part), keys_only: true, limit: limit - keys.length }, signal);
    keys.push(...kvs.map((kv) => fromBase64(kv.key)));
    leases.push(...kvs.map((kv) => BigInt(kv.lease ?? 0)));
    if (keys.length === limit) {
      return { keys, leases, more: true };
    }
  }
  return { keys, leases, more: false };
}

/**
 * Returns the first keys and folders under a prefix, considering only the keys of one range.
 *
 * @returns {Promise<{children: import('./keys/listing.js').Child[], next: string}>} `next` is the start of the rest of
 *     the range, or empty
 */
export async function listChildren(prefix, part, { depth, limit }, signal) {
  const { key: start, range_end: end, revision } = bounds(part);
  const request = { prefix: toBase64(prefix), start, end, revision, depth, limit, counts: true, serializable: true };
  const { entries = [], next } = await call('/nightjar/v1/keys/list', request, signal);
  const children = entries.map(({ key, folder = false, count = 0 }) => (
    { path: fromBase64(key), isFolder: folder, count: Number(count) }));
  return { children, next: fromBase64(next) };
}

/** Returns the limit for the next {@link listKeys} of a scan, given the keys of the previous one. */
export function nextBatchSize(keys) {
  const averageBytes = keys.reduce((sum, key) => sum + key.length, 0) / keys.length;
  return Math.min(Math.max(Math.floor(BATCH.bytes / averageBytes) || 0, BATCH.minKeys), BATCH.maxKeys);
}

/**
 * Returns the keys of a range that were created first, without their values, and the number of all its keys.
 *
 * @returns {Promise<{entries: Entry[], count: number, revision: bigint}>} with the member's current revision
 */
export async function oldestEntries(part, limit, signal) {
  const request = { ...bounds(part), keys_only: true, limit, sort_target: 'CREATE', sort_order: 'ASCEND' };
  const { header, kvs = [], count = 0 } = await range(request, signal);
  return { entries: kvs.map(toEntry), count: Number(count), revision: BigInt(header.revision) };
}

/**
 * Returns the times of a lease in seconds. Unlike the reads of keys, this needs a quorum.
 *
 * @returns {Promise<{ended: boolean, remaining: string, granted: string}>}
 */
export async function timeToLive(lease, signal) {
  const response = await call('/v3/lease/timetolive', { ID: `${lease}` }, signal, REQUIRE_LEADER);
  const { TTL: remaining = '0', grantedTTL: granted } = response;
  return { ended: remaining.startsWith('-'), remaining, granted };
}

/** Returns the number of keys in some ranges. */
export async function countKeys(ranges, signal) {
  const responses = await Promise.all(ranges.map((part) => range({ ...bounds(part), count_only: true }, signal)));
  return responses.reduce((sum, { count = 0 }) => sum + Number(count), 0);
}

/**
 * Writes a value unless the key has changed. The key keeps its lease.
 *
 * @param {?Entry} expected the entry to replace, or null if the key must not exist
 * @returns {Promise<{succeeded: boolean, current: ?Entry}>} `current` is the entry that prevented the write
 */
export function putIfUnchanged(key, value, expected, signal) {
  const put = { key: toBase64(key), value: toBase64(value), ignore_lease: Boolean(expected?.lease) };
  return compareAndSwap(key, expected, { request_put: put }, signal);
}

/** Like {@link putIfUnchanged}, for a deletion. */
export function deleteIfUnchanged(expected, signal) {
  return compareAndSwap(expected.key, expected, { request_delete_range: { key: toBase64(expected.key) } }, signal);
}

async function compareAndSwap(key, expected, operation, signal) {
  const { succeeded = false, responses } = await call('/v3/kv/txn', {
    compare: [{ key: toBase64(key), target: 'MOD', result: 'EQUAL', mod_revision: `${expected?.modRevision ?? 0}` }],
    success: [operation],
    failure: [{ request_range: { key: toBase64(key) } }],
  }, signal);
  return { succeeded, current: succeeded ? null : firstEntry(responses[0].response_range) };
}

function range(request, signal) {
  return call('/v3/kv/range', { ...request, serializable: true }, signal);
}

function bounds(part) {
  return { key: toBase64(part.start), range_end: toBase64(apiRangeEnd(part)), revision: part.revision?.toString() };
}

function firstEntry({ kvs }) {
  return kvs ? toEntry(kvs[0]) : null;
}
