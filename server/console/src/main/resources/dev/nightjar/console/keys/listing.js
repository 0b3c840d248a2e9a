/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Presents the flat key space as folders, which are the prefixes that end in a slash.
 *
 * Listing a folder counts and skips each large subfolder, so its cost depends on the number of children shown and not
 * on the number of keys below them. Each large subfolder takes a round trip, because the next one is not known before.
 */

import { prefixEnd } from '../bytes.js';
import { intersect, prefixRange } from '../ranges.js';
import { countKeys, listKeys } from '../store.js';

/** @typedef {{path: string, isFolder: boolean, count?: number}} Child a key, or a subfolder with its number of keys */

const PAGE_SIZE = 100;

/** Slashes beyond this depth do not start a folder, which bounds the requests and the indentation for one key. */
const MAX_DEPTH = 16;

/** @returns {Child} the child of a folder that is, or contains, the key */
export function childOf(prefix, key) {
  // A leading slash belongs to the first folder's name, as in /registry/.
  const slash = key.indexOf('/', prefix.length || 1);
  return slash < 0 || prefix.split('/', MAX_DEPTH + 1).length > MAX_DEPTH
    ? { path: key, isFolder: false }
    : { path: key.slice(0, slash + 1), isFolder: true };
}

/**
 * Lists one page of a folder.
 *
 * @param {import('../ranges.js').Range[]} scope the keys that may be read
 * @param {string} prefix the folder
 * @param {string} start the path of the page's first child
 * @param {(children: Child[]) => void} onProgress receives the children found so far, if more requests follow
 * @returns {Promise<{children: Child[], next?: string, remaining?: number}>} `next` is the start of the next page, and
 *     `remaining` the number of keys from there on
 */
export async function listPage(scope, prefix, start, onProgress, signal) {
  const from = (key) => intersect(scope, prefixRange(prefix, key));
  const children = [];
  const readBatch = (key) => listKeys(from(key), PAGE_SIZE + 1, signal);
  let batch = await readBatch(start);
  for (;;) {
    for (const key of batch.keys) {
      const child = childOf(prefix, key);
      if (child.path === children.at(-1)?.path) {
        children.at(-1).count++;
      } else if (children.length < PAGE_SIZE) {
        children.push({ ...child, count: 1 });
      } else {
        return { children, next: child.path, remaining: await countKeys(from(child.path), signal) };
      }
    }
    if (!batch.more) {
      return { children };
    }
    const last = children.at(-1);
    if (last.isFolder) {
      const count = countKeys(intersect(scope, prefixRange(last.path)), signal);
      [last.count, batch] = await Promise.all([count, readBatch(prefixEnd(last.path))]);
    } else {
      batch = await readBatch(`${last.path}\0`);
    }
    onProgress([...children]);
  }
}
