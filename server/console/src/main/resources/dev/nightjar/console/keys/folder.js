/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The state of the key tree. */

import { abbreviate } from '../bytes.js';
import { formatCount, plural } from '../format.js';
import { childOf, listPage } from './listing.js';
import { LiveQuery } from './live-query.js';

/** An expanded folder. It holds one page of its children, and those of its subfolders that are expanded too. */
export class Folder {
  #prefix;
  #context;
  #closed = new AbortController();
  #signal;

  /** The start of the current page, preceded by those of the pages visited before it. */
  #starts;
  #pageClosed;
  #query;

  /** The latest listing. It remains visible while another page loads. */
  #page;

  /** The children to show until the first listing is complete. */
  #firstChildren = [];

  /** @type {Map<string, Folder>} */
  #subfolders = new Map();

  /** A key to reveal once the page has loaded. */
  #target;

  /**
   * @param {string} prefix empty for the root
   * @param {{scope: () => import('../ranges.js').Range[], onChange: () => void}} context
   * @param {AbortSignal} signal
   */
  constructor(prefix, context, signal) {
    this.#prefix = prefix;
    this.#context = context;
    this.#signal = AbortSignal.any([signal, this.#closed.signal]);
    this.#showPage([prefix]);
  }

  /** True if the folder is known to have no keys. */
  get isEmpty() {
    return this.#page?.children.length === 0 && this.#starts.length === 1;
  }

  /** Lists the expanded folders again that contain a key, or all of them if no key is given. */
  invalidate(key) {
    this.#query.invalidate();
    if (key === undefined) {
      this.#subfolders.forEach((subfolder) => subfolder.invalidate());
    } else {
      this.#subfolders.get(childOf(this.#prefix, key).path)?.invalidate(key);
    }
  }

  /** Turns pages and expands folders until a key is visible, or as far as it exists. */
  reveal(key) {
    const child = childOf(this.#prefix, key);
    if (this.#shows(child.path)) {
      this.#revealBelow(child, key);
    } else {
      this.#target = key;
      this.#showPage(this.#starts.filter((start) => start <= child.path));
    }
  }

  /** @returns {import('./key-tree.js').Row[]} the visible rows below this folder */
  rows(level = 1) {
    const row = (type, fields) => ({ id: `${type} ${this.#prefix}`, level, ...fields });
    if (this.#query.error && !this.#page) {
      return [row('error', { label: this.#query.error.message })];
    }
    if (!this.#page) {
      const found = this.#firstChildren.flatMap((child) => this.#childRows(child, level));
      return [...found, row('loading', { label: 'Loading…' })];
    }
    const { children, next, remaining } = this.#page;
    const rows = children.flatMap((child) => this.#childRows(child, level));
    if (this.#starts.length > 1) {
      const activate = () => this.#showPage(this.#starts.slice(0, -1));
      rows.unshift(row('previous', { label: 'Earlier keys', activate }));
    }
    if (next) {
      const activate = () => this.#showPage([...this.#starts.filter((start) => start < next), next]);
      rows.push(row('next', { label: plural(remaining, 'more key'), activate }));
    }
    return rows;
  }

  #childRows({ path, isFolder, count }, level) {
    // A key that ends in a slash has no name within its own folder.
    const label = abbreviate(path.slice(this.#prefix.length)) || '∅';
    if (!isFolder) {
      return [{ id: `key ${path}`, level, label, key: path }];
    }
    const subfolder = this.#subfolders.get(path);
    const activate = () => {
      if (subfolder) {
        this.#collapse(path);
      } else {
        this.#expand(path);
      }
    };
    return [
      { id: `folder ${path}`, level, label, note: formatCount(count), expanded: Boolean(subfolder), activate },
      ...(subfolder?.rows(level + 1) ?? []),
    ];
  }

  #showPage(starts) {
    this.#starts = starts;
    this.#pageClosed?.abort();
    this.#pageClosed = new AbortController();
    const onProgress = (children) => this.#onProgress(children);
    this.#query = new LiveQuery(
      (signal) => listPage(this.#context.scope(), this.#prefix, starts.at(-1), onProgress, signal),
      () => this.#onListed(),
      AbortSignal.any([this.#signal, this.#pageClosed.signal]));
  }

  #onProgress(children) {
    if (!this.#page) {
      this.#firstChildren = children;
      this.#context.onChange();
    }
  }

  #onListed() {
    if (!this.#query.error) {
      this.#page = this.#query.value;
      [...this.#subfolders.keys()].filter((path) => !this.#shows(path)).forEach((path) => this.#collapse(path));
      if (this.#target) {
        this.#revealTarget();
      }
    }
    this.#context.onChange();
  }

  #revealTarget() {
    const child = childOf(this.#prefix, this.#target);
    if (this.#page.next && child.path >= this.#page.next) {
      this.#showPage([...this.#starts, child.path]);
      return;
    }
    if (this.#shows(child.path)) {
      this.#revealBelow(child, this.#target);
    }
    this.#target = undefined;
  }

  #revealBelow({ path, isFolder }, key) {
    if (isFolder) {
      (this.#subfolders.get(path) ?? this.#expand(path)).reveal(key);
    }
  }

  #shows(path) {
    return this.#page?.children.some((child) => child.path === path);
  }

  #expand(path) {
    const subfolder = new Folder(path, this.#context, this.#signal);
    this.#subfolders.set(path, subfolder);
    this.#context.onChange();
    return subfolder;
  }

  #collapse(path) {
    this.#subfolders.get(path).#closed.abort();
    this.#subfolders.delete(path);
    this.#context.onChange();
  }
}
