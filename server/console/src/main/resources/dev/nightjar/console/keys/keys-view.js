/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file The Keys view: the tree or the search results, next to the selected key.
 *
 * The view never loads a snapshot. It subscribes to all readable keys from the current revision, without values, and
 * uses the events only to decide what to read again. At a past time, it reads at one revision and does not subscribe.
 */

import './key-detail.js';
import './key-editor.js';
import './key-tree.js';
import { fromBase64, unescapeBytes } from '../bytes.js';
import { plural } from '../format.js';
import { keyed } from '../lib/directives/keyed.js';
import { html } from '../lib/lit-html.js';
import { changeableRanges, covers, keyRange, permittedRanges, prefixRange } from '../ranges.js';
import { currentRoute, href } from '../router.js';
import { countKeys, currentRevision } from '../store.js';
import { subscribe, withPermissions } from '../subscription.js';
import { View } from '../view.js';
import { emptyState, errorNotice, errorState, icon, loadingState, streamStatus } from '../widgets.js';
import { confirmDiscard } from './draft.js';
import { Folder } from './folder.js';
import { LiveQuery } from './live-query.js';
import { findRevision, pastNotice, timeForm } from './past.js';
import { Search } from './search.js';

const RECONNECT_MILLIS = 1000;

/** Above this rate, reading everything visible again is cheaper than receiving the events. */
const MAX_EVENTS_PER_SECOND = 2000;

class KeysView extends View {
  /** @type {import('../ranges.js').Range[] | undefined} the keys that the user may read */
  #scope;

  /** The keys that the user may also change. */
  #changeable = [];
  #connected = false;
  #context = { scope: () => this.#scope, onChange: () => this.update() };
  #root;
  #total;
  #search;
  #searchClosed;
  #selectedKey;
  #creating = false;

  /** The selected time, or empty for the current keys. */
  #at;

  /** The `revision` of that time and the JSON of the `permissions` that it is read with, or a `problem`. */
  #past = {};

  /** Aborted when the time changes. */
  #timeClosed;

  /** Aborted when the tree is dropped. */
  #treeClosed;

  start() {
    addEventListener('hashchange', () => this.#showRoute(), { signal: this.signal });
    this.#showRoute();
  }

  #showTime(at) {
    this.#at = at;
    this.#past = {};
    this.error = undefined;
    this.#dropTree();
    this.#timeClosed?.abort();
    this.#timeClosed = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#timeClosed.signal]);
    this.poll(RECONNECT_MILLIS, () => (at ? this.#findPast(signal) : this.#follow(signal)), signal);
  }

  #dropTree() {
    this.#treeClosed?.abort();
    this.#treeClosed = new AbortController();
    this.#root = undefined;
  }

  /**
   * Is repeated to notice a compaction or a restore. A future time keeps its revision until the time has passed or the
   * revision is compacted, so that the view does not change with every write.
   */
  async #findPast(signal) {
    const past = await findRevision(this.#at, signal);
    const permissions = await permittedRanges(signal);
    signal.throwIfAborted();
    this.#changeable = changeableRanges(permissions);
    const shown = this.#past.revision;
    const isPinned = Date.parse(this.#at) > Date.now() && shown >= past.oldest;
    if (past.problem) {
      this.#past = past;
      this.#dropTree();
      return;
    }
    const { revision } = isPinned ? this.#past : past;
    if (revision !== shown || JSON.stringify(permissions) !== this.#past.permissions) {
      this.#scope = permissions.readable.map((range) => ({ ...range, revision }));
      this.#past = { revision, permissions: JSON.stringify(permissions) };
      this.#reload();
    }
  }

  /** Reads everything visible again, and then follows the changes until that has to be repeated. */
  async #follow(signal) {
    try {
      await withPermissions((permissions, running) => this.#receive(permissions, running), signal);
    } finally {
      this.#connected = false;
    }
  }

  async #receive(permissions, signal) {
    this.#scope = permissions.readable;
    this.#changeable = changeableRanges(permissions);
    const revision = this.#scope.length > 0 ? await currentRevision(this.#scope[0].start, signal) : null;
    this.#reload();
    if (revision === null) { // nothing is readable until the roles change
      this.error = undefined;
      this.update();
      signal.throwIfAborted();
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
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
      if (!this.#connected) {
        this.#connected = true;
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
    const closed = AbortSignal.any([this.signal, this.#treeClosed.signal]);
    this.#root = new Folder('', this.#context, closed);
    this.#total = new LiveQuery((signal) => countKeys(this.#scope, signal), () => this.update(), closed);
    this.#startSearch();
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
    const { parameters } = currentRoute();
    const at = parameters.get('at') ?? '';
    if (at !== this.#at) {
      this.#showTime(at);
    }
    this.#selectedKey = parameters.get('key');
    if (this.#selectedKey) {
      this.#root?.reveal(this.#selectedKey);
    }
    this.#setCreating(false);
  }

  #select(key) {
    const target = href('keys', { key, at: this.#at });
    if (location.hash !== target) {
      location.hash = target;
    } else if (!this.#creating || confirmDiscard()) {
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

  #startSearch() {
    const text = this.querySelector('[type=search]').value;
    this.#searchClosed?.abort();
    this.#searchClosed = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#treeClosed.signal, this.#searchClosed.signal]);
    this.#search = text ? new Search(unescapeBytes(text), this.#context, signal) : undefined;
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
    const isOpen = this.#root && (this.#creating || this.#selectedKey);
    const notice = this.#at ? pastNotice(this.#at, this.#past.revision, this.#selectedKey) : '';
    return html`
      ${notice}
      <aside>
        <div class="toolbar">
          <label class="field">
            ${icon('search')}
            <input type="search" placeholder="Search keys" aria-label="Search keys" aria-keyshortcuts="/"
                   spellcheck="false" ?disabled=${!this.#root} @input=${this.#startSearch}
                   @keydown=${this.#onSearchKeyDown}>
          </label>
          <button aria-keyshortcuts="n" ?hidden=${this.#root && this.#changeable.length === 0}
                  ?disabled=${!this.#root || this.#at} @click=${this.#onNewKey}>
            ${icon('plus')} New key
          </button>
        </div>
        ${timeForm(this.#at)}
        ${this.#root ? errorNotice(this.error) : ''}
        ${this.#tree()}
        ${this.#root ? this.#footer() : ''}
      </aside>
      <section class=${isOpen ? 'open' : ''}>${this.#root ? this.#detail() : ''}</section>`;
  }

  #footer() {
    return html`
      <footer>
        <span>${this.#total.value === undefined ? '' : plural(this.#total.value, 'key')}</span>
        ${covers(this.#scope, prefixRange('')) ? '' : html`<span class="badge">Limited by your roles</span>`}
        <span class="spacer"></span>
        ${this.#at || this.#scope.length === 0 ? '' : streamStatus(this.#connected, this.error)}
      </footer>`;
  }

  #tree() {
    if (this.#past.problem) {
      return emptyState('timer', 'Time not available', this.#past.problem);
    }
    if (!this.#root) {
      return this.error ? errorState(this.error) : loadingState();
    }
    if (this.#scope.length === 0) {
      return emptyState('lock', 'No access', 'Your roles do not allow reading any key.');
    }
    if (this.#root.isEmpty) {
      return this.#at
        ? emptyState('key', 'No keys', 'There were no keys at that time.')
        : emptyState('key', 'No keys yet', 'Keys appear here as soon as they are written.');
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
    const { revision } = this.#past;
    return key
      ? keyed(`${revision} ${key}`, html`
        <key-detail class="detail" .key=${key} .revision=${revision} .at=${this.#at}
                    .readOnly=${!covers(this.#changeable, keyRange(key))} @detail-idle=${this.#focusTree}></key-detail>`)
      : emptyState('key', 'No key selected', 'Select a key to see its value and history. Press ? for shortcuts.');
  }
}

customElements.define('keys-view', KeysView);
