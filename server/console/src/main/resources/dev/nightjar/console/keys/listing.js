/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Presents the flat key space as folders, which are the prefixes that end in a slash.
 *
 * The server counts and skips the subfolders, so a page usually takes one request for each range that the user may read.
 */

import { intersect, prefixRange } from '../ranges.js';
import { countKeys, listChildren } from '../store.js';

/** @typedef {{path: string, isFolder: boolean, count?: number}} Child a key, or a subfolder with its number of keys */

const PAGE_SIZE = 100;

/** Slashes beyond this depth do not start a folder, which bounds the requests and the indentation for one key. */
const MAX_DEPTH = 16;

/** The depth at which the server lists keys only. */
const ALL_LEVELS = 2 ** 31 - 1;

const hasSubfolders = (prefix) => prefix.split('/', MAX_DEPTH + 1).length <= MAX_DEPTH;

/** @returns {Child} the child of a folder that is, or contains, the key, by the server's rule */
export function childOf(prefix, key) {
  // A leading slash belongs to the first folder's name, as in /registry/.
  const slash = key.indexOf('/', prefix.length || 1);
  return slash < 0 || !hasSubfolders(prefix)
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
  const depth = hasSubfolders(prefix) ? 1 : ALL_LEVELS;
  const children = [];
  const parts = from(start);
  while (parts.length > 0) {
    const part = parts.shift();
    const batch = await listChildren(prefix, part, { depth, limit: PAGE_SIZE + 1 - children.length }, signal);
    for (const child of batch.children) {
      if (child.path === children.at(-1)?.path) {
        children.at(-1).count += child.count; // the folder spans several ranges or responses
      } else if (children.length < PAGE_SIZE) {
        children.push(child);
      } else {
        return { children, next: child.path, remaining: await countKeys(from(child.path), signal) };
      }
    }
    if (batch.next) {
      parts.unshift({ ...part, start: batch.next });
    }
    if (parts.length > 0) {
      onProgress([...children]);
    }
  }
  return { children };
}
