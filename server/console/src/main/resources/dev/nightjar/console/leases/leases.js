/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Finds leases, their keys and the locks among these.
 *
 * The API returns the keys of one lease per call, and only to a user who may read all of them. A scan of the readable
 * keys instead finds the locks of all leases with a few requests, and works for every user.
 */

import { call, Code } from '../api.js';
import { abbreviate, fromBase64 } from '../bytes.js';
import { formatId } from '../format.js';
import { entryAt } from '../log/changes.js';
import { covers, intersect, keyRange, prefixRange, readableRanges } from '../ranges.js';
import { currentRevision, get, listKeys, nextBatchSize, oldestEntries, REQUIRE_LEADER } from '../store.js';

/**
 * @typedef {object} Listing
 * @property {{id: bigint, keys: string[]}[]} leases ordered by ID
 * @property {string[]} locks the prefixes of the locks, with their final slash, in key order
 * @property {boolean} isPartial whether the user's roles hide keys
 * @property {boolean} isTruncated whether the scan stopped at its limit
 */

/** Bound the time and the memory of a scan. */
const MAX_SCANNED_KEYS = 100_000;
const MAX_SCANNED_BYTES = 20_000_000;

/** A holder and nine waiters. */
const MAX_QUEUE_ENTRIES = 10;

const MAX_VALUE_BYTES = 60;

/**
 * Lists the leases that have keys under a prefix. Without a prefix, also lists the others if the user may see them.
 *
 * @returns {Promise<Listing>}
 */
export async function listLeases(prefix, signal) {
  const { leases = [] } = prefix ? {} : await unlessDenied(call('/v3/lease/leases', {}, signal)) ?? {};
  const keysByLease = new Map(leases.map(({ ID }) => [BigInt(ID), []]));
  const coverage = await scan(prefix, signal, (key, lease) => {
    if (!keysByLease.has(lease)) {
      keysByLease.set(lease, []);
    }
    keysByLease.get(lease).push(key);
  });
  return toListing(keysByLease, coverage);
}

/**
 * Lists one lease, with the keys that the user may read. Works without a quorum.
 *
 * @returns {Promise<Listing>}
 */
export async function findLease(id, signal) {
  const response = await unlessDenied(call('/v3/lease/timetolive', { ID: `${id}`, keys: true }, signal, REQUIRE_LEADER))
    .catch((error) => (error.isNoLeader ? null : Promise.reject(error)));
  const keys = (response?.keys ?? []).map((key) => fromBase64(key));
  const coverage = response ? {} : await scan('', signal, (key, lease) => lease === id && keys.push(key));
  return toListing(new Map([[id, keys]]), coverage);
}

/**
 * Returns the holder of a lock and its first waiters. As in etcd's clients, every key under the prefix counts.
 *
 * @returns {Promise<?object>} the result of {@link oldestEntries}, or null if the user may not read all the keys
 */
export function lockQueue(prefix, signal) {
  return unlessDenied(oldestEntries(prefixRange(prefix), MAX_QUEUE_ENTRIES, signal));
}

/**
 * Returns who has created a key in a lock's queue and when, and for the holder also its value, which in an election names
 * the leader, and since when it holds the lock. What has been compacted is undefined. This needs a quorum.
 *
 * @param {bigint} readAt the revision at which the queue was read, because the holder may have released the lock since
 * @returns {Promise<{author?: object, joined?: string, acquired?: string, value?: string}>}
 */
export async function describeContender(prefix, { key, createRevision }, isHolder, readAt, signal) {
  const { author, time_ms: joined } = await entryAt(keyRange(key), createRevision, signal) ?? {};
  if (!isHolder) {
    return { author, joined };
  }
  const value = abbreviate((await get(key, { revision: readAt }, signal))?.value ?? '', MAX_VALUE_BYTES);
  const revision = await acquiredAt(prefix, createRevision, signal);
  const release = revision > createRevision ? await entryAt(prefixRange(prefix), revision, signal) : undefined;
  const acquired = revision === createRevision ? joined : release?.type === 'DELETE' && release.time_ms;
  return { author, joined, acquired: acquired || undefined, value };
}

/** Finds by bisection the first readable revision at which a key was the oldest, or returns 0 if that was compacted. */
async function acquiredAt(prefix, createRevision, signal) {
  const isOldest = async (revision) => {
    try {
      const { entries } = await oldestEntries({ ...prefixRange(prefix), revision }, 1, signal);
      return !(entries[0]?.createRevision < createRevision);
    } catch (error) {
      if (error.code === Code.OUT_OF_RANGE) {
        return undefined;
      }
      throw error;
    }
  };
  let before = await isOldest(createRevision);
  let [low, high] = [createRevision, before ? createRevision : await currentRevision(prefix, signal)];
  while (high - low > 1n) {
    const middle = (low + high) / 2n;
    const result = await isOldest(middle);
    [low, high, before] = result ? [low, middle, before] : [middle, high, result];
  }
  return before === undefined ? 0n : high;
}

/** @returns {?string} the prefix of the lock, if the key has the form `NAME/LEASE` with its own lease in hex */
export function lockPrefix(key, lease) {
  const id = formatId(lease);
  return lease !== 0n && key.endsWith(`/${id}`) ? key.slice(0, -id.length) : null;
}

async function scan(prefix, signal, onLeasedKey) {
  const scope = await readableRanges(signal);
  let [scannedKeys, scannedBytes] = [0, 0];
  let batch = { keys: [], more: true };
  while (batch.more && scannedKeys < MAX_SCANNED_KEYS && scannedBytes < MAX_SCANNED_BYTES) {
    const rest = prefixRange(prefix, scannedKeys > 0 ? `${batch.keys.at(-1)}\0` : prefix);
    const limit = Math.min(nextBatchSize(batch.keys), MAX_SCANNED_KEYS - scannedKeys);
    batch = await listKeys(intersect(scope, rest), limit, signal);
    scannedKeys += batch.keys.length;
    for (const [index, key] of batch.keys.entries()) {
      scannedBytes += key.length;
      if (batch.leases[index] !== 0n) {
        onLeasedKey(key, batch.leases[index]);
      }
    }
  }
  return { isPartial: !covers(scope, prefixRange(prefix)), isTruncated: batch.more };
}

function toListing(keysByLease, { isPartial = false, isTruncated = false }) {
  const leases = Array.from(keysByLease, ([id, keys]) => ({ id, keys })).sort((a, b) => (a.id < b.id ? -1 : 1));
  const locks = new Set(leases.flatMap(({ id, keys }) => keys.map((key) => lockPrefix(key, id)).filter(Boolean)));
  return { leases, locks: [...locks].sort(), isPartial, isTruncated };
}

async function unlessDenied(response) {
  try {
    return await response;
  } catch (error) {
    if (error.code === Code.PERMISSION_DENIED) {
      return null;
    }
    throw error;
  }
}
