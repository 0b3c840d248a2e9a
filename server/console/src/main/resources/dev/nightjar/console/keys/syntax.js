/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Finds syntax errors in a value that is about to be saved.
 *
 * Values have no type, and much plain text is valid or nearly valid YAML. A value is therefore checked only if the key's
 * extension, the stored value or its own shape shows that it is meant as JSON or YAML.
 */

import { toText } from '../bytes.js';
import { FAILSAFE_SCHEMA, loadAll, Type } from '../lib/js-yaml.js';
import { jsonError, spellOutInvisible } from './value-format.js';

/** Accepts every tag, such as CloudFormation's `!Ref`, and interprets no scalar. */
const SCHEMA = FAILSAFE_SCHEMA.extend(
  ['scalar', 'sequence', 'mapping'].map((kind) => new Type('', { kind, multi: true })));

/** The errors with which js-yaml rejects valid YAML. */
const PARSER_LIMITS = /^(nested arrays are not supported|nesting exceeded)/;

const OTHER_EXTENSIONS = /\.(conf|env|ini|md|properties|toml|txt)$/i;

/** An object that starts with a quote or a comment, or an array that starts with a value, unlike `[section]`. */
const JSON_START = /^\s*(\{\s*(["'“‘]|\/[/*])|\[[\s[]*(["'“‘{]|(-?\d[\d.]*|true|false|null)\s*(,|$)))/;

/** An object whose first name has no quotes. It may be a YAML mapping in braces. */
const BARE_NAME_START = /^\s*\{\s*[\w-]+\s*:/;

/** A line with `name: value` or `- item`. */
const YAML_LINE = /^\s*(-|[\w"'./-]+:)(\s|$)/;

/** An entry whose name starts in lower case, unlike a sentence or a mail header. */
const SETTING = /^\s*(- +)?["']?[a-z][\w"'./-]*:(\s|$)/;

/** A setting whose value is one word, or starts with a bracket or a quote. */
const SHORT_SETTING = /^[^:]+: +(\S+\s*$|[[{"'])/;

/** An entry that contains another. */
const NESTED_ENTRY = /^[\w./-]+:\s*\n[ \t]+(- +)?[\w./-]+:(\s|$)/m;

/**
 * @param {string} key
 * @param {string} before the stored value, or empty
 * @param {string} after the value to save
 * @returns {?{format: 'JSON' | 'YAML', detail: string}} null if the value is valid, or is meant as something else
 */
export function syntaxError(key, before, after) {
  const found = (format, detail) => detail && { format, detail };
  if ((/^\s*[[{]/.test(before) && jsonError(before) === null) || (/\.json$/i.test(key) && after !== '')) {
    return found('JSON', jsonError(after));
  }
  const text = toText(after);
  if (text === null || OTHER_EXTENSIONS.test(key) || text.trimStart().startsWith('-----BEGIN')) {
    return null;
  }
  if (/\.ya?ml$/i.test(key) || looksLikeYaml(text) || (isYaml(toText(before) ?? '') && hasYamlLine(text))) {
    return found('YAML', yamlError(text));
  }
  const isJsonLines = () => after.split('\n').every((line) => line.trim() === '' || jsonError(line) === null);
  const looksLikeJson = JSON_START.test(text) || (BARE_NAME_START.test(text) && yamlError(text));
  return looksLikeJson && !isJsonLines() ? found('JSON', jsonError(after)) : null;
}

/** Returns the lines without the empty ones, comments, directives and document markers. */
function contentLines(text) {
  return text.split('\n').filter((line) => !/^(\s*(#|$)|%|(---|\.\.\.)\s*$)/.test(line));
}

function hasYamlLine(text) {
  return contentLines(text).some((line) => YAML_LINE.test(line));
}

/** Returns whether a text, which may have errors, has the shape of YAML. Markdown with front matter does not. */
function looksLikeYaml(text) {
  const documents = text.split(/^---[ \t\r]*$/m).filter((part) => contentLines(part).length > 0);
  return documents.length > 0 && documents.every(looksLikeSettings);
}

function looksLikeSettings(text) {
  const lines = contentLines(text);
  const topLevel = lines.filter((line) => /^\S/.test(line));
  const others = topLevel.filter((line) => !YAML_LINE.test(line));
  const isProperties = others.some((line) => /^[\w.-]+ *=/.test(line));
  if (!YAML_LINE.test(lines[0]) || isProperties || 2 * others.length > lines.length) {
    return false;
  }
  const settings = lines.filter((line) => SETTING.test(line));
  return settings.length > 1 || settings.some((line) => SHORT_SETTING.test(line)) || NESTED_ENTRY.test(text);
}

/** Returns whether a stored value is valid YAML, and not merely text that a YAML parser accepts. */
function isYaml(text) {
  const lines = contentLines(text);
  const isList = lines.length > 1 && lines.every((line) => /^\s*- /.test(line));
  return (isList || looksLikeYaml(text)) && yamlError(text) === null;
}

function yamlError(text) {
  try {
    loadAll(text, null, { schema: SCHEMA });
    return null;
  } catch ({ reason, message, mark }) {
    const position = mark ? `Line ${mark.line + 1}, column ${mark.column + 1}: ` : '';
    return PARSER_LIMITS.test(reason) ? null : position + spellOutInvisible(reason ?? message);
  }
}
