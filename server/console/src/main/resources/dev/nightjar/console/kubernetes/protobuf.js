/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Decodes untrusted protobuf messages for display. What it cannot interpret remains in the result as bytes. */

import { fromText, toText } from '../bytes.js';
import { formatJson } from '../keys/value-format.js';
import { quote } from './yaml.js';

/**
 * @typedef {Object<string, Object<number, [name: string, type: string, collection?: 'list' | 'map']>>} Schema
 *     the fields of each message type, by number
 * @typedef {import('./yaml.js').Node} Node
 */

const VARINT = 0;
const FIXED64 = 1;
const BYTES = 2;
const FIXED32 = 5;

const CONTROL_BYTE = /[\0-\x08\x0b\x0c\x0e-\x1f]/;

/** The wire type and the conversion of the scalar types that Kubernetes uses. */
const SCALARS = new Map([
  ['bool', [VARINT, (value) => value !== 0n]],
  ['int32', [VARINT, (value) => BigInt.asIntN(64, value)]],
  ['int64', [VARINT, (value) => BigInt.asIntN(64, value)]],
  ['double', [FIXED64, (value) => new Float64Array(BigUint64Array.of(value).buffer)[0]]],
]);

/**
 * Splits a message into its fields.
 *
 * @param {string} bytes
 * @param {() => boolean} mayContinue called before each field
 * @returns {?{number: number, wireType: number, value: bigint | string}[]} null if it is malformed or was given up
 */
export function split(bytes, mayContinue) {
  let offset = 0;
  const varint = () => {
    for (let value = 0n, shift = 0n; shift < 64n && offset < bytes.length; shift += 7n) {
      const byte = bytes.charCodeAt(offset++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) {
        return value >> 64n ? null : value;
      }
    }
    return null;
  };
  const take = (size) => (size === null || size > bytes.length - offset
    ? null
    : bytes.slice(offset, offset += Number(size)));
  const fixed = (size) => take(size)?.split('').reduceRight((sum, byte) => sum << 8n | BigInt(byte.charCodeAt(0)), 0n);
  const readers = {
    [VARINT]: varint,
    [FIXED64]: () => fixed(8),
    [BYTES]: () => take(varint()),
    [FIXED32]: () => fixed(4),
  };

  const fields = [];
  while (offset < bytes.length) {
    const tag = Number(varint());
    const value = tag >= 8 && tag < 2 ** 32 && mayContinue() ? readers[tag & 7]?.() ?? null : null;
    if (value === null) {
      return null;
    }
    fields.push({ number: tag >>> 3, wireType: tag & 7, value });
  }
  return fields;
}

/** Decodes one value. Its limits bound the time, and the number of lines in the result. */
export class Decoder {
  #schema;
  #maxDepth;
  #remainingLines;

  /** @param {Schema} schema */
  constructor(schema, { maxLines, maxDepth }) {
    this.#schema = schema;
    this.#remainingLines = maxLines;
    this.#maxDepth = maxDepth;
  }

  /** @returns {Node} the fields of a message; those that the schema lacks have their numbers as names */
  message(bytes, type, depth = 0) {
    if (depth > this.#maxDepth) {
      return { binary: bytes, note: 'nested too deeply to decode' };
    }
    const fields = split(bytes, () => this.#spend(1));
    if (!fields) {
      return { binary: bytes, note: this.#remainingLines > 0 ? 'malformed' : 'too many fields to decode' };
    }
    const known = (field) => {
      const definition = this.#schema[type]?.[field.number];
      const [wireType = BYTES] = SCALARS.get(definition?.[1]) ?? [];
      return wireType === field.wireType ? definition : undefined;
    };
    const result = new Map();
    let isRegular = true;
    for (const [id, group] of Map.groupBy(fields, (field) => known(field) ?? field.number)) {
      const [name, fieldType, collection] = Array.isArray(id) ? id : [`${id}`];
      const values = group.map(({ value }) => this.#value(value, fieldType, depth + 1));
      isRegular &&= fieldType !== undefined && values.length === 1;
      result.set(name, collection === 'map' ? toMap(values) : collection ? values : unwrap(values));
    }
    const simplified = isRegular ? this.#simplify(type, Object.fromEntries(result)) : undefined;
    return simplified === undefined ? result : simplified;
  }

  #value(value, type, depth) {
    if (typeof value === 'bigint') {
      return type ? SCALARS.get(type)[1](value) : value;
    }
    if (type === 'string' || type === 'bytes') {
      return this.#text(value, type === 'string') ?? { binary: value };
    }
    return type ? this.message(value, type, depth) : this.#guess(value, depth);
  }

  /** Strings and messages have the same wire type. A message that starts with field 1 can look like text. */
  #guess(bytes, depth) {
    const text = bytes.startsWith('\n') ? null : this.#text(bytes);
    const message = text ?? this.message(bytes, undefined, depth);
    return message.note === 'malformed' ? this.#text(bytes) ?? { binary: bytes } : message;
  }

  /** @returns {?Node} null if the bytes are not text */
  #text(bytes, allowsControls = false) {
    const text = allowsControls || !CONTROL_BYTE.test(bytes) ? toText(bytes) : null;
    const lines = text?.includes('\n') ? text.split('\n', this.#remainingLines + 1) : [];
    return lines.length > 1 && this.#spend(lines.length) ? { lines } : text;
  }

  /** Returns the form that the Kubernetes API uses for some types, or undefined if that would lose anything. */
  #simplify(type, fields) {
    switch (type?.replace('k8s.io.apimachinery.pkg.', '')) {
      case 'apis.meta.v1.Time':
      case 'apis.meta.v1.MicroTime':
        return toTime(fields);
      case 'api.resource.Quantity':
        return fields.string;
      case 'util.intstr.IntOrString':
        if (fields.type === 1n && !fields.intVal) {
          return fields.strVal;
        }
        return fields.type === 0n && !fields.strVal ? fields.intVal : undefined;
      case 'apis.meta.v1.FieldsV1':
      case 'runtime.RawExtension':
        return this.#json(fields.Raw ?? fields.raw);
      default:
        return undefined;
    }
  }

  /** Indenting can give each character a line. JSON that is too long for that remains a string. */
  #json(text) {
    const fits = typeof text === 'string' && text.length <= this.#remainingLines;
    const json = fits ? formatJson(fromText(text))?.split('\n') : undefined;
    return json && this.#spend(json.length) ? { json } : text;
  }

  #spend(lines) {
    const isAvailable = lines <= this.#remainingLines;
    this.#remainingLines = Math.max(this.#remainingLines - lines, 0);
    return isAvailable;
  }
}

/** A field or map key that should occur once but does not is shown as a list. */
function unwrap(values) {
  return values.length === 1 ? values[0] : values;
}

/** Leaves the entries as a list unless each is a text key with a value. */
function toMap(entries) {
  const isPair = (entry) =>
    entry instanceof Map && entry.size === 2 && typeof entry.get('key') === 'string' && entry.has('value');
  if (!entries.every(isPair)) {
    return entries;
  }
  const groups = Map.groupBy(entries, (entry) => quote(entry.get('key')));
  return new Map(Array.from(groups, ([key, group]) => [key, unwrap(group.map((entry) => entry.get('value')))]));
}

function toTime({ seconds, nanos }) {
  if (seconds === undefined) {
    return nanos === undefined ? null : undefined;
  }
  const date = new Date(Number(seconds) * 1000);
  if (Number.isNaN(date.getTime()) || nanos < 0n || nanos >= 1_000_000_000n) {
    return undefined;
  }
  const fraction = nanos ? `.${`${nanos}`.padStart(9, '0').replace(/(000)+$/, '')}` : '';
  return date.toISOString().replace('.000', fraction);
}
