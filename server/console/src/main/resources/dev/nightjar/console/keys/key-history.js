/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The revisions of a key, and the difference between two of them. */

import './value-viewer.js';
import { html } from '../lib/lit-html.js';
import { get } from '../store.js';
import { View } from '../view.js';
import { errorNotice, loadingState, revisionAuthor, revisionTime } from '../widgets.js';
import { renderDiff } from './diff.js';
import { logOf, revisionsOf } from './revisions.js';

const PAGE_SIZE = 20;

/**
 * The list is a snapshot, so that it does not move while it is read. A button loads newer revisions. Dispatches
 * `restore-requested`, with a revision at which the selected version can be read.
 */
class KeyHistory extends View {
  /** The key; set before the element is connected. */
  key;

  /** The newest revision to list, if there is a limit; set before the element is connected. */
  maxRevision;

  #readOnly = true;
  #currentModRevision;
  #listedModRevision;
  #source;

  /** @type {import('./revisions.js').Revision[]} newest first */
  #revisions;

  /** @type {'loading' | 'more' | 'compacted' | 'complete' | 'failed'} */
  #state;
  #listError;

  /** The time and author of each revision, and a note on what they lack. */
  #log = new Map();
  #logNote;

  /** Indexes of the revision to show and of the one to compare it with, which may not exist. */
  #selection;

  /** The template for the selection, once it has loaded. */
  #comparison;

  /** @param {bigint | undefined} revision the key's current revision if known, and 0 if it does not exist */
  set modRevision(revision) {
    this.#currentModRevision = revision;
    this.update();
  }

  /** @param {boolean} readOnly whether the user's roles forbid a restore */
  set readOnly(readOnly) {
    this.#readOnly = readOnly;
    this.update();
  }

  start() {
    this.#listedModRevision = this.#currentModRevision;
    this.#source = revisionsOf(this.key, this.maxRevision, this.signal);
    this.#revisions = [];
    this.#selection = undefined;
    this.#listError = undefined;
    this.#loadOlder();
  }

  async #loadOlder() {
    this.#state = 'loading';
    const limit = this.#revisions.length + PAGE_SIZE;
    try {
      while (this.#state === 'loading') {
        this.update();
        const { done, value } = await this.#source.next();
        if (done) {
          this.#state = value ? 'compacted' : 'complete';
        } else if (this.#revisions.push(value) === limit) {
          this.#state = 'more';
        }
        if (!done && this.#revisions.length <= 2) {
          this.#select(0, 1);
        }
      }
    } catch (error) {
      this.#state = 'failed';
      this.#listError = error;
    }
    this.update();
    this.#loadLog(this.#revisions.filter(({ revision }) => !this.#log.has(revision)));
  }

  /** The list does not wait for this, so that it works without a quorum. */
  async #loadLog(revisions) {
    if (revisions.length === 0) {
      return;
    }
    try {
      const log = await logOf(this.key, revisions.at(-1).revision, revisions[0].revision, this.signal);
      log.entries.forEach(({ revision, time_ms: time, author }) => this.#log.set(BigInt(revision), { time, author }));
      this.#logNote = log.authorsHidden ? 'You need write permission to see authors.' : undefined;
    } catch (error) {
      this.#logNote = `Failed to load times and authors: ${error.message}`;
    }
    this.update();
  }

  async #select(shown, base) {
    const selection = { shown, base };
    this.#selection = selection;
    this.update();
    const comparison = await this.#compare(this.#revisions[shown], this.#revisions[base]).catch(errorNotice);
    if (selection === this.#selection) {
      this.#comparison = comparison;
      this.update();
    }
  }

  async #compare(shown, base) {
    const valueAt = async ({ readAt }) => (await get(this.key, { revision: readAt }, this.signal))?.value ?? '';
    const value = await valueAt(shown);
    if (base) {
      return renderDiff(await valueAt(base), value);
    }
    return shown.version
      ? html`<value-viewer .value=${value}></value-viewer>`
      : html`<p class="value muted">The key was deleted.</p>`;
  }

  render() {
    const isOutdated = this.#state !== 'loading' && this.#currentModRevision !== this.#listedModRevision;
    return html`
      <div class="revisions" role="group" aria-label="Revisions">
        ${isOutdated ? html`<button class="quiet" @click=${this.start}>Show newer revisions</button>` : ''}
        ${this.#revisions.map(({ revision, version }, index) => html`
          <button class="revision" aria-pressed=${index === this.#selection?.shown}
                  @click=${() => this.#select(index, index + 1)}>
            <span>rev ${`${revision}`}</span>
            ${version > 1n ? html`<span class="muted">v${`${version}`}</span>` : ''}
            ${version === 1n ? html`<span class="badge ok">Created</span>` : ''}
            ${version === 0n ? html`<span class="badge danger">Deleted</span>` : ''}
            ${stamp(this.#log.get(revision))}
          </button>`)}
        ${this.#listEnd()}
        ${this.#logNote ? html`<p class="muted">${this.#logNote}</p>` : ''}
      </div>
      <div class="comparison">
        ${errorNotice(this.#listError)}
        ${this.#selection ? html`${this.#toolbar(this.#selection)}${this.#comparison ?? loadingState()}` : ''}
      </div>`;
  }

  #listEnd() {
    switch (this.#state) {
      case 'loading':
        return html`<p class="muted">Loading…</p>`;
      case 'more':
        return html`<button class="quiet" @click=${this.#loadOlder}>Show older revisions</button>`;
      case 'failed':
        return html`<button class="quiet" @click=${this.start}>Try again</button>`;
      case 'compacted':
        return html`<p class="muted">Older history has been compacted.</p>`;
      default:
        return html`<p class="muted">${this.#revisions.length > 0 ? 'No older revisions.' : 'No revisions.'}</p>`;
    }
  }

  #toolbar(selection) {
    const { revision, version, readAt } = this.#revisions[selection.shown];
    return html`
      <div class="toolbar">
        ${this.#baseSelector(selection)}
        <span class="spacer"></span>
        ${!this.#readOnly && version > 0n && revision !== this.#currentModRevision
          ? html`<button @click=${() => this.emit('restore-requested', readAt)}>Restore this version</button>` : ''}
      </div>`;
  }

  #baseSelector({ shown, base }) {
    return html`
      <label class="toolbar">
        Compare with
        <select @change=${({ target }) => this.#select(shown, Number(target.value))}>
          <option value="-1" .selected=${!this.#revisions[base]}>nothing</option>
          ${this.#revisions.map(({ revision }, index) => html`
            <option value=${index} .selected=${index === base} ?disabled=${index === shown}>
              rev ${`${revision}`}
            </option>`)}
        </select>
      </label>`;
  }
}

function stamp(entry) {
  return html`<span class="stamp muted">${entry && [revisionTime(entry.time), revisionAuthor(entry.author)]}</span>`;
}

customElements.define('key-history', KeyHistory);
