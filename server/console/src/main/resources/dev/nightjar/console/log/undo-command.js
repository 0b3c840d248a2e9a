/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The command that undoes a revision. What it would do is checked again for as long as it is shown. */

import { escapeBytes, fromText } from '../bytes.js';
import { plural } from '../format.js';
import { html } from '../lib/lit-html.js';
import { changeableRanges, covers, keyRange, permittedRanges, prefixRange } from '../ranges.js';
import { session } from '../session.js';
import { View } from '../view.js';
import { errorNotice, loadingState, warningNotice } from '../widgets.js';
import { compactedRevision, hasChangedAfter } from './changes.js';
import { findEndpoint } from './endpoint.js';

const MAX_ARGUMENT_BYTES = 1000;
const MAX_NAMED_KEYS = 20;
const POLL_MILLIS = 2000;

class UndoCommand extends View {
  /** @type {import('./changes.js').Row} set before the element is connected */
  row;

  /** The kind of change that the row is limited to, if any; set before the element is connected. */
  kind;

  #endpoint;

  /** @type {{obstacle: string} | {hasLaterChanges: boolean} | undefined} the result of the latest check */
  #state;

  start() {
    this.poll(POLL_MILLIS, async (signal) => {
      this.#state = await this.#check(signal);
    });
  }

  /** Returns the keys to revert, or null if the command cannot name them all. */
  get #keys() {
    const { changes, puts, deletes, isTruncated } = this.row;
    const keys = changes.map(({ key }) => key);
    const isComplete = !isTruncated && puts + deletes === keys.length && keys.length <= MAX_NAMED_KEYS;
    return isComplete && keys.every((key) => asArgument(key) === key) ? keys : null;
  }

  get #prefix() {
    return asArgument(this.row.commonPrefix);
  }

  async #check(signal) {
    const { revision, author } = this.row;
    if (author?.kind === 'LEASE') {
      return { obstacle: 'These keys were deleted because their lease ended. Only their client can bring them back.' };
    }
    const keys = this.#keys;
    const ranges = keys?.map((key) => keyRange(key)) ?? [prefixRange(this.#prefix)];
    const changeable = changeableRanges(await permittedRanges(signal));
    if (!ranges.every((range) => covers(changeable, range))) {
      const subject = keys ? 'these keys' : 'all keys with the common prefix of this revision';
      return { obstacle: `Your roles do not allow changing ${subject}.` };
    }
    if (revision <= await compactedRevision(ranges[0], signal)) {
      return { obstacle: 'The state before this revision has been compacted. You can restore it only from a backup.' };
    }
    this.#endpoint ??= await findEndpoint(signal);
    return { hasLaterChanges: this.#state?.hasLaterChanges || await hasChangedAfter(ranges, revision, signal) };
  }

  render() {
    if (!this.#state) {
      return this.error ? errorNotice(this.error) : loadingState();
    }
    const { obstacle, hasLaterChanges } = this.#state;
    if (obstacle) {
      return html`<p class="muted">${obstacle}</p>`;
    }
    const [keys, prefix, { revision }] = [this.#keys, this.#prefix, this.row];
    const { url, note } = this.#endpoint;
    const subject = keys ? 'These keys' : 'Keys with this prefix';
    return html`
      ${!keys && (prefix === '' || prefix === '/')
        ? warningNotice('This command reverts the whole store. Use a longer prefix.') : ''}
      ${hasLaterChanges ? warningNotice(`${subject} have changed again. The command also undoes the later changes.`) : ''}
      ${this.error && !hasLaterChanges ? warningNotice(`Failed to check for later changes: ${this.error.message}`) : ''}
      <pre class="value bytes command" tabindex="0">${command(url, keys, prefix, revision)}</pre>
      <p class="muted">
        This command reverts ${keys ? plural(keys.length, 'key') : 'all keys with this prefix'}
        to revision ${`${revision - 1n}`}. It asks for confirmation first, and leaves keys with a lease as they are.
        ${this.kind ? 'The revision may also have changes that the filter hides.' : ''}
        ${note}
        ${url.startsWith('https:') ? 'Add --cacert for a private CA, and --cert and --key for a client certificate.' : ''}
      </p>`;
  }
}

/** Returns the longest start of a key that can be an argument of a command. */
function asArgument(key) {
  return key.slice(0, MAX_ARGUMENT_BYTES).split('\0')[0];
}

function command(endpoint, keys, prefix, revision) {
  const operands = keys ?? [prefix];
  const words = [
    `--endpoints=${fromText(endpoint)}`,
    ...(session.user ? [`--user=${fromText(session.user)}`] : []),
    `--to=${revision - 1n}`,
    keys ? '--keys' : '--prefix',
    ...(operands.some((operand) => operand.startsWith('-')) ? ['--'] : []),
    ...operands,
  ];
  return `nightjar ctl revert ${words.map(quote).join(' ')}`;
}

/** Quotes a byte string for a shell. Bytes that cannot be displayed need bash or zsh. */
function quote(bytes) {
  if (/^[\w./:,@+-][\w./:,@+=-]*$/.test(bytes)) {
    return bytes;
  }
  const text = escapeBytes(bytes);
  return text.includes('\\') ? `$'${text.replaceAll("'", '\\x27')}'` : `'${text.replaceAll("'", "'\\''")}'`;
}

customElements.define('undo-command', UndoCommand);
