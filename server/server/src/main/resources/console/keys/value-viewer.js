/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Shows a value as text, JSON or hex. */

import { toText } from '../bytes.js';
import { formatSize } from '../format.js';
import { html } from '../lib/lit-html.js';
import { View } from '../view.js';
import { segmented } from '../widgets.js';
import { formatHex, formatJson, formatText, JSON_TOKEN } from './value-format.js';

/** More than this is shown only on request, and without highlighting. */
const PREVIEW_CHARACTERS = 64_000;

/** A hex dump has about five characters per byte, so this exceeds the preview. */
const HEX_PREVIEW_BYTES = PREVIEW_CHARACTERS / 4;

class ValueViewer extends View {
  #value;
  #json;

  /** Undefined until the user has chosen one. */
  #chosenFormat;
  #showsAll = false;

  /** @param {string} value a byte string */
  set value(value) {
    this.#value = value;
    this.#json = formatJson(value);
    this.update();
  }

  #choose(format, showsAll) {
    this.#chosenFormat = format;
    this.#showsAll = showsAll;
    this.update();
  }

  #detectFormat() {
    if (/^[[{]/.test(this.#json ?? '')) {
      return 'JSON';
    }
    return this.#value.includes('\0') || toText(this.#value) === null ? 'Hex' : 'Text';
  }

  #text(format) {
    if (format === 'Hex') {
      return formatHex(this.#showsAll ? this.#value : this.#value.slice(0, HEX_PREVIEW_BYTES));
    }
    return format === 'JSON' ? this.#json : formatText(this.#value);
  }

  render() {
    if (!this.#value) {
      return html`<p class="value muted">The value is empty.</p>`;
    }
    const formats = this.#json === null ? ['Text', 'Hex'] : ['Text', 'JSON', 'Hex'];
    const format = formats.includes(this.#chosenFormat) ? this.#chosenFormat : this.#detectFormat();
    const text = this.#text(format);
    const isLong = text.length > PREVIEW_CHARACTERS;
    const shown = this.#showsAll ? text : text.slice(0, PREVIEW_CHARACTERS);
    const content = format === 'JSON' && !isLong ? highlight(shown) : shown;
    return html`
      <div class="toolbar">
        ${segmented('Format', formats, format, (name) => this.#choose(name, false))}
        ${isLong && !this.#showsAll ? html`
          <span class="spacer"></span>
          <span class="muted">Only the start is shown.</span>
          <button @click=${() => this.#choose(format, true)}>Show all ${formatSize(this.#value.length)}</button>` : ''}
      </div>
      <pre class="value bytes ${format.toLowerCase()}">${content}</pre>`;
  }
}

function highlight(json) {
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
