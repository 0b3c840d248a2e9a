/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The form that creates a key or changes its value, with compare-and-swap. */

import { delay } from '../async.js';
import { escapeBytes, fromHex, fromText, INVISIBLE, toHex, toText, unescapeBytes } from '../bytes.js';
import { html } from '../lib/lit-html.js';
import { View } from '../view.js';
import { errorNotice, ignoreDoubleClick, segmented, warningNotice } from '../widgets.js';
import { renderDiff } from './diff.js';
import { confirmDiscard } from './draft.js';
import { CONFLICT_DELAY_MILLIS, KeyWriter } from './key-writer.js';
import { syntaxError } from './syntax.js';

/** The pause in typing after which the diff of a conflict is computed again. */
const DIFF_DELAY_MILLIS = 300;

/** The notations in which a value can be edited. `format` returns null if the notation would corrupt the value. */
const NOTATIONS = {
  Text: { format: toEditableText, parse: fromText, hint: 'UTF-8' },
  Escaped: {
    format: (bytes) => escapeBytes(bytes, { multiline: true }),
    parse: unescapeBytes,
    hint: 'Write any byte as \\xNN, and a backslash as \\\\',
  },
  Hex: {
    format: (bytes) => toHex(bytes, ' ').replace(/(.{47}) /g, '$1\n'),
    parse: fromHex,
    hint: 'Two digits per byte',
  },
};

/** A text area turns carriage returns into line feeds, and hides other invisible characters. */
function toEditableText(bytes) {
  const text = toText(bytes);
  return text === null || INVISIBLE.test(text.replace(/[\n\t]/g, '')) ? null : text;
}

/** Dispatches `editor-closed`, with the key as its detail if it was written. */
class KeyEditor extends View {
  /** The key to write. If undefined, the user enters it, starting from `suggestedKey`. */
  key;
  suggestedKey = '';

  /** @type {?import('../store.js').Entry} the entry that the edit is based on, or null to create the key */
  expected = null;

  #writer = new KeyWriter();
  #notation;
  #initialText;
  #dirty = false;
  #busy = false;
  #error;

  /** @type {{current: ?import('../store.js').Entry, reason: string, diff: unknown} | undefined} */
  #conflict;
  #diffTimer;

  /** @type {{value: string, error: object, overwrite: boolean} | undefined} a save that awaits confirmation */
  #invalid;

  /** The draft that the user wants to save although it has a syntax error. */
  #confirmedValue;

  start() {
    const value = this.expected?.value ?? '';
    this.#notation = toEditableText(value) === null ? 'Escaped' : 'Text';
    this.#initialText = NOTATIONS[this.#notation].format(value);
  }

  get isDirty() {
    return this.#dirty;
  }

  #cancel() {
    if (confirmDiscard()) {
      this.#close();
    }
  }

  #close(writtenKey) {
    this.#dirty = false;
    this.emit('editor-closed', writtenKey);
  }

  firstRendered() {
    const field = this.querySelector('input, textarea');
    const caret = this.key === undefined ? field.value.length : 0;
    field.setSelectionRange(caret, caret);
    field.focus();
  }

  #draft() {
    return NOTATIONS[this.#notation].parse(this.querySelector('textarea').value);
  }

  #switchNotation(notation) {
    try {
      const text = NOTATIONS[notation].format(this.#draft());
      if (text === null) {
        throw new RangeError('The value is not plain text: it has invalid UTF-8 or invisible characters.');
      }
      this.querySelector('textarea').value = text;
      this.#notation = notation;
      this.#error = undefined;
    } catch (error) {
      this.#error = error;
    }
    this.update();
  }

  /** @param {boolean} overwrite whether to replace the entry of the conflict instead of the expected one */
  async #save(overwrite) {
    this.#busy = true;
    this.#error = undefined;
    this.#invalid = undefined;
    this.update();
    try {
      const key = this.key ?? unescapeBytes(this.querySelector('input').value);
      const value = this.#draft();
      const expected = overwrite ? this.#conflict.current : this.expected;
      const error = value === this.#confirmedValue ? null : syntaxError(key, expected?.value ?? '', value);
      if (error) {
        this.#invalid = { value, error, overwrite };
      } else {
        await this.#write(key, value, expected);
      }
    } catch (error) {
      this.#error = error;
    }
    this.#busy = false;
    this.update();
  }

  async #write(key, value, expected) {
    const { succeeded, current } = await this.#writer.put(key, value, expected, this.signal);
    if (succeeded) {
      this.#close(key);
    } else {
      const reason = this.#writer.describeConflict(current, { isNew: !expected });
      this.#conflict = { current, reason, diff: current && await renderDiff(current.value, value) };
      this.update();
      await delay(CONFLICT_DELAY_MILLIS, this.signal);
    }
  }

  async #updateDiff() {
    const conflict = this.#conflict;
    if (conflict?.current) {
      try {
        conflict.diff = await renderDiff(conflict.current.value, this.#draft());
      } catch (error) {
        conflict.diff = errorNotice(error);
      }
      this.update();
    }
  }

  #saveInvalid() {
    this.#confirmedValue = this.#invalid.value;
    this.#save(this.#invalid.overwrite);
  }

  #onInput({ target }) {
    this.#dirty = true;
    this.#invalid = undefined;
    if (target.matches('input')) { // another key
      this.#conflict = undefined;
    }
    clearTimeout(this.#diffTimer);
    this.#diffTimer = setTimeout(() => this.#updateDiff(), DIFF_DELAY_MILLIS);
    this.update();
  }

  #onSubmit(event) {
    event.preventDefault();
    if (!this.#busy) {
      this.#save(false);
    }
  }

  #onKeyDown(event) {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) {
      event.currentTarget.requestSubmit();
    } else if (event.key === 'Escape' && !event.isComposing) {
      this.#cancel();
    }
  }

  render() {
    return html`
      <form @submit=${this.#onSubmit} @keydown=${this.#onKeyDown} @input=${this.#onInput}>
        ${this.key === undefined ? html`
          <label>
            Key
            <input class="mono" value=${escapeBytes(this.suggestedKey)} spellcheck="false" required ?readonly=${this.#busy}>
          </label>` : ''}
        <div class="toolbar">
          ${segmented('Notation', Object.keys(NOTATIONS), this.#notation, (name) => this.#switchNotation(name))}
          <span class="muted">${NOTATIONS[this.#notation].hint}</span>
        </div>
        <textarea class="mono" aria-label="Value" spellcheck="false" .value=${this.#initialText}
                  ?readonly=${this.#busy}></textarea>
        ${errorNotice(this.#error)}
        ${this.#conflict && !this.#error ? warningNotice(`Not saved: ${this.#conflict.reason}`) : ''}
        ${this.#invalid ? syntaxNotice(this.#invalid.error) : ''}
        <div class="toolbar" @click=${ignoreDoubleClick}>
          <button class="primary" ?hidden=${this.#conflict && this.key} ?disabled=${this.#busy}>Save</button>
          ${this.#conflict ? html`
            <button type="button" class="primary danger" ?disabled=${this.#busy} @click=${() => this.#save(true)}>
              ${this.#conflict.current ? 'Overwrite' : 'Create again'}
            </button>` : ''}
          ${this.#invalid ? html`<button type="button" @click=${this.#saveInvalid}>Save anyway</button>` : ''}
          <button type="button" @click=${this.#cancel}>Cancel</button>
        </div>
        ${this.#conflict?.diff ? html`<h2>How your value differs from the stored one</h2>${this.#conflict.diff}` : ''}
      </form>`;
  }
}

function syntaxNotice({ format, detail }) {
  return warningNotice(`Not saved: the value is not valid ${format}. ${detail}.`);
}

customElements.define('key-editor', KeyEditor);
