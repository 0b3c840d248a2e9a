/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the Usage view. */

import assert from 'node:assert/strict';
import { browserTest, call, enableAuth, logIn, put, putAll, remove } from './browser.mjs';

const HOSTILE = '<img src=x onerror=alert(1)>\u202e/';
const HOSTILE_ESCAPED = '<img src=x onerror=alert(1)>\\xe2\\x80\\xae/';

const firstRow = (page, hasText) => page.locator('tbody tr').first().filter({ hasText }).waitFor();

browserTest('the_largest_prefix_leads_to_its_keys_and_a_deleted_key_to_its_history', async (page) => {
  await page.goto('#/usage');
  await page.getByText('There are no keys under this prefix.').waitFor();
  await putAll(Array.from({ length: 60 }, (_, i) => [`/jobs/${i}/state`, '']));
  await put('/logs/old', Buffer.alloc(100_000));
  await remove('/logs/old');
  for (let i = 0; i < 3; i++) {
    await put('/logs/hot', '');
  }

  await page.getByRole('button', { name: 'Scan' }).click();
  await firstRow(page, /\/logs\/.*97\.\d KiB/s);
  await page.getByText('Smaller prefixes that are counted but not listed: 12.').waitFor();
  await page.getByRole('group', { name: 'Depth' }).getByRole('button', { name: '1' }).click();
  await page.getByText('Smaller prefixes').waitFor({ state: 'detached' });
  await page.getByRole('link', { name: '/logs/' }).click();
  await page.getByText('with 5 revisions').waitFor();
  assert.equal(await page.getByLabel('Prefix', { exact: true }).inputValue(), '/logs/');

  await page.getByRole('button', { name: 'Most rewritten keys' }).click();
  await firstRow(page, '/logs/hot');
  await page.getByRole('button', { name: 'Largest keys' }).click();
  await firstRow(page, /\/logs\/old\s+deleted/);
  await page.getByRole('link', { name: '/logs/old' }).click();
  await page.waitForURL(/#\/keys\?key=\/logs\/old/);
});

browserTest('a_change_of_depth_scans_the_prefix_that_was_typed', async (page) => {
  await page.goto('#/usage');
  await page.getByLabel('Prefix', { exact: true }).fill('/logs/');
  await page.getByRole('group', { name: 'Depth' }).getByRole('button', { name: '3' }).click();
  await page.getByText('with 5 revisions').waitFor();
});

browserTest('only_root_sees_usage_and_hostile_names_are_escaped', async (page) => {
  await put(HOSTILE + 'x'.repeat(200_000), '');
  await call('/v3/auth/user/add', { name: 'plain', password: 'plain' }, await enableAuth());

  await page.goto('#/usage');
  await logIn(page, 'plain');
  await page.getByRole('heading', { name: 'Usage needs the root role' }).waitFor();

  await page.getByRole('button', { name: 'Log out' }).click();
  await logIn(page, 'root');
  await page.getByRole('link', { name: HOSTILE_ESCAPED }).click();
  await page.getByText('with 1 revision').waitFor();
  await page.getByRole('button', { name: 'Largest keys' }).click();
  await firstRow(page, 'truncated');
  await page.getByRole('button', { name: 'Memory' }).click();
  await page.getByText(/Heap: [\d.]+ \w+ of [\d.]+ [MG]iB/).waitFor();
  await page.getByRole('cell', { name: 'root@127.0.0.1' }).waitFor();
  await page.getByRole('button', { name: 'Largest keys' }).click();
  await page.getByRole('link', { name: 'Up one level' }).click();
  await page.getByRole('link', { name: '/logs/old' }).waitFor();
});
