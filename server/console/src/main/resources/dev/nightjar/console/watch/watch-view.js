/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Watch view: a live tail of the changes under a prefix, newest first. */

import { escapeBytes, unescapeBytes } from '../bytes.js';
import { formatSize, plural } from '../format.js';
import { keyed } from '../lib/directives/keyed.js';
import { repeat } from '../lib/directives/repeat.js';
import { html, nothing } from '../lib/lit-html.js';
import { currentRoute, href } from '../router.js';
import { View } from '../view.js';
import { emptyState, errorState, icon, loadingState, revisionAuthor, revisionTime } from '../widgets.js';
import { MAX_ROWS, Tail } from './tail.js';

const RECONNECT_MILLIS = 1000;
const RENDER_MILLIS = 200;

class WatchView extends View {
  #tail;
  #paused = false;

  /** Aborted to pause or to change the prefix. */
  #following;
  #connected = false;
  #renderTimer;

  start() {
    addEventListener('hashchange', () => this.#showRoute(), { signal: this.signal });
    this.#showRoute();
  }

  #showRoute() {
    const prefix = currentRoute().parameters.get('prefix') ?? '';
    if (prefix !== this.#tail?.prefix) {
      this.#tail = new Tail(prefix);
      this.#setPaused(false);
    }
  }

  /** Pausing closes the stream. The server's history then holds the events, so nothing is buffered here. */
  #setPaused(paused) {
    this.#paused = paused;
    this.#connected = false;
    this.error = undefined;
    this.#following?.abort();
    if (!paused) {
      this.#following = new AbortController();
      const signal = AbortSignal.any([this.signal, this.#following.signal]);
      this.poll(RECONNECT_MILLIS, () => this.#tail.follow(() => this.#onResponse(), signal), signal);
    }
    this.update();
  }

  #onResponse() {
    this.#connected = true;
    this.error = undefined;
    this.#renderTimer ??= setTimeout(() => {
      this.#renderTimer = undefined;
      this.update();
    }, RENDER_MILLIS);
  }

  #onSubmit(event) {
    event.preventDefault();
    location.hash = href('watch', { prefix: unescapeBytes(new FormData(event.target).get('prefix')) });
    this.#showRoute();
    this.querySelector('.events').focus();
  }

  #clear() {
    this.#tail.clear();
    this.update();
  }

  render() {
    const { prefix, eventCount, isPartial, authorsHidden, revision } = this.#tail;
    return html`
      <form class="toolbar" @submit=${this.#onSubmit}>
        <label class="field">
          ${icon('pulse')}
          ${keyed(prefix, html`
            <input name="prefix" class="mono" value=${escapeBytes(prefix)} placeholder="Prefix (optional)"
                   aria-label="Prefix" aria-keyshortcuts="/" spellcheck="false" autocomplete="off">`)}
        </label>
        <button class="primary">Watch</button>
        <span class="spacer"></span>
        <button type="button" aria-keyshortcuts="p" @click=${() => this.#setPaused(!this.#paused)}>
          ${this.#paused ? 'Resume' : 'Pause'}
        </button>
        <button type="button" aria-keyshortcuts="c" @click=${this.#clear}>Clear</button>
      </form>
      <div class="events" tabindex="0" role="region" aria-label="Events">${this.#events()}</div>
      <footer>
        <span>${plural(eventCount, 'event')}${eventCount > MAX_ROWS ? `, showing the latest ${MAX_ROWS}` : ''}</span>
        ${isPartial ? html`<span class="badge">Limited by your roles</span>` : ''}
        ${authorsHidden ? html`<span class="badge">You need write permission to see authors</span>` : ''}
        <span class="spacer"></span>
        ${revision ? html`<span>rev ${`${revision}`}</span>` : ''}
        ${this.#status()}
      </footer>`;
  }

  #status() {
    if (this.#paused) {
      return html`<span class="dot">Paused</span>`;
    }
    if (this.error) {
      return html`<span class="dot warning" title=${this.error.message}>Reconnecting</span>`;
    }
    return this.#connected ? html`<span class="dot ok">Live</span>` : html`<span class="dot">Connecting</span>`;
  }

  #events() {
    const { rows, revision, prefix } = this.#tail;
    if (rows.length === 0 && this.error) {
      return errorState(this.error);
    }
    if (rows.length === 0) {
      return revision
        ? emptyState('pulse', 'Waiting for changes', html`
          Puts and deletes under this prefix appear here from now on.
          Earlier changes are in <a href=${href('log', { prefix })}>the log</a>.`)
        : loadingState();
    }
    return html`
      <table>
        <thead>
          <tr>
            <th class="time">Time</th><th class="rev">Revision</th><th class="by">Author</th><th class="type">Type</th>
            <th class="key">Key</th><th>Value</th><th class="size number">Size</th>
          </tr>
        </thead>
        <tbody>${repeat(rows.toReversed(), (row) => row, (row) => (row.gap ? gapRow(row) : eventRow(row)))}</tbody>
      </table>`;
  }
}

function eventRow({ type, revision, time, author, label, link, preview, size }) {
  return html`
    <tr>
      <td class="time muted">${revisionTime(time)}</td>
      <td class="rev">${`${revision}`}</td>
      <td class="by">${revisionAuthor(author)}</td>
      <td class="type"><span class="badge ${type === 'PUT' ? 'ok' : 'danger'}">${type}</span></td>
      <td class="key"><a class="bytes" href=${link ?? nothing} title=${label}>${label}</a></td>
      <td class="preview"><span class="bytes muted" title=${preview}>${preview}</span></td>
      <td class="size number muted">${type === 'PUT' ? formatSize(size) : ''}</td>
    </tr>`;
}

function gapRow({ gap }) {
  return html`<tr class="gap"><td colspan="7">${gap}</td></tr>`;
}

customElements.define('watch-view', WatchView);
