/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Shows a value as text, JSON, the fields of a Kubernetes object, or hex. */

import { toText } from '../bytes.js';
import { formatSize } from '../format.js';
import { isKubernetes, kubernetesRows, loadSchemaFor } from '../kubernetes/objects.js';
import { rowsToText } from '../kubernetes/yaml.js';
import { html } from '../lib/lit-html.js';
import { View } from '../view.js';
import { loadingState, segmented } from '../widgets.js';
import { encryptionNotice } from './diff.js';
import { formatHex, formatJson, formatText, JSON_TOKEN } from './value-format.js';

/** More than this is shown only on request, and without highlighting. */
const PREVIEW_CHARACTERS = 64_000;

/** A hex dump has about five characters per byte, so this exceeds the preview. */
const HEX_PREVIEW_BYTES = PREVIEW_CHARACTERS / 4;

/** The width of a character of a hex dump and the padding around the dump, in pixels. Both are rounded up. */
const HEX_CHARACTER_WIDTH = 7.7;
const HEX_PADDING = 34;

class ValueViewer extends View {
  #value;
  #json;

  /** The rows of a Kubernetes object, once its field names have loaded. */
  #rows;

  /** Undefined until the user has chosen one. */
  #chosenFormat;
  #showsAll = false;
  #hexRowBytes = 16;

  /** @param {string} value a byte string */
  set value(value) {
    if (value !== this.#value) {
      this.#value = value;
      this.#json = formatJson(value);
      this.#decode(value);
      this.update();
    }
  }

  start() {
    const observer = new ResizeObserver(() => this.#fitHexRows());
    observer.observe(this);
    this.signal.addEventListener('abort', () => observer.disconnect());
  }

  /** A row has four characters for each byte, and eleven for the offset and the gaps. */
  #fitHexRows() {
    const characters = (this.clientWidth - HEX_PADDING) / HEX_CHARACTER_WIDTH;
    const rowBytes = [16, 8].find((bytes) => 4 * bytes + 11 <= characters) ?? 4;
    if (rowBytes !== this.#hexRowBytes) {
      this.#hexRowBytes = rowBytes;
      // Changing the height during the observer's callback would be reported as a loop.
      requestAnimationFrame(() => this.update());
    }
  }

  async #decode(value) {
    await loadSchemaFor([value]);
    if (value === this.#value) {
      this.#rows = kubernetesRows(value);
      this.update();
    }
  }

  #choose(format, showsAll) {
    this.#chosenFormat = format;
    this.#showsAll = showsAll;
    this.update();
  }

  #detectFormat() {
    if (isKubernetes(this.#value)) {
      return 'Kubernetes';
    }
    if (/^[[{]/.test(this.#json ?? '')) {
      return 'JSON';
    }
    return this.#value.includes('\0') || toText(this.#value) === null ? 'Hex' : 'Text';
  }

  #text(format) {
    if (format === 'Kubernetes') {
      return rowsToText(this.#rows);
    }
    if (format === 'Hex') {
      return formatHex(this.#showsAll ? this.#value : this.#value.slice(0, HEX_PREVIEW_BYTES), this.#hexRowBytes);
    }
    return format === 'JSON' ? this.#json : formatText(this.#value);
  }

  #highlight(format, text) {
    if (format === 'Kubernetes') {
      return highlightRows(this.#rows);
    }
    return format === 'JSON' ? highlightJson(text) : text;
  }

  render() {
    if (!this.#value) {
      return html`<p class="value muted">The value is empty.</p>`;
    }
    const formats = ['Text', this.#json && 'JSON', isKubernetes(this.#value) && 'Kubernetes', 'Hex'].filter(Boolean);
    const format = formats.includes(this.#chosenFormat) ? this.#chosenFormat : this.#detectFormat();
    if (format === 'Kubernetes' && !this.#rows) {
      return loadingState();
    }
    const text = this.#text(format);
    const isLong = text.length > PREVIEW_CHARACTERS;
    const shown = this.#showsAll ? text : text.slice(0, PREVIEW_CHARACTERS);
    const content = isLong ? shown : this.#highlight(format, shown);
    return html`
      ${encryptionNotice(this.#value)}
      <div class="toolbar">
        ${segmented('Format', formats, format, (name) => this.#choose(name, false))}
        ${isLong && !this.#showsAll ? html`
          <span class="spacer"></span>
          <span class="muted">Only the start of the value is shown.</span>
          <button @click=${() => this.#choose(format, true)}>Show all ${formatSize(this.#value.length)}</button>` : ''}
      </div>
      <pre class="value bytes ${format.toLowerCase()}">${content}</pre>`;
  }
}

/** Folds `managedFields`, which is often longer than the rest of the object. */
function highlightRows(rows) {
  const show = ({ indent, name, value, style }) => [
    indent, html`<span class="name">${name}</span>`, name && value && ' ', html`<span class=${style}>${value}</span>`,
  ];
  const lines = (part) => part.map((row) => [show(row), '\n']);
  const start = rows.findIndex(({ indent, name }) => indent === '  ' && name === 'managedFields:');
  if (start < 0) {
    return lines(rows);
  }
  const next = rows.findIndex(({ indent }, index) => index > start && indent.length <= 2);
  const end = next < 0 ? rows.length : next;
  return [
    lines(rows.slice(0, start)),
    html`<details><summary>${show(rows[start])}</summary>${lines(rows.slice(start + 1, end))}</details>`,
    lines(rows.slice(end)),
  ];
}

function highlightJson(json) {
  const parts = [];
  let end = 0;
  for (const { 0: token, index } of json.matchAll(JSON_TOKEN)) {
    if (!'{}[],:'.includes(token)) {
      const kind = token.startsWith('"') ? (json[index + token.length] === ':' ? 'name' : 'string') : 'literal';
      parts.push(json.slice(end, index), html`<span class=${kind}>${token}</span>`);
      end = index + token.length;
    }
  }
  return [...parts, json.slice(end)];
}

customElements.define('value-viewer', ValueViewer);
