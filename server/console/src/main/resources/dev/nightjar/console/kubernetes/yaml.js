/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Lays out decoded fields in the style of YAML. The result is for reading, and is not a manifest. */

import { INVISIBLE, toBase64 } from '../bytes.js';

/**
 * @typedef {Map<string, Node> | Node[] | string | bigint | number | boolean | null | {lines: string[]}
 *     | {json: string[]} | {binary: string, note?: string}} Node the names in a map are already quoted
 *
 * @typedef {object} Row a field or list item
 * @property {string} indent includes the dash of a list item
 * @property {string} name empty, or ends with a colon
 * @property {string} value may have several lines
 * @property {'string' | 'literal' | 'muted' | ''} style
 */

const INVISIBLE_CHARACTERS = new RegExp(INVISIBLE.source, 'gu');
const PLAIN = /^[\w/][\w./:@=+-]*(?<!:)$/;
const KEYWORD = /^(true|false|null)$/i;

/** Quotes a string unless it cannot be taken for anything else. */
export function quote(text) {
  if (PLAIN.test(text) && !KEYWORD.test(text) && Number.isNaN(Number(text))) {
    return text;
  }
  const escape = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(text).replace(INVISIBLE_CHARACTERS, (character) => character.split('').map(escape).join(''));
}

/** @returns {Row[]} */
export function toRows(fields) {
  const rows = [];
  const addChildren = (node, firstIndent) => {
    let indent = firstIndent;
    const blank = ' '.repeat(indent.length);
    for (const [name, child] of node.entries()) {
      const row = node instanceof Map ? { indent, name: `${name}:` } : { indent: `${indent}- `, name: '' };
      if (!(child instanceof Map ? child.size > 0 : Array.isArray(child))) {
        rows.push({ ...row, ...scalar(child, blank) });
      } else if (row.name) {
        rows.push({ ...row, value: '', style: '' });
        addChildren(child, `${blank}  `);
      } else {
        addChildren(child, row.indent);
      }
      indent = blank;
    }
  };
  addChildren(fields, '');
  return rows;
}

/** @param {Row[]} rows */
export function rowsToText(rows) {
  return rows.map(({ indent, name, value }) => `${indent}${name}${name && value ? ' ' : ''}${value}\n`).join('');
}

function scalar(node, indent) {
  if (node instanceof Map || node === '') {
    return { value: node === '' ? '""' : '{}', style: 'muted' };
  }
  if (typeof node === 'string') {
    return { value: quote(node), style: 'string' };
  }
  if (node?.lines) {
    return { value: block(node.lines, indent), style: 'string' };
  }
  if (node?.json) {
    return { value: node.json.join(`\n${indent}`), style: '' };
  }
  if (node?.binary !== undefined) {
    return { value: `!!binary ${toBase64(node.binary)}${node.note ? ` # ${node.note}` : ''}`, style: 'literal' };
  }
  return { value: `${node}`, style: 'literal' };
}

/** The header is `|-` if the text does not end with a line feed. */
function block(lines, indent) {
  if (lines.some((line) => INVISIBLE.test(line.replaceAll('\t', '')))) {
    return quote(lines.join('\n'));
  }
  return (lines.at(-1) ? ['|-', ...lines] : ['|', ...lines.slice(0, -1)]).join(`\n${indent}  `);
}

/** Returns a title and the start of some fields on one line. */
export function toLine(title, fields, maxCharacters) {
  const parts = [quote(title.slice(0, maxCharacters)).slice(0, maxCharacters / 2), ' '];
  let remaining = maxCharacters - parts.join('').length;
  for (const part of inlineChildren(fields, maxCharacters)) {
    if (part.length > remaining) {
      return [...parts, part.slice(0, remaining), '…'].join('');
    }
    parts.push(part);
    remaining -= part.length;
  }
  return parts.join('');
}

function* inlineChildren(node, maxCharacters) {
  let separator = '';
  for (const [name, child] of node.entries()) {
    yield node instanceof Map ? `${separator}${name}: ` : separator;
    separator = ', ';
    if (child instanceof Map || Array.isArray(child)) {
      yield child instanceof Map ? '{' : '[';
      yield* inlineChildren(child, maxCharacters);
      yield child instanceof Map ? '}' : ']';
    } else if (typeof child === 'string' || child?.lines) {
      yield quote((child.lines?.join('\n') ?? child).slice(0, maxCharacters + 1));
    } else {
      yield child instanceof Object ? '…' : `${child}`;
    }
  }
}
