/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Log view: who has changed which keys and when, newest first, as in `ctl log`. */

import './revision-detail.js';
import { abbreviate, escapeBytes, fromText, toText, unescapeBytes } from '../bytes.js';
import { formatTime, plural } from '../format.js';
import { keyed } from '../lib/directives/keyed.js';
import { repeat } from '../lib/directives/repeat.js';
import { html } from '../lib/lit-html.js';
import { covers, prefixRange } from '../ranges.js';
import { currentRoute, href } from '../router.js';
import { View } from '../view.js';
import { emptyState, errorNotice, errorState, icon, loadingState, revisionAuthor, revisionTime } from '../widgets.js';
import { rangesOf, readPage } from './changes.js';

const POLL_MILLIS = 2000;

/** New rows push out older ones beyond this. */
const MAX_LIVE_ROWS = 200;

class LogView extends View {
  /** @type {import('./changes.js').Filter} */
  #filter;
  #ranges;

  /** @type {import('./changes.js').Page | undefined} all rows that have been read */
  #log;

  /** The row whose details are shown. */
  #open;
  #paused = false;
  #loadingOlder = false;

  /** Aborted before anything else changes the rows. */
  #reading;

  start() {
    addEventListener('hashchange', () => this.#showRoute(), { signal: this.signal });
    this.#showRoute();
  }

  #showRoute() {
    const { view, parameters } = currentRoute();
    if (view === 'log') {
      const text = (name) => toText(parameters.get(name) ?? '') ?? '';
      this.#filter = {
        prefix: parameters.get('prefix') ?? '',
        author: text('author'),
        kind: text('kind'),
        since: Date.parse(text('since')),
        until: Date.parse(text('until')),
      };
      this.#log = undefined;
      this.#setPaused(false);
    }
  }

  #restart() {
    this.#reading?.abort();
    this.#reading = new AbortController();
    this.#loadingOlder = false;
    this.error = undefined;
    this.update();
    return AbortSignal.any([this.signal, this.#reading.signal]);
  }

  #setPaused(paused) {
    this.#paused = paused;
    const signal = this.#restart();
    if (!paused) {
      this.#open = undefined;
      this.poll(POLL_MILLIS, () => this.#loadNewer(signal), signal);
    }
  }

  async #loadNewer(signal) {
    const ranges = await rangesOf(this.#filter.prefix, signal);
    const known = JSON.stringify(ranges) === JSON.stringify(this.#ranges) ? this.#log : undefined;
    const page = await readPage(ranges, this.#filter, { min: (known?.newest ?? 0n) + 1n }, signal);
    signal.throwIfAborted();
    this.#ranges = ranges;
    if (!known || page.next > 0n) {
      this.#log = page;
    } else if (page.newest > known.newest) {
      const rows = [...page.rows, ...known.rows];
      this.#log = { ...page, rows: rows.slice(0, MAX_LIVE_ROWS), next: rows[MAX_LIVE_ROWS]?.revision ?? known.next };
    } else if (page.newest < known.newest) { // the store was restored
      this.#log = undefined;
    }
  }

  async #loadOlder() {
    this.#paused = true;
    const signal = this.#restart();
    this.#loadingOlder = true;
    try {
      const page = await readPage(this.#ranges, this.#filter, { max: this.#log.next }, signal);
      signal.throwIfAborted();
      this.#log = { ...page, newest: this.#log.newest, rows: [...this.#log.rows, ...page.rows] };
    } catch (error) {
      if (signal.aborted) {
        return;
      }
      this.error = error;
    }
    this.#loadingOlder = false;
    this.update();
  }

  /** The list must not move while a row is read. */
  #toggle(row) {
    this.#open = row === this.#open ? undefined : row;
    this.#setPaused(true);
  }

  #onSubmit(event) {
    event.preventDefault();
    const form = Object.fromEntries(new FormData(event.currentTarget));
    const time = (value) => value && new Date(value).toISOString();
    const target = href('log', {
      prefix: unescapeBytes(form.prefix),
      author: fromText(form.author.trim()),
      kind: form.kind,
      since: time(form.since),
      until: time(form.until),
    });
    if (location.hash === target) {
      this.#showRoute();
    }
    location.hash = target;
  }

  render() {
    return html`
      ${keyed(this.#filter, this.#form(this.#filter))}
      <div class="changes" tabindex="0" role="region" aria-label="Changes">${this.#content()}</div>
      <footer>
        <span>${plural(this.#log?.rows.length ?? 0, 'revision')}</span>
        ${this.#log && !covers(this.#ranges, prefixRange(this.#filter.prefix))
          ? html`<span class="badge">Limited by your roles</span>` : ''}
        ${this.#log?.authorsHidden ? html`<span class="badge">You need write permission to see authors</span>` : ''}
        <span class="spacer"></span>
        ${this.#paused ? html`<span class="dot">Paused</span>` : ''}
        ${!this.#paused && this.#log && !this.error ? html`<span class="dot ok">Live</span>` : ''}
      </footer>`;
  }

  #form({ prefix, author, kind, since, until }) {
    const time = (label, value) => html`
      <label class="toolbar muted">
        ${label}
        <input name=${label.toLowerCase()} type="datetime-local" step="1" max="9999-12-31T23:59"
               value=${Number.isNaN(value) ? '' : formatTime(value)}>
      </label>`;
    return html`
      <form class="toolbar" @submit=${this.#onSubmit}>
        <label class="field">
          ${icon('search')}
          <input name="prefix" class="mono" value=${escapeBytes(prefix)} placeholder="Prefix"
                 aria-label="Prefix" aria-keyshortcuts="/" spellcheck="false" autocomplete="off">
        </label>
        <input name="author" value=${author} placeholder="Author" aria-label="Author" size="12" spellcheck="false">
        <select name="kind" aria-label="Kind" @change=${({ target }) => target.form.requestSubmit()}>
          ${[['', 'All changes'], ['put', 'Puts'], ['delete', 'Deletes']].map(([value, label]) => html`
            <option value=${value} ?selected=${value === kind}>${label}</option>`)}
        </select>
        ${time('Since', since)}${time('Until', until)}
        <button class="primary">Show</button>
        <button type="button" aria-keyshortcuts="p" @click=${() => this.#setPaused(!this.#paused)}>
          ${this.#paused ? 'Resume' : 'Pause'}
        </button>
      </form>`;
  }

  #content() {
    if (!this.#log) {
      return this.error ? errorState(this.error) : loadingState();
    }
    const { rows, next, compacted } = this.#log;
    const end = compacted > 0n
      ? `History before revision ${compacted} has been compacted. `
        + 'Only the puts that were still current at that revision remain.'
      : 'No older changes match.';
    if (rows.length === 0 && next === 0n && !this.error) {
      return emptyState('history', 'No matching changes', compacted > 0n ? end : 'New changes appear here as they happen.');
    }
    return html`
      ${errorNotice(this.error)}
      ${repeat(rows, ({ revision }) => revision, (row) => this.#row(row))}
      <p class="end muted">
        ${next > 0n ? html`
          <button ?disabled=${this.#loadingOlder} @click=${this.#loadOlder}>Show older changes</button>
          Searched back to revision ${`${next + 1n}`}.` : end}
      </p>`;
  }

  #row(row) {
    return html`
      <button class="change" aria-expanded=${row === this.#open} @click=${() => this.#toggle(row)}>
        ${icon('chevron')}
        <span class="muted">${revisionTime(row.time)}</span>
        <span>rev ${`${row.revision}`}</span>
        <span>${revisionAuthor(row.author)}</span>
        <span class="summary">${summary(row)}</span>
      </button>
      ${row === this.#open ? html`
        <revision-detail .row=${row} .compacted=${this.#log.compacted} .kind=${this.#filter.kind}></revision-detail>` : ''}`;
  }
}

function summary({ puts, deletes, commonPrefix, isTruncated }) {
  const isSingle = puts + deletes === 1;
  const amount = (keys) => (isSingle ? '' : `${isTruncated ? ' at least' : ''} ${plural(keys, 'key')}`);
  const count = (keys, verb, tone) => (keys > 0 ? html`<span class="badge ${tone}">${verb}${amount(keys)}</span> ` : '');
  const name = isSingle ? commonPrefix : commonPrefix.slice(0, commonPrefix.lastIndexOf('/') + 1);
  return html`
    ${count(puts, 'Put', 'ok')}${count(deletes, 'Deleted', 'danger')}
    ${isSingle || !name ? '' : html`<span class="muted">under</span>`} <span class="bytes">${abbreviate(name)}</span>`;
}

customElements.define('log-view', LogView);
