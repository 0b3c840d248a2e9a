/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Reads the values that kube-apiserver writes: a magic number and a `runtime.Unknown` message, which holds the
 * object's type and its encoding.
 */

import { toText } from '../bytes.js';
import { Decoder, split } from './protobuf.js';
import { toLine, toRows } from './yaml.js';

const MAGIC = 'k8s\0';
const ENVELOPE = 'k8s.io.apimachinery.pkg.runtime.Unknown';
const ENCRYPTED = /^k8s:enc:(?:(\w{1,32}):v\d{1,3}:([\w.-]{1,100}):)?/;

/** An API version of a built-in group, such as `v1`, `apps/v1` or `rbac.authorization.k8s.io/v1`. */
const BUILT_IN_VERSION = /^(?:(\w+)(?:(?:\.\w+)?\.k8s\.io)?\/)?(v\w+)$/;

/** Real objects have up to a few thousand lines and about 15 levels. */
const LIMITS = { maxLines: 100_000, maxDepth: 32 };

/** The Watch view decodes every event. */
const PREVIEW_LIMITS = { maxLines: 1000, maxDepth: 5 };
const PREVIEW_CHARACTERS = 200;

const MAX_ENVELOPE_FIELDS = 4;
const TIMEOUT_MILLIS = 10_000;

/** @type {import('./protobuf.js').Schema} empty until it has loaded */
let schema = {};
let loading;
let loadError;

/** Returns whether a value starts like a Kubernetes object. */
export function isKubernetes(bytes) {
  return bytes.startsWith(MAGIC);
}

/** @returns {?string} a description of the value, if kube-apiserver has encrypted it */
export function describeEncryption(bytes) {
  const [match, provider, name] = ENCRYPTED.exec(bytes) ?? [];
  return match ? `Encrypted by Kubernetes${provider ? ` (${provider}, ${name})` : ''}` : null;
}

/**
 * Loads the field names if one of the values needs them. After a failure, objects are shown with field numbers and the
 * error, and the next call tries again.
 */
export async function loadSchemaFor(values) {
  if (values.some(isKubernetes)) {
    await (loading ??= loadSchema());
  }
}

async function loadSchema() {
  try {
    const response = await fetch('lib/kubernetes.json', { signal: AbortSignal.timeout(TIMEOUT_MILLIS) });
    if (!response.ok) {
      throw new Error(`HTTP ${response.status}`);
    }
    schema = await response.json();
    loadError = undefined;
  } catch (error) {
    loadError = error;
    loading = undefined;
  }
}

/** @returns {?import('./yaml.js').Row[]} null if the value is not a Kubernetes object */
export function kubernetesRows(bytes) {
  if (!isKubernetes(bytes)) {
    return null;
  }
  const { typeMeta, fields, note } = decode(bytes, LIMITS);
  const rows = [new Map(Object.entries(typeMeta)), fields].flatMap(toRows);
  return note ? [{ indent: '', name: '', value: `# ${note}`, style: 'muted' }, ...rows] : rows;
}

/** @returns {?string} one line about a Kubernetes object or an encrypted value, or null for other values */
export function kubernetesPreview(bytes) {
  if (!isKubernetes(bytes)) {
    return describeEncryption(bytes);
  }
  const { typeMeta: { kind = '' }, fields } = decode(bytes, PREVIEW_LIMITS);
  if (kind === 'Secret') {
    // Unlike the Keys view, the Watch view shows values that nobody has selected.
    return kind;
  }
  // The key already has the name and the namespace.
  const ordered = [...fields].sort(([a], [b]) => (a === 'metadata') - (b === 'metadata'));
  return toLine(kind, new Map(ordered), PREVIEW_CHARACTERS);
}

function decode(bytes, limits) {
  const envelope = bytes.slice(MAGIC.length);
  const { raw, ...typeMeta } = unwrap(envelope) ?? {};
  const type = raw === undefined ? ENVELOPE : messageType(typeMeta);
  const decoded = new Decoder(schema, limits).message(raw ?? envelope, type);
  let note;
  if (loadError) {
    note = `Fields are numbered, because their names failed to load: ${loadError.message}`;
  } else if (raw === undefined) {
    note = 'This is not the usual encoding of a Kubernetes object.';
  } else if (!schema[type]) {
    note = 'Fields are numbered, because the console does not know this type.';
  }
  return { typeMeta, note, fields: decoded instanceof Map ? decoded : new Map([['raw', decoded]]) };
}

/** Returns null unless the envelope has exactly a type and an object, as when kube-apiserver has written it. */
function unwrap(envelope) {
  const [typeMeta, raw, ...others] = bytesFields(envelope);
  const [apiVersion = null, kind = null, ...more] = bytesFields(typeMeta ?? '').map(toText);
  const isUsual = raw !== undefined && apiVersion !== null && kind !== null && more.length === 0 && !others.join('');
  return isUsual ? { apiVersion, kind, raw } : null;
}

/** Returns the values of a message whose fields are bytes and numbered 1, 2 and so on, and otherwise nothing. */
function bytesFields(message) {
  let count = 0;
  const fields = split(message, () => count++ < MAX_ENVELOPE_FIELDS) ?? [];
  const isSequence = fields.every(({ number, value }, index) => number === index + 1 && typeof value === 'string');
  return isSequence ? fields.map(({ value }) => value) : [];
}

function messageType({ apiVersion, kind }) {
  const [match, group = 'core', version] = BUILT_IN_VERSION.exec(apiVersion) ?? [];
  return match && `k8s.io.api.${group === 'internal' ? 'apiserverinternal' : group}.${version}.${kind}`;
}
