/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Watch view: a live tail of the changes under a prefix or matching a pattern, newest first. */

import { Code } from '../api.js';
import { escapeBytes, fromText, unescapeBytes } from '../bytes.js';
import { formatSize, plural } from '../format.js';
import { keyed } from '../lib/directives/keyed.js';
import { repeat } from '../lib/directives/repeat.js';
import { html, nothing } from '../lib/lit-html.js';
import { currentRoute, href } from '../router.js';
import { View } from '../view.js';
import {
  emptyState, errorNotice, errorState, icon, loadingState, revisionAuthor, revisionTime, streamStatus,
} from '../widgets.js';
import { MAX_ROWS, tailOf } from './tail.js';

const RECONNECT_MILLIS = 1000;
const RENDER_MILLIS = 200;

class WatchView extends View {
  #tail;

  /** The location that is shown. */
  #href;

  /** The form's choice, which takes effect when the form is submitted. */
  #isPattern = false;

  /** Aborted to pause or to change the keys. */
  #following;
  #connected = false;
  #renderTimer;

  start() {
    addEventListener('hashchange', () => this.#showRoute(), { signal: this.signal });
    this.#showRoute();
  }

  #showRoute() {
    const { view, parameters } = currentRoute();
    const [prefix, pattern] = ['prefix', 'match'].map((name) => parameters.get(name) ?? '');
    const shown = href('watch', { prefix, match: pattern });
    if (view === 'watch' && shown !== this.#href) {
      this.#href = shown;
      this.#isPattern = Boolean(pattern);
      this.#tail = tailOf({ prefix, pattern });
      this.#setPaused(this.#tail.isPaused);
    }
  }

  /** Pausing closes the stream. The server's history then holds the events, so nothing is buffered here. */
  #setPaused(paused) {
    this.#tail.isPaused = paused;
    this.#connected = false;
    this.error = undefined;
    this.#following?.abort();
    if (!paused) {
      this.#following = new AbortController();
      const signal = AbortSignal.any([this.signal, this.#following.signal]);
      this.poll(RECONNECT_MILLIS, () => this.#follow(signal), signal);
    }
    this.update();
  }

  /** An invalid pattern is not sent again. */
  async #follow(signal) {
    if (this.#isRejected) {
      throw this.error;
    }
    try {
      await this.#tail.follow(() => this.#onResponse(), signal);
    } finally {
      if (!signal.aborted) {
        this.#connected = false;
      }
    }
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
    const text = new FormData(event.target).get('keys');
    // The server resolves the escapes of a pattern, because \x2a is not a wildcard.
    location.hash = href('watch', this.#isPattern ? { match: fromText(text) || '**' } : { prefix: unescapeBytes(text) });
    this.#showRoute();
    if (this.#isRejected) {
      this.#setPaused(false);
    }
    this.querySelector('.events').focus();
  }

  #onKindChange({ target }) {
    this.#isPattern = target.value === 'pattern';
    this.update();
  }

  /** True if the server has rejected the pattern. */
  get #isRejected() {
    return Boolean(this.#tail.pattern) && this.error?.code === Code.INVALID_ARGUMENT && !this.error.needsLogin;
  }

  #clear() {
    this.#tail.clear();
    this.update();
  }

  render() {
    const { prefix, pattern, rows, eventCount, isPaused, isPartial, authorsHidden, revision } = this.#tail;
    const label = this.#isPattern ? 'Pattern' : 'Prefix';
    const placeholder = this.#isPattern ? '/jobs/*/status or /config/**/*.json' : 'Prefix (optional)';
    return html`
      <form class="toolbar" @submit=${this.#onSubmit}>
        ${keyed(this.#href, html`
          <select aria-label="Select keys by" @change=${this.#onKindChange}>
            <option value="prefix">Prefix</option>
            <option value="pattern" ?selected=${Boolean(pattern)}>Pattern</option>
          </select>
          <label class="field">
            ${icon('pulse')}
            <input name="keys" class="mono" value=${pattern ? patternText(pattern) : escapeBytes(prefix)}
                   placeholder=${placeholder} aria-label=${label} aria-keyshortcuts="/" spellcheck="false"
                   autocomplete="off">
          </label>`)}
        <button class="primary">Watch</button>
        <span class="spacer"></span>
        <button type="button" aria-keyshortcuts="p" @click=${() => this.#setPaused(!isPaused)}>
          ${isPaused ? 'Resume' : 'Pause'}
        </button>
        <button type="button" aria-keyshortcuts="c" @click=${this.#clear}>Clear</button>
      </form>
      ${rows.length > 0 ? errorNotice(this.error) : ''}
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
    if (this.#tail.isPaused) {
      return html`<span class="dot">Paused</span>`;
    }
    if (this.#isRejected) {
      return html`<span class="dot warning" title=${this.error.message}>Rejected</span>`;
    }
    return streamStatus(this.#connected, this.error);
  }

  #events() {
    const { rows, revision, prefix, pattern } = this.#tail;
    if (rows.length === 0 && this.#isRejected) {
      return emptyState('alert', 'Invalid pattern', this.error.message.replace(/^patterns\[0\]: /, ''));
    }
    if (rows.length === 0 && this.error?.code === Code.PERMISSION_DENIED) {
      return emptyState('lock', 'Permission denied', this.error.message);
    }
    if (rows.length === 0 && this.error) {
      return errorState(this.error);
    }
    if (rows.length === 0) {
      return revision
        ? emptyState('pulse', 'Waiting for changes', html`
          Puts and deletes ${pattern ? 'of matching keys' : 'under this prefix'} appear here from now on.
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

/** Like `escapeBytes`, for a pattern, whose backslashes already are escapes. */
function patternText(pattern) {
  return pattern.split('\\').map((part) => escapeBytes(part)).join('\\');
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
