/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Tests of the values that a real kube-apiserver has written. KubeApiServerTest has copied them to the server,
 * and passes a file with the API's responses to `kube-apiserver.yaml`, by kind.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { base64, browserTest, call, put } from './browser.mjs';

const responses = JSON.parse(readFileSync(process.argv[3], 'utf8'));
const { kvs } = await call('/v3/kv/range', { key: base64('/registry/'), range_end: base64('/registry0') });
const objects = kvs
  .map(({ key, value }) => ({ key: atob(key), value: atob(value) }))
  .filter(({ value }) => value.startsWith('k8s\0'));

function stored(kind) {
  const { namespace, uid } = responses[kind].metadata;
  return objects.find(({ key, value }) => key.endsWith(`/${namespace}/web`) && value.includes(uid));
}

/** Yields the scalars of an API response, each with its name unless it is a list item. Null is an empty list. */
function* scalars(object) {
  for (const [name, value] of Object.entries(object)) {
    if (value instanceof Object) {
      yield* scalars(value);
    } else if (value !== null) {
      yield Array.isArray(object) ? `- ${value}` : `${name}: ${value}`;
    }
  }
}

browserTest('every_field_of_every_stored_object_has_a_name', async (page) => {
  await page.goto('');
  const unnamed = await page.evaluate(async (all) => {
    const { kubernetesRows, loadSchemaFor } = await import('/console/kubernetes/objects.js');
    await loadSchemaFor([all[0].value]);
    const isUnnamed = ({ name, value }) => /^\d+:$/.test(name) || /^(!!binary \S* )?#/.test(value);
    return all.flatMap(({ key, value }) => kubernetesRows(value).filter(isUnnamed).map((row) => ({ key, ...row })));
  }, objects);
  assert.ok(objects.length > 30, `${objects.length} objects`);
  assert.deepEqual(unnamed, []);
});

browserTest('objects_show_the_values_that_the_api_returns', async (page) => {
  const decoded = {
    ConfigMap: ['app.properties: |', 'greeting=grüß dich', 'retries=3', 'logo: !!binary AP8Q'],
    Secret: ['password: hunter2'],
  };
  for (const [kind, { data, binaryData, ...object }] of Object.entries(responses)) {
    // The API server takes this from the key's revision.
    delete object.metadata.resourceVersion;
    await page.goto(`#/keys?key=${stored(kind).key}`);
    const text = await page.locator('.value', { hasText: `kind: ${kind}` }).filter({ hasText: object.metadata.uid })
      .textContent();
    const lines = text.replaceAll('"', '').replace('managedFields:', '$&\n').split('\n');
    const missing = [...scalars(object), ...decoded[kind] ?? []]
      .filter((expected) => !lines.some((line) => line === expected || line.endsWith(` ${expected}`)));
    assert.deepEqual(missing, [], text);
  }
});

browserTest('a_change_is_shown_by_field_in_the_watch_and_the_history', async (page) => {
  const { key, value } = stored('Deployment');
  await page.goto('#/watch?prefix=/registry/');
  await page.getByText('Live', { exact: true }).waitFor();
  await put(key, Buffer.from(value.replace('web:1.27', 'web:1.28'), 'latin1'));
  await page.getByText('Deployment spec: {replicas: 3, selector: {matchLabels: {app: web}}').waitFor();
  await put(stored('Secret').key, Buffer.from(stored('Secret').value, 'latin1'));
  await page.getByText('Secret', { exact: true }).waitFor();

  await page.getByRole('link', { name: key }).click();
  const managed = page.getByText('"f:replicas": {}');
  await managed.waitFor({ state: 'attached' });
  assert.equal(await managed.isVisible(), false);
  await page.getByText('managedFields:').click();
  await managed.waitFor();

  await page.getByRole('button', { name: 'History' }).click();
  assert.equal((await page.locator('del').textContent()).trim(), 'image: example.com/web:1.27');
  assert.equal((await page.locator('ins').textContent()).trim(), 'image: example.com/web:1.28');
});
