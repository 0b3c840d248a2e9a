/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Search by key. The store indexes only prefixes, so other matches need a scan of the keys. */

import { delay } from '../async.js';
import { abbreviate } from '../bytes.js';
import { plural } from '../format.js';
import { intersect, prefixRange } from '../ranges.js';
import { listKeys, nextBatchSize } from '../store.js';

const DEBOUNCE_MILLIS = 150;
const MAX_MATCHES = 200;

/** The keys to scan before asking the user whether to continue. */
const KEYS_PER_ROUND = 100_000;

/** Finds the keys that start with a text, and then those that contain it. */
export class Search {
  #text;
  #context;
  #signal;
  #matches = new Set();
  #scanned = 0;

  /** The key at which the scan continues; null at its end. */
  #cursor = '';
  #busy = true;
  #error;
  #outdated = false;

  /** @see Folder for the context */
  constructor(text, context, signal) {
    this.#text = text;
    this.#context = context;
    this.#signal = signal;
    this.#run();
  }

  /** Keeps the matches current. */
  onChange(key, deleted) {
    if (deleted ? this.#matches.delete(key) : this.#add(key)) {
      this.#context.onChange();
    }
  }

  /** Records that changes may have been missed. A scan is too expensive to repeat without being asked. */
  markOutdated() {
    this.#outdated = true;
    this.#context.onChange();
  }

  /** @returns {import('./key-tree.js').Row[]} the matches, and a last row with the state of the search */
  rows() {
    const rows = [...this.#matches].map((key) => ({ id: `key ${key}`, level: 1, label: abbreviate(key), key }));
    return [...rows, { id: 'search', level: 1, ...this.#status() }];
  }

  get #isFull() {
    return this.#matches.size >= MAX_MATCHES;
  }

  #status() {
    const scanned = plural(this.#scanned, 'key');
    if (this.#busy) {
      return { label: `Searching… ${scanned} so far` };
    }
    if (this.#error) {
      return { label: `${this.#error.message} Try again`, activate: () => this.#run() };
    }
    if (this.#outdated) {
      return { label: 'The results may be outdated. Search again', activate: () => this.#restart() };
    }
    if (this.#isFull) {
      return { label: `Showing the first ${MAX_MATCHES} matches` };
    }
    return this.#cursor === null
      ? { label: `Found ${plural(this.#matches.size, 'key')}` }
      : { label: `Searched ${scanned}. Continue`, activate: () => this.#run() };
  }

  #add(key) {
    return !this.#isFull && key.includes(this.#text) && this.#matches.add(key);
  }

  #restart() {
    this.#matches.clear();
    this.#scanned = 0;
    this.#cursor = '';
    this.#outdated = false;
    this.#run();
  }

  async #run() {
    this.#busy = true;
    this.#error = undefined;
    this.#context.onChange();
    await delay(DEBOUNCE_MILLIS, this.#signal);
    try {
      await this.#collect(prefixRange(this.#text), MAX_MATCHES);
      await this.#scan();
    } catch (error) {
      this.#error = error;
    }
    this.#busy = false;
    this.#context.onChange();
  }

  async #scan() {
    const stop = this.#scanned + KEYS_PER_ROUND;
    let limit = nextBatchSize([]);
    while (this.#cursor !== null && this.#scanned < stop && !this.#isFull) {
      const { keys, more } = await this.#collect(prefixRange('', this.#cursor), Math.min(limit, stop - this.#scanned));
      this.#scanned += keys.length;
      this.#cursor = more ? `${keys.at(-1)}\0` : null;
      limit = nextBatchSize(keys);
    }
  }

  async #collect(range, limit) {
    const batch = await listKeys(intersect(this.#context.scope(), range), limit, this.#signal);
    batch.keys.forEach((key) => this.#add(key));
    this.#context.onChange();
    return batch;
  }
}
