/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The read-only representations of a value. */

import { escapeBytes, INVISIBLE, toHex, toText } from '../bytes.js';

/** A string, a punctuation mark, or a number or keyword. Matches only valid JSON correctly. */
export const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;

const INVISIBLE_CHARACTERS = new RegExp(`(?![\\n\\t])${INVISIBLE.source}`, 'gu');

/** Keeps the size of deeply nested JSON linear. */
const MAX_INDENT_LEVELS = 20;

/** Returns a value as text, with invisible characters spelled out. Bytes that are not UTF-8 are escaped. */
export function formatText(bytes) {
  const text = toText(bytes);
  return text === null ? escapeBytes(bytes, { multiline: true }) : spellOutInvisible(text);
}

/**
 * Indents a JSON value. It keeps the original tokens, because parsing rounds large numbers and drops duplicate names.
 *
 * @returns {?string} null if the value is not JSON
 */
export function formatJson(bytes) {
  if (jsonError(bytes) !== null) {
    return null;
  }
  let level = 0;
  const lineBreak = () => `\n${'  '.repeat(Math.min(level, MAX_INDENT_LEVELS))}`;
  const opens = (token) => token === '{' || token === '[';
  const closes = (token) => token === '}' || token === ']';
  return spellOutInvisible(toText(bytes).match(JSON_TOKEN).map((token, i, tokens) => {
    if (opens(token)) {
      level++;
      return closes(tokens[i + 1]) ? token : token + lineBreak();
    }
    if (closes(token)) {
      level--;
      return opens(tokens[i - 1]) ? token : lineBreak() + token;
    }
    if (token === ',') {
      return token + lineBreak();
    }
    return token === ':' ? ': ' : token;
  }).join(''));
}

/** @returns {?string} the syntax error, or null if the value is JSON */
export function jsonError(bytes) {
  const text = toText(bytes);
  if (text === null) {
    return 'It is not UTF-8';
  }
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return spellOutInvisible(error.message);
  }
}

/** Returns rows of an offset, the bytes in hex, and those that are printable ASCII. */
export function formatHex(bytes, rowBytes = 16) {
  const rows = [];
  for (let offset = 0; offset < bytes.length; offset += rowBytes) {
    const row = bytes.slice(offset, offset + rowBytes);
    const hex = toHex(row, ' ').padEnd(3 * rowBytes);
    rows.push(`${offset.toString(16).padStart(8, '0')}  ${hex} ${row.replace(/[^ -~]/g, '.')}`);
  }
  return rows.join('\n');
}

/** Replaces each invisible character with its code point. */
export function spellOutInvisible(text) {
  return text.replace(
    INVISIBLE_CHARACTERS,
    (character) => `‹U+${character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}›`);
}
