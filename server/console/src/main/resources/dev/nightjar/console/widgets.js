/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Templates that all views share. */

import { Code } from './api.js';
import { escapeBytes, fromText } from './bytes.js';
import { formatTime } from './format.js';
import { html, svg } from './lib/lit-html.js';

/** Outlines on a grid of 16 by 16. */
const ICONS = {
  alert: svg`<path d="M8 2.2 14.3 13.3H1.7zM8 6.5v3M8 11.4v.1"/>`,
  chevron: svg`<path d="m6 4 4 4-4 4"/>`,
  cluster: svg`<circle cx="8" cy="3.5" r="2"/><circle cx="3.5" cy="12" r="2"/><circle cx="12.5" cy="12" r="2"/>
    <path d="M7 5.3 4.5 10.2M9 5.3l2.5 4.9M5.5 12h5"/>`,
  eye: svg`<path d="M1.5 8S4 3.5 8 3.5 14.5 8 14.5 8 12 12.5 8 12.5 1.5 8 1.5 8z"/><circle cx="8" cy="8" r="2"/>`,
  history: svg`<path d="M2.2 9.5A6 6 0 1 0 3.4 4.2L2 5.7M2 2.7v3h3M8 5v3.2l2 1.3"/>`,
  key: svg`<circle cx="5" cy="11" r="3"/><path d="m7.2 8.8 6.3-6.3M11 5l2 2"/>`,
  keyboard: svg`<rect x="1.5" y="3.5" width="13" height="9" rx="2"/><path d="M5 10h6M5 6.5h.1M8 6.5h.1M11 6.5h.1"/>`,
  lock: svg`<rect x="3" y="7" width="10" height="7" rx="1.5"/><path d="M5.5 7V4.5a2.5 2.5 0 0 1 5 0V7"/>`,
  pie: svg`<circle cx="8" cy="8" r="6"/><path d="M8 2v6l4.2 4.2"/>`,
  plus: svg`<path d="M8 3v10M3 8h10"/>`,
  pulse: svg`<path d="M1.5 8h3L6.5 3l3 10 2-5h3"/>`,
  search: svg`<circle cx="7" cy="7" r="4.5"/><path d="m10.5 10.5 3.5 3.5"/>`,
  theme: svg`<circle cx="8" cy="8" r="6"/><path d="M8 2a6 6 0 0 1 0 12z" fill="currentColor"/>`,
  timer: svg`<circle cx="8" cy="8" r="6"/><path d="M8 4.5V8l2.2 1.5"/>`,
};

const AUTHOR_PREFIXES = { CERTIFICATE: 'certificate ', LEASE: 'lease ' };

/** A decorative icon. */
export function icon(name) {
  return html`<svg class="icon icon-${name}" viewBox="0 0 16 16" aria-hidden="true">${ICONS[name]}</svg>`;
}

/** Fills an area that has nothing to show. */
export function emptyState(iconName, title, explanation) {
  return html`<div class="empty">${icon(iconName)}<h2>${title}</h2><p>${explanation}</p></div>`;
}

/** Fills an area whose content has not arrived yet. */
export function loadingState() {
  return html`<div class="empty loading" role="status"><p>Loading…</p></div>`;
}

/** Fills an area whose content failed to load. */
export function errorState(error) {
  return error.code === Code.PERMISSION_DENIED
    ? emptyState('lock', 'Permission denied', 'Your roles do not allow this.')
    : emptyState('alert', 'Failed to load', error.message);
}

/** Reports a failure next to content that remains visible; renders nothing without an error. */
export function errorNotice(error) {
  return error ? html`<p class="notice danger" role="alert">${icon('alert')}<span>${error.message}</span></p>` : '';
}

/** A warning next to the content that it is about. */
export function warningNotice(text) {
  return html`<p class="notice warning" role="alert">${icon('alert')}<span>${text}</span></p>`;
}

/** The state of a view's subscription. It is connected from its first response until it ends. */
export function streamStatus(isConnected, error) {
  if (error) {
    const text = error.code === Code.PERMISSION_DENIED ? 'Permission denied' : 'Reconnecting';
    return html`<span class="dot warning" title=${error.message}>${text}</span>`;
  }
  return isConnected ? html`<span class="dot ok">Live</span>` : html`<span class="dot">Connecting</span>`;
}

/**
 * A click listener for the container of buttons that confirm a write. It drops the second click of a double click,
 * which could confirm something that the first has only just revealed.
 */
export const ignoreDoubleClick = {
  capture: true,
  handleEvent(event) {
    if (event.detail > 1) {
      event.preventDefault();
      event.stopPropagation();
    }
  },
};

/** A row of buttons that selects one of several names. */
export function segmented(label, names, selected, onSelect) {
  return html`<div class="segmented" role="group" aria-label=${label}>
    ${names.map((name) => html`
      <button type="button" aria-pressed=${name === selected} @click=${() => onSelect(name)}>${name}</button>`)}
  </div>`;
}

/** The `time_ms` field of an event or a log entry. */
export function revisionTime(millis) {
  if (!millis) {
    return html`<span title="Written by etcd">No time recorded</span>`;
  }
  return html`<time title=${new Date(Number(millis)).toISOString()}>${formatTime(millis)}</time>`;
}

/** The `author` field of an event or a log entry, if it has one. The name is untrusted text. */
export function revisionAuthor(author) {
  if (!author) {
    return '';
  }
  if (author.kind === 'STANDBY') {
    const title = 'This change was copied from etcd, which records no times or authors. The time shows when it arrived.';
    return html`<span class="author" title=${title}><i>etcd (arrival time)</i></span>`;
  }
  const name = escapeBytes(fromText(author.name ?? ''));
  const title = `${author.kind.toLowerCase()} ${name}`;
  return html`<span class="author" title=${title}><i>${AUTHOR_PREFIXES[author.kind]}</i><bdi>${name}</bdi></span>`;
}
