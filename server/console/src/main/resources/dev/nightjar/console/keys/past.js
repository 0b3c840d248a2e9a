/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The choice of a time at which the Keys view shows the keys. It is the parameter `at` of the location. */

import { call } from '../api.js';
import { formatTime } from '../format.js';
import { keyed } from '../lib/directives/keyed.js';
import { html } from '../lib/lit-html.js';
import { currentRoute, href } from '../router.js';
import { icon } from '../widgets.js';

/**
 * Finds the revision that was current at a time. This needs a quorum.
 *
 * @param {string} at a time in RFC 3339
 * @returns {Promise<{revision?: bigint, oldest?: bigint, problem?: string}>} the revision and the oldest available one,
 *     or why there is none
 */
export async function findRevision(at, signal) {
  const millis = Date.parse(at);
  if (Number.isNaN(millis)) {
    return { problem: 'The time in the address is not valid.' };
  }
  const found = await call('/nightjar/v1/history/revision', { time_ms: millis }, signal);
  if (found.revision) {
    return { revision: BigInt(found.revision), oldest: BigInt(found.oldest_revision) };
  }
  if (!found.oldest_revision) {
    return { problem: 'No revision has a recorded time yet. Revisions that were written by etcd have no time.' };
  }
  const reason = found.compacted
    ? 'The history of that time has been compacted.'
    : 'No revision is known to be that old. Revisions that were written by etcd have no time.';
  // Rounded up, so that it can be entered.
  const oldest = formatTime(Math.ceil(Number(found.oldest_time_ms ?? 0) / 1000) * 1000);
  return { problem: `${reason} The oldest available time is ${oldest}.` };
}

/** The form that selects a time. Without one, it returns to the current keys. */
export function timeForm(at) {
  const value = Date.parse(at) ? formatTime(Date.parse(at)) : '';
  return html`
    <form class="toolbar as-of" @submit=${onSubmit}>
      <label for="as-of" class="muted">As of</label>
      ${keyed(at, html`<input id="as-of" type="datetime-local" step="1" max="9999-12-31T23:59" value=${value}>`)}
      <button>Show</button>
    </form>`;
}

function onSubmit(event) {
  event.preventDefault();
  const { value } = event.target.querySelector('input');
  const at = value && new Date(value).toISOString();
  location.hash = href('keys', { key: currentRoute().parameters.get('key'), at });
}

/** Says that the view is not live, and links to the current state of the selected key. */
export function pastNotice(at, revision, key) {
  const text = revision ? `Showing the keys as of ${formatTime(Date.parse(at))}, at revision ${revision}.` : '';
  return html`
    <p class="notice accent past" role="status">
      ${icon('timer')}<span>${text} <a href=${href('keys', { key })}>Back to now</a></span>
    </p>`;
}
