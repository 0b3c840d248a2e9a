/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The state of the continuous backup, for the Cluster view. */

import { abbreviate, fromText } from '../bytes.js';
import { formatCount, formatDuration } from '../format.js';
import { html } from '../lib/lit-html.js';
import { warningNotice } from '../widgets.js';
import { untrusted } from './common.js';

const MAX_LAG_MILLIS = 60_000;
const MAX_ERROR_LENGTH = 500;

/** Renders a line for each archive that the members of Admin.DescribeCluster report. */
export function backupLines(members) {
  const reports = members.flatMap(({ name, status }) => (status?.backup ? [{ name, ...status.backup }] : []));
  if (reports.length > 0) {
    return [...Map.groupBy(reports, ({ url }) => url)].map(([url, group]) => archiveLine(untrusted(url), group));
  }
  return members.every(({ status }) => status)
    ? html`<p class="muted">Continuous backup is off. Enable it with <code>--backup-url</code>.</p>`
    : html`<p class="muted">No responding member is configured for continuous backup (<code>--backup-url</code>).</p>`;
}

function archiveLine(url, reports) {
  const largest = (field) => Math.max(...reports.map((report) => Number(report[field] ?? 0)));
  const [lag, revision] = [largest('lag_ms'), largest('revision')];
  const uploader = reports.find(({ uploading }) => uploading);
  const failed = uploader?.error ? uploader : reports.find(({ error }) => error);
  const failure = failed ? html` Member ${untrusted(failed.name ?? '')} reports:
    <bdi class="untrusted">${abbreviate(fromText(failed.error), MAX_ERROR_LENGTH)}</bdi>` : '';
  if (lag > MAX_LAG_MILLIS) {
    const age = formatDuration(Math.floor(lag / 1000));
    return warningNotice(html`<b>The backup to ${url} is ${age} behind.</b>${failure}`);
  }
  // The error of a former uploader no longer matters once another member succeeds.
  if (failed && (failed === uploader || !uploader || revision === 0)) {
    return warningNotice(html`<b>The backup to ${url} is failing.</b>${failure}`);
  }
  if (revision === 0) {
    return html`<p class="muted">No backup has been found in ${url} yet.</p>`;
  }
  const by = uploader ? html` Member ${untrusted(uploader.name ?? '')} uploads it.` : '';
  return html`<p class="dot ok"><span>The backup in ${url} is at revision ${formatCount(revision)}.${by}</span></p>`;
}
