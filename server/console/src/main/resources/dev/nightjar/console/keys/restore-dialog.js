/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The confirmation before an earlier version of a key is written again. */

import { delay } from '../async.js';
import { abbreviate } from '../bytes.js';
import { describeEncryption, isKubernetes } from '../kubernetes/objects.js';
import { html } from '../lib/lit-html.js';
import { session } from '../session.js';
import { get } from '../store.js';
import { View } from '../view.js';
import { errorNotice, ignoreDoubleClick, loadingState, warningNotice } from '../widgets.js';
import { renderDiff } from './diff.js';
import { CONFLICT_DELAY_MILLIS, KeyWriter } from './key-writer.js';
import { syntaxError } from './syntax.js';

/** Dispatches `dialog-closed`, with the key as its detail if it was written. */
class RestoreDialog extends View {
  /** The key, and a revision at which it had the version to restore; set before the element is connected. */
  key;
  readAt;

  /** What the dialog shows. The write compares with `current`, so it replaces only what the user has seen. */
  #plan;
  #writer = new KeyWriter();

  /** Why the last attempt wrote nothing. */
  #conflict;
  #busy = false;
  #written = false;
  #error;

  start() {
    this.#run(async () => {
      const read = (revision) => get(this.key, { revision }, this.signal);
      await this.#makePlan(await read(this.readAt), await read(0n));
    });
  }

  firstRendered() {
    this.querySelector('dialog').showModal();
    // A modal dialog would block the login form.
    session.addEventListener('change', () => this.#close(), { signal: this.signal });
  }

  async #run(step) {
    this.#busy = true;
    this.#error = undefined;
    this.update();
    try {
      await step();
    } catch (error) {
      this.#error = error;
    }
    this.#busy = false;
    this.update();
  }

  async #makePlan(old, current) {
    if (!old) {
      throw new Error('This version is no longer in the store.');
    }
    this.#plan = { old, current, diff: await renderDiff(current?.value ?? '', old.value) };
  }

  async #restore() {
    const { old, current } = this.#plan;
    const result = await this.#writer.put(this.key, old.value, current, this.signal);
    if (result.succeeded) {
      this.#written = true;
      this.#close();
    } else {
      await this.#makePlan(old, result.current);
      this.#conflict = this.#writer.describeConflict(result.current);
      this.update();
      await delay(CONFLICT_DELAY_MILLIS, this.signal);
    }
  }

  #close() {
    this.querySelector('dialog').close();
  }

  render() {
    const plan = this.#plan;
    return html`
      <dialog class="card" aria-labelledby="restore-title"
              @close=${() => this.emit('dialog-closed', this.#written ? this.key : undefined)}>
        <h1 id="restore-title">Restore this version?</h1>
        <p class="bytes">${abbreviate(this.key)}</p>
        ${plan ? this.#describe(plan) : ''}
        ${!plan && this.#busy ? loadingState() : ''}
        ${errorNotice(this.#error)}
        <div class="toolbar" @click=${ignoreDoubleClick}>
          <span class="spacer"></span>
          <button autofocus @click=${this.#close}>Cancel</button>
          <button class="primary" ?disabled=${!plan || this.#busy || leaseObstacle(plan) !== null}
                  @click=${() => this.#run(() => this.#restore())}>
            Restore${this.#conflict ? ' anyway' : ''}
          </button>
        </div>
      </dialog>`;
  }

  #describe(plan) {
    const { old, current, diff } = plan;
    const obstacle = leaseObstacle(plan);
    if (obstacle) {
      return html`${diff} ${warningNotice(`${obstacle} A restore could break a lock or a registration.`)}`;
    }
    const invalid = syntaxError(this.key, current?.value ?? '', old.value);
    const warnings = [
      !this.#error && this.#conflict && `Not restored: ${this.#conflict}`,
      invalid && `This version is not valid ${invalid.format}. ${invalid.detail}.`,
      (isKubernetes(old.value) || describeEncryption(old.value))
        && 'A restore bypasses the validation and admission control of Kubernetes.',
    ];
    return html`
      <p>
        The value of revision ${`${old.modRevision}`} will be written as a new revision.
        ${current ? `It replaces the current value, from revision ${current.modRevision}.` : 'This creates the key again.'}
      </p>
      ${diff}
      ${warnings.filter(Boolean).map(warningNotice)}`;
  }
}

/** Returns why the restore is refused, or null. Only the client of a lease creates its keys, or takes them from it. */
function leaseObstacle({ old, current }) {
  if (old.lease === (current?.lease ?? 0n)) {
    return null;
  }
  return current?.lease ? 'The key now has a lease that this version did not have.' : 'This version had a lease.';
}

customElements.define('restore-dialog', RestoreDialog);
