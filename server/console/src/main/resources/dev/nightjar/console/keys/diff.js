/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file A line-by-line comparison of two values. */

import { escapeBytes, toText } from '../bytes.js';
import { plural } from '../format.js';
import { describeEncryption, kubernetesRows, loadSchemaFor } from '../kubernetes/objects.js';
import { rowsToText } from '../kubernetes/yaml.js';
import { html } from '../lib/lit-html.js';
import { icon } from '../widgets.js';
import { editScript } from './edit-script.js';
import { formatHex, formatJson, formatText } from './value-format.js';

const CONTEXT_LINES = 3;

/** Bounds the time of the comparison, which is quadratic in the number of changed lines. */
const MAX_CHANGED_LINES = 1000;

/** Longer lines are split, so that one change does not make a large value differ as a whole. */
const LINE = /[^\n]{1,2000}\n?|\n/gu;
const MAX_SHOWN_CHARACTERS = 200_000;

/** Resolves to a template with the changes from one byte string to another. */
export async function renderDiff(before, after) {
  if (before === after) {
    return html`<p class="value muted">The values are identical.</p>`;
  }
  await loadSchemaFor([before, after]);
  const [oldLines, newLines] = comparableTexts(before, after).map((text) => text.match(LINE) ?? []);
  const parts = editScript(oldLines, newLines, MAX_CHANGED_LINES);
  const rows = [];
  let budget = MAX_SHOWN_CHARACTERS;
  for (const [index, { kind, lines }] of parts.entries()) {
    if (kind !== 'kept') {
      const text = lines.join('');
      // Takes at most half of what remains, so that a removal leaves space for the addition after it.
      const shown = text.slice(0, budget / 2);
      budget -= shown.length;
      rows.push(
        kind === 'added' ? html`<ins>${shown}</ins>` : html`<del>${shown}</del>`,
        shown === text ? '' : omission('The rest of this change is not shown'));
    } else {
      rows.push(context(lines, index === 0, index === parts.length - 1));
    }
  }
  return html`${encryptionNotice(after) || encryptionNotice(before)}<div class="value bytes diff">${rows}</div>`;
}

/** Explains why a value is unreadable; renders nothing unless it is encrypted. */
export function encryptionNotice(value) {
  const description = describeEncryption(value);
  return description
    ? html`<p class="notice accent">${icon('lock')}<span>${description}. The console cannot decrypt it.</span></p>`
    : '';
}

/** Chooses the most readable representation in which the values differ. */
function comparableTexts(...values) {
  const isText = values.every((value) => toText(value) !== null);
  for (const format of [formatKubernetes, ...(isText ? [formatJson, formatText] : [formatHex])]) {
    const [first, second] = values.map((value) => value && format(value));
    if (first !== null && second !== null && first !== second) {
      return [first, second];
    }
  }
  return values.map((value) => escapeBytes(value, { multiline: true }));
}

function formatKubernetes(value) {
  const rows = kubernetesRows(value);
  return rows && rowsToText(rows);
}

/** Shows the unchanged lines that are next to a change. */
function context(lines, isFirst, isLast) {
  const head = isFirst ? 0 : CONTEXT_LINES;
  const hidden = lines.length - head - (isLast ? 0 : CONTEXT_LINES);
  const block = (shown) => html`<div>${shown.join('')}</div>`;
  return hidden <= CONTEXT_LINES
    ? block(lines)
    : [block(lines.slice(0, head)), omission(plural(hidden, 'unchanged line')), block(lines.slice(head + hidden))];
}

function omission(text) {
  return html`<div class="omission">${text}</div>`;
}
