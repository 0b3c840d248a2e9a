/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The confirmation of a deletion. */

import { delay } from '../async.js';
import { abbreviate } from '../bytes.js';
import { html } from '../lib/lit-html.js';
import { session } from '../session.js';
import { View } from '../view.js';
import { errorNotice, ignoreDoubleClick, warningNotice } from '../widgets.js';
import { renderDiff } from './diff.js';
import { CONFLICT_DELAY_MILLIS, KeyWriter } from './key-writer.js';

/** Dispatches `dialog-closed`. */
class DeleteDialog extends View {
  /** @type {import('../store.js').Entry} the entry to delete; set before the element is connected */
  entry;

  #writer = new KeyWriter();

  /** The newer entry that the last attempt found, as `current`, with a `reason` and a `diff`. */
  #conflict;
  #busy = false;
  #error;

  firstRendered() {
    this.querySelector('dialog').showModal();
    // A modal dialog would block the login form.
    session.addEventListener('change', () => this.#close(), { signal: this.signal });
  }

  async #delete() {
    this.#busy = true;
    this.#error = undefined;
    this.update();
    try {
      const { succeeded, current } = await this.#writer.delete(this.#conflict?.current ?? this.entry, this.signal);
      if (succeeded) {
        this.#close();
        return;
      }
      const reason = this.#writer.describeConflict(current);
      this.#conflict = { current, reason, diff: await renderDiff(this.entry.value, current.value) };
      this.update();
      await delay(CONFLICT_DELAY_MILLIS, this.signal);
    } catch (error) {
      this.#error = error;
    }
    this.#busy = false;
    this.update();
  }

  #close() {
    this.querySelector('dialog').close();
  }

  render() {
    return html`
      <dialog class="card" aria-labelledby="delete-title" @close=${() => this.emit('dialog-closed')}>
        <h1 id="delete-title">Delete this key?</h1>
        <p class="bytes">${abbreviate(this.entry.key)}</p>
        ${this.#conflict && !this.#error ? [warningNotice(`Not deleted: ${this.#conflict.reason}`), this.#conflict.diff] : ''}
        ${errorNotice(this.#error)}
        <div class="toolbar" @click=${ignoreDoubleClick}>
          <span class="spacer"></span>
          <button autofocus @click=${this.#close}>Cancel</button>
          <button class="primary danger" ?disabled=${this.#busy} @click=${this.#delete}>
            ${this.#conflict ? 'Delete anyway' : 'Delete'}
          </button>
        </div>
      </dialog>`;
  }
}

customElements.define('delete-dialog', DeleteDialog);
