/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file The Keys view: the tree or the search results, next to the selected key.
 *
 * The view never loads a snapshot. It subscribes to all readable keys from the current revision, without values, and
 * uses the events only to decide what to read again.
 */

import './key-detail.js';
import './key-tree.js';
import { fromBase64, unescapeBytes } from '../bytes.js';
import { plural } from '../format.js';
import { keyed } from '../lib/directives/keyed.js';
import { html } from '../lib/lit-html.js';
import { covers, prefixRange, readableRanges } from '../ranges.js';
import { currentRoute, href } from '../router.js';
import { countKeys, currentRevision } from '../store.js';
import { subscribe } from '../subscription.js';
import { View } from '../view.js';
import { emptyState, errorState, icon, loadingState } from '../widgets.js';
import { Folder } from './folder.js';
import { confirmDiscard } from './key-editor.js';
import { LiveQuery } from './live-query.js';
import { Search } from './search.js';

const RECONNECT_MILLIS = 1000;

/** Above this rate, reading everything visible again is cheaper than receiving the events. */
const MAX_EVENTS_PER_SECOND = 2000;

class KeysView extends View {
  /** @type {import('../ranges.js').Range[] | undefined} the keys that the user may read */
  #scope;
  #context = { scope: () => this.#scope, onChange: () => this.update() };
  #root;
  #total;
  #search;
  #searchClosed;
  #selectedKey;
  #creating = false;

  start() {
    addEventListener('hashchange', () => this.#showRoute(), { signal: this.signal });
    this.#showRoute();
    this.poll(RECONNECT_MILLIS, (signal) => this.#follow(signal));
  }

  /** Reads everything visible again, and then follows the changes until that has to be repeated. */
  async #follow(signal) {
    this.#scope = await readableRanges(signal);
    const revision = this.#scope.length > 0 ? await currentRevision(this.#scope[0].start, signal) : null;
    this.#reload();
    if (revision === null) {
      return;
    }
    const responses = subscribe(this.#scope, { keys_only: true, changes_after: revision }, signal);
    let second = { end: 0, events: 0 };
    for await (const { reset, changes } of responses) {
      if (performance.now() > second.end) {
        second = { end: performance.now() + 1000, events: 0 };
      }
      second.events += changes?.events.length ?? 0;
      if ((reset && reset.reason !== 'INITIAL') || second.events > MAX_EVENTS_PER_SECOND) {
        return;
      }
      changes?.events.forEach((event) => this.#onEvent(event));
      if (this.error) {
        this.error = undefined;
        this.update();
      }
    }
  }

  #reload() {
    if (this.#root) {
      this.#root.invalidate();
      this.#total.invalidate();
      this.#search?.markOutdated();
      this.querySelector('key-detail')?.invalidate();
      return;
    }
    this.#root = new Folder('', this.#context, this.signal);
    this.#total = new LiveQuery((signal) => countKeys(this.#scope, signal), () => this.update(), this.signal);
    this.#showRoute();
  }

  #onEvent({ type, kv }) {
    const key = fromBase64(kv.key);
    const deleted = type === 'DELETE';
    if (deleted || kv.version === '1') {
      this.#root.invalidate(key);
      this.#total.invalidate();
      this.#search?.onChange(key, deleted);
    }
    if (key === this.#selectedKey) {
      this.querySelector('key-detail')?.invalidate();
    }
  }

  #showRoute() {
    this.#selectedKey = currentRoute().parameters.get('key');
    if (this.#selectedKey) {
      this.#root?.reveal(this.#selectedKey);
    }
    this.#setCreating(false);
  }

  #select(key) {
    const target = href('keys', { key });
    if (location.hash === target && this.#creating && !confirmDiscard()) {
      return;
    }
    location.hash = target;
    // An editor with unsaved changes can cancel the navigation.
    if (location.hash === target) {
      this.#showRoute();
    }
  }

  #onNewKey() {
    if (this.#creating || confirmDiscard()) {
      this.#setCreating(true);
    }
  }

  #setCreating(creating) {
    this.#creating = creating;
    this.update();
  }

  #onSearchInput({ target }) {
    this.#searchClosed?.abort();
    this.#searchClosed = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#searchClosed.signal]);
    this.#search = target.value ? new Search(unescapeBytes(target.value), this.#context, signal) : undefined;
    this.update();
  }

  #onSearchKeyDown(event) {
    if (event.key === 'ArrowDown' || event.key === 'Enter' || (event.key === 'Escape' && !event.target.value)) {
      event.preventDefault();
      this.#focusTree();
    }
  }

  #focusTree() {
    this.querySelector('key-tree')?.focus();
  }

  #onCreateClosed({ detail: createdKey }) {
    this.#select(createdKey ?? this.#selectedKey);
    this.#focusTree();
  }

  render() {
    if (!this.#root) {
      return this.error ? errorState(this.error) : loadingState();
    }
    return html`
      <aside>
        <div class="toolbar">
          <label class="field">
            ${icon('search')}
            <input type="search" placeholder="Search keys" aria-label="Search keys" aria-keyshortcuts="/"
                   spellcheck="false" @input=${this.#onSearchInput} @keydown=${this.#onSearchKeyDown}>
          </label>
          <button aria-keyshortcuts="n" @click=${this.#onNewKey}>${icon('plus')} New key</button>
        </div>
        ${this.#tree()}
        <footer>
          <span>${this.#total.value === undefined ? '' : plural(this.#total.value, 'key')}</span>
          ${covers(this.#scope, prefixRange('')) ? '' : html`<span class="badge">Limited by your roles</span>`}
          <span class="spacer"></span>
          <span class="dot ${this.error ? 'warning' : 'ok'}" title=${this.error?.message ?? ''}>
            ${this.error ? 'Reconnecting' : 'Live'}
          </span>
        </footer>
      </aside>
      <section class=${this.#creating || this.#selectedKey ? 'open' : ''}>${this.#detail()}</section>`;
  }

  #tree() {
    if (this.#scope.length === 0) {
      return emptyState('lock', 'No access', 'Your roles do not allow reading any key.');
    }
    if (this.#root.isEmpty) {
      return emptyState('key', 'No keys yet', 'Keys appear here as soon as they are written.');
    }
    return html`
      <key-tree role="tree" aria-label="Keys" tabindex="0" .rows=${(this.#search ?? this.#root).rows()}
                .selectedKey=${this.#selectedKey} @key-selected=${({ detail }) => this.#select(detail)}></key-tree>`;
  }

  #detail() {
    const key = this.#selectedKey;
    if (this.#creating) {
      const folder = key?.slice(0, key.lastIndexOf('/') + 1) ?? '';
      return html`
        <div class="detail">
          <h1>New key</h1>
          <key-editor .suggestedKey=${folder} @editor-closed=${this.#onCreateClosed}></key-editor>
        </div>`;
    }
    return key
      ? keyed(key, html`<key-detail class="detail" .key=${key} @detail-idle=${this.#focusTree}></key-detail>`)
      : emptyState('key', 'No key selected', 'Select a key to see its value and history. Press ? for shortcuts.');
  }
}

customElements.define('keys-view', KeysView);
