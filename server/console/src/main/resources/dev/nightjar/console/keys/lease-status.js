/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file A lease's ID and its remaining time. */

import { formatDuration, formatId } from '../format.js';
import { html } from '../lib/lit-html.js';
import { href } from '../router.js';
import { timeToLive } from '../store.js';
import { View } from '../view.js';

const POLL_MILLIS = 1000;

class LeaseStatus extends View {
  /** @type {bigint} set before the element is connected */
  lease;

  #status;

  start() {
    this.poll(POLL_MILLIS, async (signal) => {
      this.#status = await timeToLive(this.lease, signal);
    });
  }

  render() {
    return html`${leaseLink(this.lease)} ${this.#timeToLive()}`;
  }

  #timeToLive() {
    if (this.error) {
      return html`<span class="badge warning" title=${this.error.message}>TTL unknown</span>`;
    }
    return this.#status ? ttlBadge(this.#status) : '';
  }
}

/** A lease's ID, as a link to its keys and locks. */
export function leaseLink(lease) {
  const id = formatId(lease);
  return html`<a href=${href('leases', { id })}><code>${lease < 0n ? id : id.padStart(16, '0')}</code></a>`;
}

/** Shows the result of {@link timeToLive}. */
export function ttlBadge({ ended, remaining, granted }) {
  return ended
    ? html`<span class="badge danger">Expired</span>`
    : html`<span class="badge accent">TTL ${formatDuration(remaining)} of ${formatDuration(granted)}</span>`;
}

customElements.define('lease-status', LeaseStatus);
