/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Sets of keys, as sorted and disjoint ranges, and the set that the user may read. */

import { call } from './api.js';
import { fromBase64, prefixEnd } from './bytes.js';
import { session } from './session.js';

/**
 * @typedef {{start: string, end: string, revision?: bigint}} Range the byte strings from `start` up to, but not
 *     including, `end`; its keys are read at `revision`, or at the current revision without one
 */

/** Sorts after every byte string. */
const UNBOUNDED = '\u0100';

/** Returns the keys with a prefix, optionally without those before `start`. */
export function prefixRange(prefix, start = prefix) {
  return fromApiRange(start, prefixEnd(prefix));
}

/** Returns the range that holds one key. */
export function keyRange(key) {
  return fromApiRange(key, '');
}

/** Returns the `range_end` that the API expects for a range. */
export function apiRangeEnd({ end }) {
  return end === UNBOUNDED ? '\0' : end;
}

/** Returns the parts of `ranges` that are within `bounds`. */
export function intersect(ranges, bounds) {
  return ranges
    .map((part) => ({ ...part, start: max(part.start, bounds.start), end: min(part.end, bounds.end) }))
    .filter(({ start, end }) => start < end);
}

/** Returns whether one of the ranges includes all of `bounds`. */
export function covers(ranges, bounds) {
  return ranges.some(({ start, end }) => start <= bounds.start && bounds.end <= end);
}

/**
 * Returns the keys that the user's roles allow reading. The server rejects a request that goes beyond them.
 *
 * @returns {Promise<Range[]>}
 */
export async function readableRanges(signal) {
  return (await permittedRanges(signal)).readable;
}

/**
 * @typedef {{readable: Range[], writable: Range[]}} Permissions
 * @returns {Promise<Permissions>} the {@link readableRanges}, and the same for writing
 */
export async function permittedRanges(signal, headers = {}) {
  // Serializable, like the reads of keys, so that browsing works without a quorum.
  const read = (path, message) => call(path, message, signal, { ...headers, 'Grpc-Metadata-Nightjar-Serializable': 'true' });
  const { roles = [] } = session.user ? await read('/v3/auth/user/get', { name: session.user }) : {};
  if (!session.user || roles.includes('root')) {
    return { readable: [prefixRange('')], writable: [prefixRange('')] };
  }
  const responses = await Promise.all(roles.map((role) => read('/v3/auth/role/get', { role })));
  const ranges = (access) => merge(responses
    .flatMap(({ perm = [] }) => perm)
    .filter(({ permType = 'READ' }) => permType === access || permType === 'READWRITE')
    .map((permission) => fromApiRange(fromBase64(permission.key), fromBase64(permission.range_end))));
  return { readable: ranges('READ'), writable: ranges('WRITE') };
}

/** Returns the keys that the user can change. Each change first compares the key, which needs read permission. */
export function changeableRanges({ readable, writable }) {
  return readable.flatMap((range) => intersect(writable, range));
}

function fromApiRange(key, rangeEnd) {
  return { start: key || '\0', end: rangeEnd === '\0' ? UNBOUNDED : rangeEnd || `${key}\0` };
}

function merge(ranges) {
  const merged = [];
  for (const range of ranges.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = merged.at(-1);
    if (last && range.start <= last.end) {
      last.end = max(last.end, range.end);
    } else {
      merged.push({ ...range });
    }
  }
  return merged;
}

function max(a, b) {
  return a > b ? a : b;
}

function min(a, b) {
  return a < b ? a : b;
}
