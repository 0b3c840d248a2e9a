/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The confirmation of a deletion. */

import { abbreviate } from '../bytes.js';
import { html } from '../lib/lit-html.js';
import { session } from '../session.js';
import { deleteIfUnchanged } from '../store.js';
import { View } from '../view.js';
import { errorNotice, warningNotice } from '../widgets.js';

/** Dispatches `dialog-closed`. */
class DeleteDialog extends View {
  /** @type {import('../store.js').Entry} the entry to delete; set before the element is connected */
  entry;

  /** The newer entry that the last attempt found. */
  #conflict;
  #busy = false;
  #error;

  firstRendered() {
    this.querySelector('dialog').showModal();
    // A modal dialog would block the login form.
    session.addEventListener('change', () => this.#close(), { signal: this.signal });
  }

  async #delete() {
    if (this.#busy) {
      return;
    }
    this.#busy = true;
    try {
      const { current } = await deleteIfUnchanged(this.#conflict ?? this.entry, this.signal);
      if (!current) {
        this.#close();
        return;
      }
      this.#conflict = current;
      this.#error = undefined;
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
        ${this.#conflict
          ? warningNotice(`Not deleted: the key was changed at revision ${this.#conflict.modRevision}.`) : ''}
        ${errorNotice(this.#error)}
        <div class="toolbar">
          <span class="spacer"></span>
          <button autofocus @click=${this.#close}>Cancel</button>
          <button class="primary danger" @click=${this.#delete}>${this.#conflict ? 'Delete anyway' : 'Delete'}</button>
        </div>
      </dialog>`;
  }
}

customElements.define('delete-dialog', DeleteDialog);
