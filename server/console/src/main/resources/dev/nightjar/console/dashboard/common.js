/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file What the Watchers, Cluster and Usage views have in common. */

import { Code, call } from '../api.js';
import { abbreviate, fromText } from '../bytes.js';
import { html } from '../lib/lit-html.js';
import { errorNotice } from '../widgets.js';

/** Calls a method that needs the root role. Resolves to null if the user lacks it. */
export async function callAsRoot(path, message, signal) {
  try {
    return await call(path, message, signal);
  } catch (error) {
    if (error.code === Code.PERMISSION_DENIED) {
      return null;
    }
    throw error;
  }
}

/** Waits for all tasks, so that a failure does not hide the results of the others, and then throws the first one. */
export async function settle(...tasks) {
  await Promise.allSettled(tasks);
  await Promise.all(tasks);
}

/** Reports a failed poll, unless the connection is lost, which the shell reports. */
export function pollNotice(error) {
  return errorNotice(error?.cause ? null : error); // only a failed fetch has a cause
}

/** Explains `Problem` messages that have the same remedy. The server encloses commands in backticks. */
export function explanation(problems) {
  const remedy = problems[0].remedy.split('`').map((text, index) => (index % 2 ? html`<code>${text}</code>` : text));
  return html`<b>${problems.map(({ summary }) => summary).join(' ')}</b> ${remedy}`;
}

/** A figure with its name and a line of detail, for a list of class `stats`. */
export function stat(label, value, detail, tone = '') {
  return html`
    <div class=${tone}><dt>${label}</dt><dd class="figure">${value}</dd><dd class="muted">${detail}</dd></div>`;
}

/** Displays a name that others have chosen, with its invisible characters escaped. */
export function untrusted(name) {
  return html`<bdi class="untrusted">${abbreviate(fromText(name), 80)}</bdi>`;
}
