/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file What one revision has changed, and the command that undoes it. */

import '../keys/value-viewer.js';
import './undo-command.js';
import { Code } from '../api.js';
import { abbreviate } from '../bytes.js';
import { plural } from '../format.js';
import { renderDiff } from '../keys/diff.js';
import { html, nothing } from '../lib/lit-html.js';
import { keyHref } from '../router.js';
import { get } from '../store.js';
import { View } from '../view.js';
import { errorNotice, loadingState } from '../widgets.js';

class RevisionDetail extends View {
  /** @type {import('./changes.js').Row} set before the element is connected */
  row;

  /** @type {bigint} the compacted revision, or 0; set before the element is connected */
  compacted;

  /** The kind of change that the row is limited to, if any; set before the element is connected. */
  kind;

  #selected;
  #comparison;

  start() {
    this.#select(this.row.changes[0]);
  }

  async #select(change) {
    [this.#selected, this.#comparison] = [change, undefined];
    this.update();
    const comparison = await this.#compare(change).catch((error) => (error.code === Code.OUT_OF_RANGE
      ? html`<p class="value muted">The values have been compacted.</p>`
      : errorNotice(error)));
    if (change === this.#selected) {
      this.#comparison = comparison;
      this.update();
    }
  }

  /** A put from before a compaction is listed only if the key still had its value then. */
  async #compare({ key, version }) {
    const { revision } = this.row;
    const entryAt = (at) => get(key, { revision: at }, this.signal);
    const after = version === 0n ? '' : (await entryAt(revision > this.compacted ? revision : this.compacted))?.value ?? '';
    if (version > 1n && revision <= this.compacted) {
      return html`<p class="muted">The previous value has been compacted.</p><value-viewer .value=${after}></value-viewer>`;
    }
    const { value: before = '', lease } = (version === 1n ? null : await entryAt(revision - 1n)) ?? {};
    return html`
      ${before === '' && after === '' ? html`<p class="value muted">The value is empty.</p>` : await renderDiff(before, after)}
      ${lease ? html`<p class="muted">The key had a lease, so the command leaves it as it is.</p>` : ''}`;
  }

  render() {
    const { changes, puts, deletes, isTruncated } = this.row;
    const omitted = puts + deletes - changes.length;
    const { key } = this.#selected;
    return html`
      ${puts + deletes > 1 ? html`
        <div class="revisions" role="group" aria-label="Keys">
          ${changes.map((change) => html`
            <button class="revision" aria-pressed=${change === this.#selected} @click=${() => this.#select(change)}>
              <span class="bytes">${abbreviate(change.key)}</span>${badge(change)}
            </button>`)}
          ${omitted > 0 ? html`<p class="muted">and ${isTruncated ? 'at least ' : ''}${plural(omitted, 'more key')}</p>` : ''}
        </div>` : ''}
      <div class="comparison">
        <p><a class="bytes" href=${keyHref(key) ?? nothing}>${abbreviate(key)}</a> ${badge(this.#selected)}</p>
        ${this.#comparison ?? loadingState()}
        <h2>Undo</h2>
        <undo-command .row=${this.row} .kind=${this.kind}></undo-command>
      </div>`;
  }
}

function badge({ version }) {
  if (version > 1n) {
    return '';
  }
  return version === 1n ? html`<span class="badge ok">Created</span>` : html`<span class="badge danger">Deleted</span>`;
}

customElements.define('revision-detail', RevisionDetail);
