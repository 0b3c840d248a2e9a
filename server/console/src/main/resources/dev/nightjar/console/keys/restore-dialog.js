/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The confirmation before an earlier version of a key is written again. */

import { abbreviate } from '../bytes.js';
import { formatId } from '../format.js';
import { describeEncryption, isKubernetes } from '../kubernetes/objects.js';
import { html } from '../lib/lit-html.js';
import { session } from '../session.js';
import { get, restoreIfUnchanged, timeToLive } from '../store.js';
import { View } from '../view.js';
import { errorNotice, loadingState, warningNotice } from '../widgets.js';
import { renderDiff } from './diff.js';
import { syntaxError } from './syntax.js';

const LEASE_NOT_FOUND = 'etcdserver: requested lease not found';

/** Dispatches `dialog-closed`, with the key as its detail if it was written. */
class RestoreDialog extends View {
  /** The key, and a revision at which it had the version to restore; set before the element is connected. */
  key;
  readAt;

  /** What the dialog shows. The write compares with `current`, so it replaces only what the user has seen. */
  #plan;
  #hasConflict = false;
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
    const leaseEnded = old.lease !== 0n && (await timeToLive(old.lease, this.signal)).ended;
    this.#plan = { old, current, leaseEnded, diff: await renderDiff(current?.value ?? '', old.value) };
  }

  async #restore() {
    const { old, current, leaseEnded } = this.#plan;
    try {
      const result = await restoreIfUnchanged(leaseEnded ? { ...old, lease: 0n } : old, current, this.signal);
      if (result.succeeded) {
        this.#written = true;
        this.#close();
      } else {
        await this.#makePlan(old, result.current);
        this.#hasConflict = true;
      }
    } catch (error) {
      if (error.message !== LEASE_NOT_FOUND) {
        throw error;
      }
      this.#plan.leaseEnded = true;
    }
  }

  /** Ignores the second click of a double click, which could confirm a plan that has only just appeared. */
  #onConfirm({ detail: clicks }) {
    if (clicks <= 1) {
      this.#run(() => this.#restore());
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
        <div class="toolbar">
          <span class="spacer"></span>
          <button autofocus @click=${this.#close}>Cancel</button>
          <button class="primary" ?disabled=${!plan || this.#busy} @click=${this.#onConfirm}>
            Restore${this.#hasConflict ? ' anyway' : ''}${plan?.leaseEnded ? ' without a lease' : ''}
          </button>
        </div>
      </dialog>`;
  }

  #describe(plan) {
    const { old, current, diff } = plan;
    const change = current ? `was changed at revision ${current.modRevision}` : 'has been deleted';
    const invalid = syntaxError(this.key, current?.value ?? '', old.value);
    const warnings = [
      this.#hasConflict && `Not restored: the key ${change}.`,
      leaseWarning(plan),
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

function leaseWarning({ old, current, leaseEnded }) {
  if (leaseEnded) {
    return `The lease ${formatId(old.lease)} of this version has ended. Without a lease, the key never expires. `
      + 'If the key belongs to a lock or an election, all other clients will wait until you delete it.';
  }
  if (old.lease) {
    return `The key gets the lease ${formatId(old.lease)} of this version, and is deleted when that lease ends. `
      + 'If the key belongs to a lock or an election, a restore can break that lock or election.';
  }
  return current?.lease
    ? `This version has no lease. The key loses the lease ${formatId(current.lease)}, and never expires.`
    : null;
}

customElements.define('restore-dialog', RestoreDialog);
