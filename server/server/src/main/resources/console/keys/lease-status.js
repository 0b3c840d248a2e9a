/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file A lease's ID and its remaining time. */

import { call } from '../api.js';
import { formatDuration, formatId } from '../format.js';
import { html } from '../lib/lit-html.js';
import { View } from '../view.js';

const POLL_MILLIS = 1000;

class LeaseStatus extends View {
  /** @type {bigint} set before the element is connected */
  lease;

  #status;

  start() {
    this.poll(POLL_MILLIS, async (signal) => {
      this.#status = await call('/v3/lease/timetolive', { ID: `${this.lease}` }, signal);
    });
  }

  render() {
    return html`<code>${formatId(this.lease).padStart(16, '0')}</code> ${this.#timeToLive()}`;
  }

  #timeToLive() {
    if (this.error) {
      return html`<span class="badge warning" title=${this.error.message}>TTL unknown</span>`;
    }
    if (!this.#status) {
      return '';
    }
    const { TTL: remaining = '0', grantedTTL: granted } = this.#status;
    return remaining.startsWith('-')
      ? html`<span class="badge danger">Expired</span>`
      : html`<span class="badge accent">TTL ${formatDuration(remaining)} of ${formatDuration(granted)}</span>`;
  }
}

customElements.define('lease-status', LeaseStatus);
