/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The selected key: its metadata, value and history, and the controls to change it. */

import './delete-dialog.js';
import './key-editor.js';
import './key-history.js';
import './restore-dialog.js';
import './value-viewer.js';
import { Code } from '../api.js';
import { abbreviate } from '../bytes.js';
import { formatSize } from '../format.js';
import { keyed } from '../lib/directives/keyed.js';
import { html } from '../lib/lit-html.js';
import { href } from '../router.js';
import { get } from '../store.js';
import { View } from '../view.js';
import { emptyState, errorNotice, errorState, loadingState } from '../widgets.js';
import { leaseLink } from './lease-status.js';
import { LiveQuery } from './live-query.js';

const MAX_TITLE_BYTES = 400;

/** Dispatches `detail-idle` when the editor or the dialog has closed, which leaves nothing focused. */
class KeyDetail extends View {
  /** The key; set before the element is connected. */
  key;

  /** A past time and its revision, if the key is shown as it was then; set before the element is connected. */
  at;
  revision;

  #readOnly = true;
  #query;
  #tab = 'Value';

  /**
   * @type {{action: 'edit' | 'delete' | 'restore', entry: ?import('../store.js').Entry, readAt?: bigint} | undefined}
   */
  #change;

  /** @param {boolean} readOnly whether the user's roles forbid changing the key */
  set readOnly(readOnly) {
    this.#readOnly = readOnly;
    this.update();
  }

  start() {
    const read = (signal) => get(this.key, { revision: this.revision }, signal);
    this.#query = new LiveQuery(read, () => this.update(), this.signal);
  }

  /** Reads the key again. */
  invalidate() {
    this.#query.invalidate();
  }

  /** Remembers the entry that the user is looking at, which the write is compared with. */
  #begin(action, readAt) {
    this.#change = { action, entry: this.#query.value, readAt };
    this.update();
  }

  #end({ detail: writtenKey }) {
    this.#change = undefined;
    if (writtenKey && this.at) {
      location.hash = href('keys', { key: writtenKey });
    } else if (writtenKey) {
      // Drops the old entry, so that the next change does not start from it.
      this.start();
    } else {
      this.invalidate();
    }
    this.update();
    this.emit('detail-idle');
  }

  #showTab(tab) {
    this.#tab = tab;
    this.update();
  }

  render() {
    const { value, error } = this.#query;
    const isEditing = this.#change?.action === 'edit';
    const entry = error?.code === Code.PERMISSION_DENIED && !isEditing ? undefined : value;
    return html`
      <a class="back" href=${href('keys', { at: this.at })}>← All keys</a>
      <header>
        <h1 class="bytes">${abbreviate(this.key, MAX_TITLE_BYTES)}</h1>
        ${entry === undefined || this.at || isEditing ? '' : this.#actions(entry)}
      </header>
      ${entry === undefined ? (error ? errorState(error) : loadingState()) : this.#content(entry, error)}
      ${this.#change?.action === 'delete'
        ? html`<delete-dialog .entry=${this.#change.entry} @dialog-closed=${this.#end}></delete-dialog>` : ''}
      ${this.#change?.action === 'restore' ? html`
        <restore-dialog .key=${this.key} .readAt=${this.#change.readAt} @dialog-closed=${this.#end}></restore-dialog>`
        : ''}`;
  }

  #actions(entry) {
    if (this.#readOnly) {
      return html`<span class="badge" title="Your roles do not allow changing this key.">Read-only</span>`;
    }
    return html`
      <div class="toolbar">
        <button aria-keyshortcuts="e" @click=${() => this.#begin('edit')}>${entry ? 'Edit' : 'Create'}</button>
        ${entry ? html`<button aria-keyshortcuts="d" @click=${() => this.#begin('delete')}>Delete</button>` : ''}
      </div>`;
  }

  #content(entry, error) {
    return html`
      ${errorNotice(error)}
      ${entry ? metadata(entry, this.at) : ''}
      ${this.#change?.action === 'edit'
        ? html`<key-editor .key=${this.key} .expected=${this.#change.entry} @editor-closed=${this.#end}></key-editor>`
        : this.#tabs(entry)}`;
  }

  #tabs(entry) {
    const tab = (name, shortcut) => html`
      <button aria-pressed=${name === this.#tab} aria-keyshortcuts=${shortcut} @click=${() => this.#showTab(name)}>
        ${name}
      </button>`;
    return html`
      <div class="tabs">${tab('Value', 'v')}${tab('History', 'h')}</div>
      ${this.#tab === 'History'
        ? html`<key-history .key=${this.key} .maxRevision=${this.revision} .readOnly=${this.#readOnly}
                            .modRevision=${this.at ? undefined : entry?.modRevision ?? 0n}
                            @restore-requested=${({ detail }) => this.#begin('restore', detail)}></key-history>`
        : valueOf(entry, this.at)}`;
  }
}

function valueOf(entry, at) {
  const title = at ? 'This key did not exist at that time' : 'This key does not exist';
  return entry
    ? html`<value-viewer .value=${entry.value}></value-viewer>`
    : emptyState('key', title, 'If the key was deleted, you may find its earlier values under History.');
}

function metadata({ createRevision, modRevision, version, value, lease }, at) {
  const item = (name, content) => html`<div><dt>${name}</dt><dd>${content}</dd></div>`;
  const status = at ? leaseLink(lease) : keyed(lease, html`<lease-status .lease=${lease}></lease-status>`);
  return html`
    <dl class="metadata">
      ${item('Version', `${version}`)}
      ${item('Modified', `rev ${modRevision}`)}
      ${item('Created', `rev ${createRevision}`)}
      ${item('Size', formatSize(value.length))}
      ${item('Lease', lease ? status : 'None')}
    </dl>`;
}

customElements.define('key-detail', KeyDetail);
