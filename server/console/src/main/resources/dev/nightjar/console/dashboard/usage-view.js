/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Usage view: the prefixes and keys that fill the store, and who uses the memory. It never polls. */

import { abbreviate, escapeBytes, fromBase64, fromText, toBase64, unescapeBytes } from '../bytes.js';
import { formatCount, formatSize, plural } from '../format.js';
import { html } from '../lib/lit-html.js';
import { currentRoute, href } from '../router.js';
import { View } from '../view.js';
import { emptyState, errorState, loadingState, segmented } from '../widgets.js';
import { callAsRoot, stat } from './common.js';

const MAX_ROWS = 50;
const MAX_KEY_BYTES_SHOWN = 120;
const DEPTHS = ['1', '2', '3', '4'];
const DEFAULT_DEPTH = '2';

/** The tables, by the name of their tab. */
const TABLES = {
  Prefixes: prefixTable,
  'Largest keys': (report) => keyTable(report, report.largest_keys, 'Sorted by size, including history.'),
  'Most rewritten keys': (report) =>
    keyTable(report, report.most_rewritten_keys, 'Sorted by the number of revisions since the last compaction.'),
  Memory: memoryTable,
};

class UsageView extends View {
  #prefix = '';
  #depth = DEFAULT_DEPTH;
  #table = 'Prefixes';

  /** Undefined during a scan, and null if the user is not root. */
  #report;
  #request = new AbortController();

  start() {
    addEventListener('hashchange', () => currentRoute().view === 'usage' && this.#scan(), { signal: this.signal });
    this.#scan();
  }

  /** Scans what the location names. Aborting the previous request stops its scan on the server. */
  async #scan() {
    const { parameters } = currentRoute();
    this.#prefix = parameters.get('prefix') ?? '';
    this.#depth = DEPTHS.includes(parameters.get('depth')) ? parameters.get('depth') : DEFAULT_DEPTH;
    this.#request.abort();
    this.#request = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#request.signal]);
    this.#report = undefined;
    this.error = undefined;
    this.update();
    try {
      const request = { prefix: toBase64(this.#prefix), depth: Number(this.#depth), limit: MAX_ROWS };
      this.#report = await callAsRoot('/nightjar/v1/admin/usage', request, signal);
    } catch (error) {
      if (signal.aborted) {
        return;
      }
      this.error = error;
    }
    this.update();
  }

  /** Scans the prefix that is in the input, which the user may have changed without submitting it. */
  #open(depth) {
    const prefix = unescapeBytes(this.querySelector('input').value);
    if (prefix === this.#prefix && depth === this.#depth) {
      this.#scan();
    } else {
      location.hash = link(prefix, depth);
    }
  }

  #submit(event) {
    event.preventDefault();
    this.#open(this.#depth);
  }

  #show(table) {
    this.#table = table;
    this.update();
  }

  render() {
    return html`
      <div class="page dashboard">
        <header class="toolbar">
          <h1>Usage</h1><span class="muted">What fills the store of this member</span>
        </header>
        <form class="toolbar" @submit=${this.#submit}>
          <input name="prefix" class="filter" aria-label="Prefix" aria-keyshortcuts="/" spellcheck="false"
                 autocomplete="off" placeholder="Prefix (optional)" .value=${escapeBytes(this.#prefix)}>
          <button>Scan</button>
          ${this.#prefix ? html`<a href=${link(parent(this.#prefix), this.#depth)}>Up one level</a>` : ''}
          <span class="spacer"></span>
          <span class="muted">Depth</span>
          ${segmented('Depth', DEPTHS, this.#depth, (depth) => this.#open(depth))}
        </form>
        ${this.#report ? this.#result(this.#report) : html`<div class="card">${this.#placeholder()}</div>`}
      </div>`;
  }

  #placeholder() {
    if (this.#report === null) {
      return emptyState('lock', 'Usage needs the root role', 'It shows the keys of all users.');
    }
    return this.error ? errorState(this.error) : loadingState();
  }

  #result(report) {
    const { keys, live_bytes, history_bytes, revisions = 0 } = report.total;
    const quota = Number(report.db_size_quota) > 0 ? `, quota ${formatSize(report.db_size_quota)}` : '';
    return html`
      <dl class="stats">
        ${stat('Keys', formatCount(keys), `with ${plural(revisions, 'revision')}`)}
        ${stat('Live', formatSize(live_bytes), 'current versions')}
        ${stat('History', formatSize(history_bytes), 'compaction can free it')}
        ${stat('Whole store', formatSize(report.db_size), `${formatSize(report.db_size_in_use)} in use${quota}`)}
      </dl>
      <div class="toolbar">
        ${segmented('Table', Object.keys(TABLES), this.#table, (table) => this.#show(table))}
        <span class="spacer"></span>
        <span class="muted">Scanned at revision ${formatCount(report.revision)}</span>
      </div>
      <div class="card" role="region" aria-label=${this.#table} tabindex="0">
        ${TABLES[this.#table](report, this.#depth)}
      </div>`;
  }
}

function link(prefix, depth) {
  return href('usage', { prefix, depth: depth === DEFAULT_DEPTH ? '' : depth });
}

function parent(prefix) {
  return prefix.slice(0, prefix.slice(0, -1).lastIndexOf('/') + 1).replace(/^\/$/, '');
}

function size({ live_bytes = 0, history_bytes = 0 }) {
  return Number(live_bytes) + Number(history_bytes);
}

function prefixTable({ total, prefixes = [], other, omitted_prefixes: omitted }, depth) {
  const rows = prefixes.map(({ prefix, depth: level, usage }) => {
    const bytes = fromBase64(prefix);
    const indent = Array.from({ length: level - 1 }, () => html`<span class="indent"></span>`);
    const label = abbreviate(bytes, MAX_KEY_BYTES_SHOWN);
    return { usage, name: html`${indent}<a class="bytes" href=${link(bytes, depth)}>${label}</a>` };
  });
  if (other.revisions) {
    rows.push({ usage: other, name: html`<span class="muted">Keys outside these prefixes</span>` });
  }
  const note = omitted ? `Smaller prefixes that are counted but not listed: ${formatCount(omitted)}.` : '';
  return table('Prefix', rows, total, `Sorted by size. Each prefix includes the longer prefixes below it. ${note}`);
}

function keyTable({ total }, keys = [], caption) {
  const badge = (text) => html` <span class="badge">${text}</span>`;
  const rows = keys.map(({ key, truncated, usage }) => {
    const bytes = fromBase64(key);
    const label = abbreviate(bytes, MAX_KEY_BYTES_SHOWN);
    const name = truncated
      ? html`<span class="bytes">${label}</span>${badge('truncated')}`
      : html`<a class="bytes" href=${href('keys', { key: bytes })}>${label}</a>`;
    return { usage, name: html`${name}${usage.keys ? '' : badge('deleted')}` };
  });
  return table('Key', rows, total, `${caption} At most ${MAX_ROWS} keys are listed.`);
}

function memoryTable({ memory }) {
  return html`
    <table>
      <caption>
        Memory used by clients, leases and the key index.
        Heap: ${formatSize(memory.heap_bytes)} of ${formatSize(memory.heap_limit_bytes)}.
        Off-heap: ${formatSize(memory.off_heap_bytes)} of ${formatSize(memory.off_heap_limit_bytes)}.
        Leases: ${formatSize(memory.lease_bytes)}. Key index: ${formatSize(memory.index_bytes)}.
      </caption>
      <thead>
        <tr>
          <th>Client</th><th class="number">Connections</th><th class="number">Streams</th>
          <th class="number">Requests</th><th class="number">Responses</th>
        </tr>
      </thead>
      <tbody>
        ${(memory.largest_clients ?? []).map((client) => html`
          <tr>
            <td class="name bytes">${clientName(client)}</td>
            <td class="number" data-label="Connections">
              ${formatCount(client.connections)} (${formatSize(client.connection_bytes)})
            </td>
            <td class="number" data-label="Streams">${formatSize(client.stream_bytes)}</td>
            <td class="number" data-label="Requests">${formatSize(client.request_bytes)}</td>
            <td class="number" data-label="Responses">${formatSize(client.response_bytes)}</td>
          </tr>`)}
      </tbody>
    </table>`;
}

function clientName({ host = 'Not authenticated', user }) {
  return user ? `${escapeBytes(fromText(user))}@${host}` : host;
}

function table(title, rows, total, caption) {
  if (rows.length === 0) {
    const reason = total.revisions ? 'No key has history.' : 'There are no keys under this prefix.';
    return emptyState('search', 'Nothing to list', reason);
  }
  return html`
    <table>
      <caption>${caption}</caption>
      <thead>
        <tr>
          <th>${title}</th><th>Share</th><th class="number">Keys</th>
          <th class="number">Live</th><th class="number">History</th><th class="number">Revisions</th>
        </tr>
      </thead>
      <tbody>
        ${rows.map(({ name, usage }) => html`
          <tr>
            <td class="name">${name}</td>
            <td class="size" data-label="Share">
              ${(100 * size(usage) / size(total)).toFixed(1)}%
              <progress aria-hidden="true" max=${size(total)} value=${size(usage)}></progress>
            </td>
            <td class="number" data-label="Keys">${formatCount(usage.keys)}</td>
            <td class="number" data-label="Live">${formatSize(usage.live_bytes)}</td>
            <td class="number" data-label="History">${formatSize(usage.history_bytes)}</td>
            <td class="number" data-label="Revisions">${formatCount(usage.revisions)}</td>
          </tr>`)}
      </tbody>
    </table>`;
}

customElements.define('usage-view', UsageView);
