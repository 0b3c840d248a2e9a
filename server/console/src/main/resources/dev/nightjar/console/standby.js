/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The line above all views of a cluster that is or was a standby. */

import { abbreviate, fromText } from './bytes.js';
import { callAsRoot, untrusted } from './dashboard/common.js';
import { formatCount, formatDuration, plural } from './format.js';
import { html } from './lib/lit-html.js';
import { View } from './view.js';
import { icon } from './widgets.js';

const POLL_MILLIS = 2000;
const MAX_DETAIL_LENGTH = 500;

class StandbyLine extends View {
  #status;

  start() {
    const unneeded = new AbortController();
    this.poll(POLL_MILLIS, async (signal) => {
      this.#status = (await callAsRoot('/nightjar/v1/admin/standby/describe', {}, signal))?.standby;
      // A cluster with data never becomes a standby, and each denied call would be audited.
      if (!this.#status) {
        unneeded.abort();
      }
    }, AbortSignal.any([this.signal, unneeded.signal]));
  }

  render() {
    return this.error ? '' : statusLine(this.#status);
  }
}

/** Renders a `StandbyStatus`. The error and the conflict contain text and keys from the source. */
function statusLine(status) {
  if (!status || (status.state === 'DETACHED' && !status.conflict)) {
    return '';
  }
  const isBroken = status.state === 'HALTED' || status.conflict || isSuperseded(status);
  const tone = isBroken ? 'danger' : status.error || (status.fenced && status.waiting_for) ? 'warning' : 'accent';
  const detail = (label, text) =>
    text ? html` ${label}: <bdi class="untrusted">${abbreviate(fromText(text), MAX_DETAIL_LENGTH)}</bdi>` : '';
  return html`
    <p class="banner ${tone}" role=${isBroken ? 'alert' : 'note'}>
      ${icon(tone === 'accent' ? 'cluster' : 'alert')}
      <span>${summary(status)}${detail('Conflict', status.conflict)}${detail('Error', status.error)}</span>
    </p>`;
}

function isSuperseded({ state, fenced_by_other: fencedByOther }) {
  return state === 'FOLLOWING' && fencedByOther;
}

function summary(status) {
  const source = untrusted(status.source ?? '');
  if (status.state !== 'PROMOTED' && status.state !== 'DETACHED') {
    const other = isSuperseded(status) ? ' The source has a CORRUPT alarm, so another standby may have taken over.' : '';
    return html`Read-only standby of ${source}. ${progress(status)}${other}`;
  }
  const { waiting_for: addresses, held_leases: leases = 0 } = status;
  const waiting = status.fenced && addresses
    ? html` Waiting for ${untrusted(addresses.join(', '))} to stop. Until then, ${plural(leases, 'lease')} cannot expire.`
    : '';
  return html`This cluster took over from ${source} after revision ${formatCount(status.promoted_revision)}.${waiting}`;
}

function progress({ state, error, lag_ms: lag = 0 }) {
  const behind = lag < 1000 ? `${lag} ms` : formatDuration(Math.floor(lag / 1000));
  switch (state) {
    case 'BOOTSTRAPPING':
      return 'It has no data yet.';
    case 'HALTED':
      return 'It has permanently stopped following its source.';
    case 'PROMOTING':
      return 'It is being promoted.';
    default:
      return error
        ? `It is not following its source, and is up to ${behind} behind.`
        : `It is following its source, and is ${behind} behind.`;
  }
}

customElements.define('standby-line', StandbyLine);
