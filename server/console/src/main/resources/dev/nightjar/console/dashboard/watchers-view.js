/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Watchers view: totals and charts from the metrics, and for root the list of watchers. */

import { abbreviate, escapeBytes, fromBase64, fromText, prefixEnd } from '../bytes.js';
import { formatCount, formatSize, plural } from '../format.js';
import { repeat } from '../lib/directives/repeat.js';
import { html } from '../lib/lit-html.js';
import { View } from '../view.js';
import { emptyState, errorState, loadingState, segmented } from '../widgets.js';
import { chart } from './chart.js';
import { callAsRoot, pollNotice, settle, stat, untrusted } from './common.js';
import { POLL_MILLIS } from './history.js';
import { metrics, sampleMetrics } from './metrics.js';

const MAX_ROWS = 200;

/** The server's largest limit. It applies while a filter is set, because the server does not filter. */
const MAX_SEARCHED = 10_000;
const MAX_RANGES_SHOWN = 3;
const MAX_KEY_BYTES_SHOWN = 80;

const ALL_STATES = 'All';
const STATES = {
  SYNCED: { label: 'Synced', tone: 'ok' },
  UNSYNCED: { label: 'Unsynced', tone: 'warning' },
  VICTIM: { label: 'Victim', tone: 'danger' },
};

const STATE_CHART = {
  title: 'Watchers by state',
  unit: 'count',
  integers: true,
  series: [
    { field: 'synced', ...STATES.SYNCED },
    { field: 'unsynced', ...STATES.UNSYNCED },
    { field: 'victims', ...STATES.VICTIM },
  ],
};

const LAG_CHART = {
  title: 'Lag of slow watchers',
  unit: 'revisions',
  integers: true,
  series: [
    { field: 'medianLag', label: 'Median', tone: 'accent' },
    { field: 'maxLag', label: 'Largest', tone: 'warning' },
  ],
};

class WatchersView extends View {
  /** Undefined until the first response, and null if the user is not root. */
  #listing;
  #filter = '';
  #state = ALL_STATES;
  #paused = false;
  #polling;

  start() {
    this.#pollNow();
  }

  #pollNow() {
    this.#polling?.abort();
    this.#polling = new AbortController();
    const ended = AbortSignal.any([this.signal, this.#polling.signal]);
    this.poll(POLL_MILLIS, (signal) => settle(sampleMetrics(this.signal), this.#list(signal)), ended);
  }

  get #isFiltered() {
    return this.#filter !== '' || this.#state !== ALL_STATES;
  }

  async #list(signal) {
    if (this.#paused) {
      return;
    }
    const limit = this.#isFiltered ? MAX_SEARCHED : MAX_ROWS;
    const response = await callAsRoot('/nightjar/v1/admin/watchers', { limit }, signal);
    if (!this.#paused) {
      this.#listing = response && { total: Number(response.totals.watchers ?? 0), rows: toRows(response) };
    }
  }

  #setFilter(filter, state) {
    const wasFiltered = this.#isFiltered;
    this.#filter = filter;
    this.#state = state;
    if (!wasFiltered) { // the listing has only the first rows
      this.#pollNow();
    }
    this.update();
  }

  #togglePause() {
    this.#paused = !this.#paused;
    if (!this.#paused) {
      this.#pollNow();
    }
    this.update();
  }

  render() {
    return html`
      <div class="page dashboard">
        <header class="toolbar">
          <h1>Watchers</h1><span class="muted">Watches and subscriptions on this member</span>
        </header>
        ${pollNotice(this.error)}
        ${totals(metrics.current)}
        <div class="charts">${chart(STATE_CHART, metrics)}${chart(LAG_CHART, metrics)}</div>
        ${this.#listing ? this.#toolbar() : ''}
        <div class="card" role="region" aria-label="List of watchers" tabindex="0">${this.#content()}</div>
      </div>`;
  }

  #toolbar() {
    const states = [ALL_STATES, ...Object.values(STATES).map(({ label }) => label)];
    return html`
      <div class="toolbar">
        <input type="search" class="filter" aria-label="Filter" aria-keyshortcuts="/" spellcheck="false"
               placeholder="Filter by key, user or address"
               @input=${({ target }) => this.#setFilter(target.value.trim().toLowerCase(), this.#state)}>
        ${segmented('State', states, this.#state, (state) => this.#setFilter(this.#filter, state))}
        <span class="spacer"></span>
        <button aria-keyshortcuts="p" @click=${this.#togglePause}>${this.#paused ? 'Resume' : 'Pause'}</button>
      </div>`;
  }

  #content() {
    if (this.#listing === undefined) {
      return this.error ? errorState(this.error) : loadingState();
    }
    if (this.#listing === null) {
      const reason = 'It shows the keys and addresses of other users.';
      return emptyState('lock', 'The list of watchers needs the root role', reason);
    }
    const { total, rows } = this.#listing;
    if (total === 0) {
      return emptyState('eye', 'No watchers', 'Watches and subscriptions appear here while they are open.');
    }
    const matches = rows.filter(({ state, text }) =>
      [ALL_STATES, state.label].includes(this.#state) && text.includes(this.#filter));
    const shown = matches.slice(0, MAX_ROWS);
    const scope = this.#isFiltered && rows.length < total
      ? `The filter searches only the ${formatCount(rows.length)} watchers with the largest lag.`
      : '';
    if (shown.length === 0) {
      return emptyState('search', 'No matching watchers', scope || 'Change the filter or the state.');
    }
    return html`
      <table class=${this.error ? 'stale' : ''}>
        <caption>
          ${this.#paused ? html`<span class="badge warning">Paused</span>` : ''}
          ${formatCount(shown.length)} of ${plural(total, 'watcher')}, largest lag first. ${scope}
        </caption>
        <thead>
          <tr>
            <th>Keys</th><th>State</th><th class="number">Lag</th><th>Client</th><th>Stream</th>
            <th class="number">Unread</th>
          </tr>
        </thead>
        <tbody>${repeat(shown, ({ id }) => id, tableRow)}</tbody>
      </table>`;
  }
}

/** Joins the watchers with their streams. Synced ones are ordered by ID, so that they do not move with each poll. */
function toRows({ streams = [], watchers = [] }) {
  const streamsById = new Map(streams.map((stream) => [stream.id, stream]));
  const rank = ({ watcher }) => (watcher.state === 'SYNCED' ? -1 : Number(watcher.lag ?? 0));
  return watchers
    .map((watcher) => toRow(watcher, streamsById.get(watcher.stream_id)))
    .sort((a, b) => rank(b) - rank(a) || a.stream.id - b.stream.id || a.watchId - b.watchId);
}

function toRow(watcher, stream) {
  const watchId = watcher.watch_id ?? '0';
  const ranges = watcher.ranges.map((range) =>
    ({ key: fromBase64(range.pattern || range.key), end: fromBase64(range.range_end), isPattern: Boolean(range.pattern) }));
  const searchable = [...ranges.map(({ key }) => key), fromText(stream.user ?? ''), stream.client ?? ''];
  const text = searchable.map((bytes) => escapeBytes(bytes)).join('\n').toLowerCase();
  return { id: `${stream.id}/${watchId}`, watchId, watcher, stream, ranges, state: STATES[watcher.state], text };
}

function totals({ streams, watchers, unsynced, victims, maxLag, queuedBytes }) {
  const show = (value, format = formatCount) => (value === undefined ? '–' : format(value));
  return html`
    <dl class="stats">
      ${stat('Watchers', show(watchers), streams === undefined ? '' : `on ${plural(streams, 'stream')}`)}
      ${stat('Unsynced', show(unsynced), 'catching up from history', unsynced > 0 ? 'warning' : '')}
      ${stat('Victims', show(victims), 'blocked by a slow client', victims > 0 ? 'danger' : '')}
      ${stat('Largest lag', show(maxLag), 'revisions')}
      ${stat('Unread', show(queuedBytes, formatSize), 'events queued for clients')}
    </dl>`;
}

function tableRow({ watchId, watcher, stream, ranges, state }) {
  const hidden = ranges.length - MAX_RANGES_SHOWN;
  const { truncated, options = [] } = watcher;
  const notes = [hidden > 0 && plural(hidden, 'more range'), truncated && 'key truncated', ...options];
  return html`
    <tr>
      <td class="ranges">
        ${ranges.slice(0, MAX_RANGES_SHOWN).map((range) => html`<div>${keyRange(range)}</div>`)}
        <small>${notes.filter(Boolean).join(' · ')}</small>
      </td>
      <td data-label="State"><span class="badge ${state.tone}">${state.label}</span></td>
      <td class="number" data-label="Lag" title="Next revision: ${formatCount(watcher.next_revision)}">
        ${formatCount(watcher.lag)}
      </td>
      <td class="text" data-label="Client">
        ${stream.user ? untrusted(stream.user) : ''}<small>${stream.client ?? 'Lock or election'}</small>
      </td>
      <td data-label="Stream">
        ${stream.subscription ? 'Subscription' : `Watch ${watchId}`}<small>Stream ${stream.id}</small>
      </td>
      <td class="number" data-label="Unread">${formatSize(stream.queued_bytes)}</td>
    </tr>`;
}

function keyRange({ key, end, isPattern }) {
  const bytes = (value) => html`<span class="bytes">${abbreviate(value, MAX_KEY_BYTES_SHOWN)}</span>`;
  const word = (text) => html`<span class="badge">${text}</span>`;
  if (end === '') {
    return isPattern ? html`${bytes(key)} ${word('pattern')}` : bytes(key);
  }
  if (end === '\0') {
    return key === '\0' ? word('all keys') : html`${word('from')} ${bytes(key)}`;
  }
  return end === prefixEnd(key)
    ? html`${bytes(key)} ${word('prefix')}`
    : html`${bytes(key)} ${word('to')} ${bytes(end)}`;
}

customElements.define('watchers-view', WatchersView);
