/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Leases view: locks with their holders and waiters, and leases with their keys. */

import { abbreviate, escapeBytes, unescapeBytes } from '../bytes.js';
import { pollNotice } from '../dashboard/common.js';
import { formatCount, plural } from '../format.js';
import { leaseLink, ttlBadge } from '../keys/lease-status.js';
import { keyed } from '../lib/directives/keyed.js';
import { html, nothing } from '../lib/lit-html.js';
import { currentRoute, href, keyHref } from '../router.js';
import { timeToLive } from '../store.js';
import { View } from '../view.js';
import { emptyState, errorState, loadingState, revisionAuthor, revisionTime, warningNotice } from '../widgets.js';
import { describeContender, findLease, listLeases, lockPrefix, lockQueue } from './leases.js';

const POLL_MILLIS = 2000;

/** The delay after a read is at least this multiple of its duration, so that a large store is read less often. */
const DELAY_FACTOR = 10;

/** A read also takes long while it waits for a login or a quorum. */
const MAX_DELAY_MILLIS = 30_000;

/** Each visible row takes one request per poll. */
const PAGE_ROWS = { locks: 10, leases: 25 };

const MAX_KEYS_PER_ROW = 3;
const MAX_KEYS_OF_ONE_LEASE = 1000;

class LeasesView extends View {
  #prefix;

  /** @type {bigint | undefined} the only lease to show */
  #id;

  /** @type {import('./leases.js').Listing | undefined} */
  #listing;
  #pages;

  /** The details of the visible rows, by lock prefix and by lease ID. */
  #queues;
  #times;

  /** The earliest times of the next reads. */
  #due;
  #polling;

  start() {
    addEventListener('hashchange', () => this.#showRoute(), { signal: this.signal });
    this.#showRoute();
  }

  #showRoute() {
    const { view, parameters } = currentRoute();
    if (view === 'leases') {
      this.#prefix = parameters.get('prefix') ?? '';
      this.#id = parseId(parameters.get('id') ?? '');
      this.#listing = undefined;
      this.#pages = { locks: 0, leases: 0 };
      this.#queues = new Map();
      this.#times = new Map();
      this.#restart({ listing: 0, queues: 0 });
    }
  }

  #restart(due) {
    this.#due = due;
    this.error = undefined;
    this.#polling?.abort();
    this.#polling = new AbortController();
    this.poll(POLL_MILLIS, (signal) => this.#refresh(signal), AbortSignal.any([this.signal, this.#polling.signal]));
    this.update();
  }

  /** Sends one request at a time, which leaves the browser's other connections to the shell. */
  async #refresh(signal) {
    await this.#ifDue('listing', async () => {
      const listing = await (this.#id === undefined ? listLeases(this.#prefix, signal) : findLease(this.#id, signal));
      signal.throwIfAborted();
      this.#listing = listing;
    });
    const failure = await this.#readTimes(signal).catch((error) => error);
    await this.#readLocks(failure, signal);
  }

  async #readTimes(signal) {
    try {
      this.#times = await readEach(this.#page('leases').rows.map(({ id }) => id), timeToLive, signal);
    } catch (error) {
      this.#times = new Map();
      throw error;
    }
    this.update();
  }

  /**
   * Shows a queue only together with the names of its holder and waiters. The names need a quorum, so after a failure the
   * remaining queues are shown without them, and the failure is thrown.
   */
  async #readLocks(earlierFailure, signal) {
    const prefixes = this.#page('locks').rows;
    this.#queues = new Map([...this.#queues].filter(([prefix]) => prefixes.includes(prefix)));
    if (this.#queues.size < prefixes.length) {
      this.#due.queues = 0;
    }
    let queues = [];
    await this.#ifDue('queues', async () => {
      queues = await readEach(prefixes, lockQueue, signal);
    });
    let failure = earlierFailure;
    for (const [prefix, queue] of queues) {
      // The description of a contender does not change.
      const known = this.#queues.get(prefix)?.contenders;
      const contenders = new Map();
      for (const [index, entry] of queue?.entries.entries() ?? []) {
        const id = contenderId(entry, index);
        const describe = () => describeContender(prefix, entry, index === 0, queue.revision, signal);
        try {
          contenders.set(id, known?.get(id) ?? (failure ? undefined : await describe()));
        } catch (error) {
          failure = error;
        }
      }
      signal.throwIfAborted();
      this.#queues.set(prefix, queue && { ...queue, contenders });
      this.update();
    }
    if (failure) {
      throw failure;
    }
  }

  async #ifDue(name, read) {
    const start = performance.now();
    if (start >= this.#due[name]) {
      await read();
      this.#due[name] = start + Math.min(DELAY_FACTOR * (performance.now() - start), MAX_DELAY_MILLIS);
      this.update();
    }
  }

  #page(table) {
    const all = this.#listing[table];
    const last = Math.max(Math.ceil(all.length / PAGE_ROWS[table]) - 1, 0);
    const index = Math.min(this.#pages[table], last);
    const offset = index * PAGE_ROWS[table];
    return { index, last, offset, total: all.length, rows: all.slice(offset, offset + PAGE_ROWS[table]) };
  }

  #turnPage(table, index) {
    this.#pages[table] = index;
    this.#restart(this.#due);
  }

  #onSubmit(event) {
    event.preventDefault();
    const target = href('leases', { prefix: unescapeBytes(new FormData(event.target).get('prefix')) });
    if (location.hash === target) {
      this.#showRoute();
    }
    location.hash = target;
  }

  render() {
    return html`
      <div class="page dashboard">
        <header class="toolbar">
          <h1>${this.#id === undefined ? 'Leases' : html`Lease ${leaseLink(this.#id)}`}</h1>
          ${this.#id === undefined
            ? html`<span class="muted">Leases with their keys, locks and elections</span>`
            : html`<a href=${href('leases')}>All leases</a>`}
          ${this.#listing?.isPartial ? html`<span class="badge">Limited by your roles</span>` : ''}
        </header>
        <form class="toolbar" ?hidden=${this.#id !== undefined} @submit=${this.#onSubmit}>
          ${keyed(this.#prefix, html`
            <input name="prefix" class="filter mono" value=${escapeBytes(this.#prefix)} aria-label="Prefix"
                   placeholder="Prefix (optional)" aria-keyshortcuts="/" spellcheck="false"
                   autocomplete="off">`)}
          <button>Show</button>
        </form>
        ${this.#listing ? this.#content(this.#listing) : (this.error ? errorState(this.error) : loadingState())}
      </div>`;
  }

  #content({ leases, locks, isTruncated }) {
    const none = `None of the keys that you may read ${this.#prefix ? 'under this prefix ' : ''}has a lease.`;
    return html`
      ${this.error?.isNoLeader
        ? warningNotice('With no leader, the times to live and the names of holders are unknown.')
        : pollNotice(this.error)}
      ${isTruncated
        ? warningNotice('There are too many keys to scan, so some keys and locks may be missing. Enter a longer prefix.')
        : ''}
      ${locks.length > 0 ? this.#table('locks', 'lock', ['Lock or election', 'Holder', 'Waiters'], this.#lockRow) : ''}
      ${leases.length > 0
        ? this.#table('leases', 'lease', ['Lease', 'Time to live', 'Keys'], this.#leaseRow)
        : html`<div class="card">${emptyState('timer', 'No leases found', isTruncated ? '' : none)}</div>`}`;
  }

  #table(name, noun, headings, row) {
    const { index, last, offset, total, rows } = this.#page(name);
    const button = (label, target) => html`
      <button class="quiet" ?disabled=${target < 0 || target > last} @click=${() => this.#turnPage(name, target)}>
        ${label}
      </button>`;
    return html`
      <div class="card" role="region" aria-label="List of ${name}" tabindex="0">
        <table class=${this.error ? 'stale' : ''}>
          <caption>
            <div class="toolbar">
              ${last > 0 ? `${formatCount(offset + 1)}–${formatCount(offset + rows.length)} of` : ''}
              ${plural(total, noun)}
              <span class="spacer"></span>
              ${last > 0 ? [button('Previous', index - 1), button('Next', index + 1)] : ''}
            </div>
          </caption>
          <thead><tr>${headings.map((heading) => html`<th>${heading}</th>`)}</tr></thead>
          <tbody>${rows.map(row, this)}</tbody>
        </table>
      </div>`;
  }

  #lockRow(prefix) {
    const queue = this.#queues.get(prefix);
    const name = html`<td class="keys"><span class="bytes">${abbreviate(prefix.slice(0, -1)) || '∅'}</span></td>`;
    if (!queue?.entries.length) {
      const reason = queue === null ? 'Your roles do not allow reading all keys of this lock.' : 'Released';
      return html`<tr>${name}<td colspan="2" class="muted">${queue === undefined ? 'Loading…' : reason}</td></tr>`;
    }
    const [holder, ...waiters] = queue.entries
      .map((entry, index) => contender(prefix, entry, queue.contenders.get(contenderId(entry, index))));
    return html`
      <tr>
        ${name}
        <td data-label="Holder">${holder}</td>
        <td data-label="Waiters">
          ${waiters.length > 0
            ? html`<ol>${waiters.map((waiter) => html`<li>${waiter}</li>`)}</ol>`
            : html`<span class="muted">None</span>`}
          ${more(queue.count - queue.entries.length, 'more waiter')}
        </td>
      </tr>`;
  }

  #leaseRow({ id, keys }) {
    const { isPartial, isTruncated } = this.#listing;
    const shown = keys.slice(0, this.#id === undefined ? MAX_KEYS_PER_ROW : MAX_KEYS_OF_ONE_LEASE);
    const unknown = this.error ? html`<span class="badge warning">TTL unknown</span>` : '';
    return html`
      <tr>
        <td>${leaseLink(id)}</td>
        <td data-label="Time to live">${this.#times.has(id) ? ttlBadge(this.#times.get(id)) : unknown}</td>
        <td class="keys" data-label="Keys">
          ${shown.map((key) => html`<div>${keyLink(key, abbreviate(key))}</div>`)}
          ${keys.length > 0 ? '' : html`<span class="muted">${isPartial || isTruncated ? 'None found' : 'None'}</span>`}
          ${more(keys.length - shown.length, 'more key')}
        </td>
      </tr>`;
  }
}

async function readEach(ids, read, signal) {
  const results = new Map();
  for (const id of ids) {
    results.set(id, await read(id, signal));
  }
  signal.throwIfAborted();
  return results;
}

function contenderId({ key, modRevision }, index) {
  return `${modRevision} ${index === 0} ${key}`;
}

/** A key that does not belong to the lock also takes a place in its queue, such as that of a lock nested in it. */
function contender(prefix, { key, lease, createRevision }, { author, joined, acquired, value } = {}) {
  const revision = `joined at rev ${createRevision}`;
  const time = acquired ? html`acquired ${revisionTime(acquired)}` : joined && html`joined ${revisionTime(joined)}`;
  return html`
    ${value ? html`<div class="bytes">${value}</div>` : ''}
    <div>${revisionAuthor(author)} <span class="muted">${time}</span></div>
    ${lockPrefix(key, lease) === prefix
      ? html`${leaseLink(lease)} ${keyLink(key, `rev ${createRevision}`, 'muted')}`
      : html`${keyLink(key, abbreviate(key, 40))} <span class="badge warning" title=${revision}>Other key</span>`}`;
}

function keyLink(key, label, style = 'bytes') {
  return html`<a class=${style} href=${keyHref(key) ?? nothing}>${label}</a>`;
}

function more(count, noun) {
  return count > 0 ? html`<small>and ${plural(count, noun)}</small>` : '';
}

function parseId(text) {
  const [, sign, digits] = /^(-?)([\da-f]{1,16})$/i.exec(text) ?? [];
  return digits && BigInt.asIntN(64, BigInt(`0x${digits}`) * (sign ? -1n : 1n));
}

customElements.define('leases-view', LeasesView);
