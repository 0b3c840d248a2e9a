/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Conversions of keys and values.
 *
 * The console holds both as byte strings: strings with one character from U+0000 to U+00FF per byte, as `atob` returns
 * them. They compare in the store's key order and can be keys of a `Map`.
 */

const UTF8_DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** A well-formed UTF-8 sequence of several bytes (RFC 3629), or any other byte that may need an escape. */
const SPECIAL_BYTES = new RegExp([
  '[\\xc2-\\xdf][\\x80-\\xbf]',
  '(?:\\xe0[\\xa0-\\xbf]|\\xed[\\x80-\\x9f]|[\\xe1-\\xec\\xee\\xef][\\x80-\\xbf])[\\x80-\\xbf]',
  '(?:\\xf0[\\x90-\\xbf]|\\xf4[\\x80-\\x8f]|[\\xf1-\\xf3][\\x80-\\xbf])[\\x80-\\xbf]{2}',
  '[^ -\\[\\]-~]',
].join('|'), 'g');

/** Characters that are invisible, look like a space, or change the direction of the text around them. */
export const INVISIBLE = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/u;

/** Decodes a bytes field of a response, which is absent if it is empty. */
export function fromBase64(field = '') {
  return atob(field);
}

/** Encodes a bytes field of a request. */
export function toBase64(bytes) {
  return btoa(bytes);
}

/** Encodes text as UTF-8. */
export function fromText(text) {
  return text.replace(/[^\0-\x7f]+/g, (run) => percentDecode(encodeURIComponent(run.toWellFormed())));
}

/** @returns {?string} the text, or null if the bytes are not UTF-8 */
export function toText(bytes) {
  if (!/[\x80-\xff]/.test(bytes)) {
    return bytes;
  }
  const array = new Uint8Array(bytes.length).map((_, i) => bytes.charCodeAt(i));
  try {
    return UTF8_DECODER.decode(array);
  } catch {
    return null;
  }
}

/** Returns two hex digits per byte. */
export function toHex(bytes, separator = '') {
  return Array.from(bytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(separator);
}

/** Decodes pairs of hex digits, ignoring white space. Throws a `SyntaxError` for anything else. */
export function fromHex(text) {
  const digits = text.replace(/\s+/g, '');
  if (digits.length % 2 !== 0 || /[^\da-f]/i.test(digits)) {
    throw new SyntaxError('Write each byte as two hex digits.');
  }
  return digits.replace(/../g, byteOf);
}

/**
 * Returns text that is safe to display and identifies the bytes exactly. Invalid UTF-8 and invisible characters become
 * `\xNN`, and a backslash is doubled.
 *
 * @param {string} bytes
 * @param {{multiline?: boolean}} [options] whether to keep line feeds and tabs
 */
export function escapeBytes(bytes, { multiline = false } = {}) {
  return bytes.replace(SPECIAL_BYTES, (match) => {
    if (match === '\\') {
      return '\\\\';
    }
    if (multiline && (match === '\n' || match === '\t')) {
      return match;
    }
    const character = match.length > 1 ? toText(match) : null;
    return character === null || INVISIBLE.test(character) ? `\\x${toHex(match, '\\x')}` : character;
  });
}

/** The inverse of {@link escapeBytes}. A backslash that starts no escape stands for itself. */
export function unescapeBytes(text) {
  return fromText(text).replace(/\\(?:\\|x([\da-f]{2}))/gi, (_, digits) => (digits ? byteOf(digits) : '\\'));
}

/** Like {@link escapeBytes}, for a label: omits the middle beyond `maxBytes`, and shows a space at either end. */
export function abbreviate(bytes, maxBytes = 200) {
  const tail = Math.floor(maxBytes / 4);
  const parts = bytes.length <= maxBytes ? [bytes] : [bytes.slice(0, maxBytes - tail), bytes.slice(-tail)];
  return parts.map((part) => escapeBytes(part)).join('…').replace(/^ | $/g, '\\x20');
}

/** Encodes bytes for the query of a URL. */
export function percentEncode(bytes) {
  return bytes.replace(/[^\w./~-]/g, (byte) => `%${toHex(byte).toUpperCase()}`);
}

/** The inverse of {@link percentEncode}. */
export function percentDecode(text) {
  return text.replace(/%([\da-f]{2})/gi, (_, digits) => byteOf(digits));
}

/** Returns the exclusive end of the keys with a prefix, or one zero byte if there is no upper bound. */
export function prefixEnd(prefix) {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === '\xff') {
    last--;
  }
  return last < 0 ? '\0' : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

function byteOf(hexDigits) {
  return String.fromCharCode(parseInt(hexDigits, 16));
}
