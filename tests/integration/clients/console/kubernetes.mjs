/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of Kubernetes values that are unknown, malformed or hostile. `kube-apiserver.mjs` has real ones. */

import assert from 'node:assert/strict';
import { browserTest, put } from './browser.mjs';

const HTML = '<img src=x onerror=alert(1)>';

const concat = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));

function varint(number) {
  const value = BigInt.asUintN(64, BigInt(number));
  return value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)];
}

const integer = (number, value) => concat(varint(number * 8), varint(value));

function field(number, ...parts) {
  const content = concat(...parts);
  return concat(varint(number * 8 + 2), varint(content.length), content);
}

const object = (apiVersion, kind, ...fields) =>
  concat('k8s\0', field(1, field(1, apiVersion), field(2, kind)), field(2, ...fields), field(3), field(4));
const configMap = (...fields) => object('v1', 'ConfigMap', ...fields);
const entry = (key, value) => field(2, field(1, key), field(2, value));

let keys = 0;

/** Stores a value under a new key, and returns the text that the console shows for it. */
async function show(page, value) {
  const key = `/registry/${keys++}`;
  await put(key, value);
  await page.goto(`#/keys?key=${key}`);
  await page.getByRole('heading', { name: key, exact: true }).waitFor();
  return page.locator('.value').textContent();
}

browserTest('field_names_are_loaded_when_needed_and_again_after_a_failure', async (page) => {
  let requests = 0;
  await page.route('**/kubernetes.json', (route) => (requests++ ? route.continue() : route.fulfill({ status: 503 })));
  await show(page, 'text');
  assert.equal(requests, 0);
  assert.match(await show(page, configMap(entry('a', 'b'))), /failed to load: HTTP 503\n.*\n2:\n {2}1: a\n/s);
  assert.match(await show(page, configMap(entry('a', 'b'))), /^apiVersion: v1\nkind: ConfigMap\ndata:\n {2}a: b\n$/);
  await show(page, configMap());
  assert.equal(requests, 2);
});

browserTest('an_unknown_type_has_field_numbers', async (page) => {
  const value = object(
    'apps.example.com/v1', 'Deployment',
    field(1, field(1, 'n'.repeat(40))), field(2, integer(1, 3), field(2, 'a'), field(2, 'b'), field(3, [0xff, 0])));
  assert.equal(await show(page, value), `# Fields are numbered, because the console does not know this type.
apiVersion: apps.example.com/v1
kind: Deployment
1:
  1: ${'n'.repeat(40)}
2:
  1: 3
  2:
    - a
    - b
  3: !!binary /wA=
`);
});

browserTest('unknown_repeated_and_malformed_fields_are_not_dropped', async (page) => {
  const metadata = field(
    1, field(1, 'first'), field(1, 'second'), integer(3, 7), integer(7, -(2n ** 63n)),
    field(8, integer(1, 2n ** 62n)), field(9, integer(1, 0), integer(3, 1)), field(13, [0x0a, 0x7f]));
  const value = configMap(metadata, entry('1', 'true'), entry('1', ''), field(99, 'new'), [0xa5, 0x06, 1, 1, 0, 0]);
  assert.equal(await show(page, value), `apiVersion: v1
kind: ConfigMap
metadata:
  name:
    - first
    - second
  3: 7
  generation: -9223372036854775808
  creationTimestamp:
    seconds: 4611686018427387904
  deletionTimestamp:
    seconds: 0
    3: 1
  ownerReferences:
    - !!binary Cn8= # malformed
data:
  "1":
    - "true"
    - ""
99: new
100: 257
`);
  assert.match(await show(page, value.subarray(0, 20)), /not the usual.*!!binary \S+ # malformed/s);
  assert.match(await show(page, concat(configMap(), field(5, 'extra'))), /not the usual.*kind: ConfigMap.*5: extra/s);
});

browserTest('hostile_objects_are_shown_as_text_and_within_limits', async (page) => {
  const watch = await page.context().newPage();
  await watch.goto('#/watch');
  await watch.getByText('Live', { exact: true }).waitFor();

  const text = await show(page, configMap(entry(HTML, `${HTML}\n${HTML}`), entry('__proto__', 'a\u202eb\nkind: Pod')));
  assert.ok(text.endsWith(`  "${HTML}": |-\n    ${HTML}\n    ${HTML}\n  __proto__: "a\\u202eb\\nkind: Pod"\n`), text);
  assert.equal(await page.locator('main img').count(), 0);
  assert.match(await show(page, object('__proto__', HTML, field(1, HTML))), /does not know this type/);

  let nested = concat();
  for (let depth = 0; depth < 10_000; depth++) {
    nested = field(1, nested);
  }
  assert.match(await show(page, configMap(field(9, nested))), /# nested too deeply to decode/);
  const managedFields = (json) => configMap(field(1, field(17, field(7, field(1, json)))));
  assert.match(await show(page, configMap(Buffer.alloc(300_000, field(9)))), /raw: !!binary/);
  for (const value of [
    configMap(entry('lines', '\n'.repeat(1_400_000))),
    managedFields('['.repeat(700_000) + ']'.repeat(700_000)),
  ]) {
    assert.equal((await show(page, value)).length, 64_000);
  }

  await watch.getByText('6 events').waitFor();
  assert.ok((await watch.locator('tbody span.bytes').allTextContents()).every(({ length }) => length <= 201));
  assert.equal(await watch.locator('main img').count(), 0);
});

browserTest('no_damaged_byte_makes_decoding_fail', async (page) => {
  const time = field(8, integer(1, 1_800_000_000), integer(2, 5));
  const value = configMap(field(1, time, field(17, field(7, field(1, '{"f:a":{}}')))), entry('a', 'b\nc'));
  await show(page, value);
  await page.evaluate(async (original) => {
    const { kubernetesPreview, kubernetesRows } = await import('/console/kubernetes/objects.js');
    for (let offset = 4; offset < original.length; offset++) {
      for (const byte of [0, 1, 2, 8, 9, 10, 13, 16, 18, 0x7f, 0x80, 0xff]) {
        const damaged = original.slice(0, offset) + String.fromCharCode(byte) + original.slice(offset + 1);
        kubernetesRows(damaged);
        kubernetesPreview(damaged);
      }
    }
  }, value.toString('latin1'));
});

browserTest('an_encrypted_value_says_so_in_every_view', async (page) => {
  const description = page.getByText('Encrypted by Kubernetes (aescbc, key1)');
  await page.goto('#/watch');
  await page.getByText('Live', { exact: true }).waitFor();
  await put('/secret', concat('k8s:enc:aescbc:v1:key1:', [0xff, 1]));
  await description.waitFor();
  await put('/secret', concat('k8s:enc:aescbc:v1:key1:', [0xff, 2]));
  await page.goto('#/keys?key=/secret');
  await page.locator('value-viewer').locator(description).waitFor();
  await page.getByRole('button', { name: 'History' }).click();
  await page.locator('ins').waitFor();
  await description.waitFor();
});
