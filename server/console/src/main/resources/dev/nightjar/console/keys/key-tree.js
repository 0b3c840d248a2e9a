/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file An ARIA tree. The focus stays on the element itself, so that it survives the removal of the active row. */

import { repeat } from '../lib/directives/repeat.js';
import { html, nothing } from '../lib/lit-html.js';
import { View } from '../view.js';
import { icon } from '../widgets.js';

/**
 * @typedef {object} Row
 * @property {string} id unique within the tree
 * @property {number} level the depth, from 1
 * @property {string} label
 * @property {string} [note] shown at the right edge
 * @property {string} [key] set for a key; activating the row dispatches `key-selected`
 * @property {boolean} [expanded] set for a folder
 * @property {() => void} [activate] the action of a row that is not a key
 */

const PAGE_ROWS = 15;

class KeyTree extends View {
  /** @type {Row[]} */
  #rows = [];
  #activeIndex = 0;
  #selectedKey;

  /** True until the row of the selected key has appeared and become active. */
  #seekingSelection = false;
  #scrollPending = false;

  set rows(rows) {
    const activeId = this.#rows[this.#activeIndex]?.id;
    const index = rows.findIndex(({ id }) => id === activeId);
    this.#activeIndex = index >= 0 ? index : Math.max(0, Math.min(this.#activeIndex, rows.length - 1));
    this.#rows = rows;
    this.update();
  }

  set selectedKey(key) {
    this.#selectedKey = key;
    this.#seekingSelection = Boolean(key);
    this.update();
  }

  start() {
    this.addEventListener('keydown', (event) => this.#onKeyDown(event), { signal: this.signal });
  }

  #onKeyDown(event) {
    const index = this.#activeIndex;
    const row = this.#rows[index];
    const parent = () => this.#rows.findLastIndex(({ level }, i) => i < index && level < row.level);
    const action = {
      ArrowDown: () => this.#moveTo(index + 1),
      ArrowUp: () => this.#moveTo(index - 1),
      PageDown: () => this.#moveTo(index + PAGE_ROWS),
      PageUp: () => this.#moveTo(index - PAGE_ROWS),
      Home: () => this.#moveTo(0),
      End: () => this.#moveTo(Infinity),
      ArrowRight: () => (row.expanded === false ? row.activate() : this.#moveTo(row.expanded ? index + 1 : index)),
      ArrowLeft: () => (row.expanded ? row.activate() : this.#moveTo(row.level > 1 ? parent() : index)),
      Enter: () => this.#activate(row),
      ' ': () => this.#activate(row),
    }[event.key];
    if (action && row && !event.altKey && !event.metaKey) {
      event.preventDefault();
      action();
    }
  }

  #moveTo(index) {
    this.#activeIndex = Math.max(0, Math.min(index, this.#rows.length - 1));
    this.#seekingSelection = false;
    this.#scrollPending = true;
    this.update();
  }

  #activate(row) {
    this.#moveTo(this.#rows.indexOf(row));
    if (row.key) {
      this.emit('key-selected', row.key);
    } else {
      row.activate?.();
    }
  }

  rendered() {
    const selected = this.#seekingSelection ? this.#rows.findIndex(({ key }) => key === this.#selectedKey) : -1;
    if (selected >= 0) {
      this.#moveTo(selected);
      return;
    }
    this.setAttribute('aria-activedescendant', `tree-row-${this.#activeIndex}`);
    if (this.#scrollPending) {
      this.#scrollPending = false;
      this.querySelector('.active')?.scrollIntoView({ block: 'nearest' });
    }
  }

  render() {
    return repeat(this.#rows, ({ id }) => id, (row, index) => {
      const isFolder = row.expanded !== undefined;
      const type = row.key || isFolder ? 'path' : (row.activate ? 'action' : 'status');
      return html`
        <div role="treeitem" id="tree-row-${index}" class="${type} ${index === this.#activeIndex ? 'active' : ''}"
             aria-level=${row.level} aria-expanded=${row.expanded ?? nothing}
             aria-selected=${row.key ? row.key === this.#selectedKey : nothing}
             .style=${`--level: ${row.level}`} @click=${() => this.#activate(row)}>
          ${isFolder ? icon('chevron') : ''}${row.key ? icon('key') : ''}
          <span class="label" title=${row.label}>${row.label}</span>
          ${row.note ? html`<span class="note">${row.note}</span>` : ''}
        </div>`;
    });
  }
}

customElements.define('key-tree', KeyTree);
