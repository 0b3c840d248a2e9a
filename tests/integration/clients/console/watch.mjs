/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests that the live views lose no changes, and follow the user's login and roles. */

import assert from 'node:assert/strict';
import { base64, browserTest, call, enableAuth, logIn, put } from './browser.mjs';

const status = (page, text) => page.locator('footer').getByText(text, { exact: true });
const button = (page, name) => page.getByRole('button', { name, exact: true });
const prefix = (name) => ({ key: base64(`${name}/`), range_end: base64(`${name}0`) });

/** Waits for the newest row, and then compares all of them: the key of an event, or the text of a gap. */
async function expectRows(page, expected) {
  const rows = page.locator('tbody :is(a, .gap)');
  await rows.first().filter({ hasText: expected[0] }).waitFor();
  assert.deepEqual(await rows.allTextContents(), expected);
}

browserTest('a_watch_continues_after_back', async (page) => {
  await page.goto('#/watch?prefix=/back/');
  await status(page, 'Live').waitFor();
  await put('/back/1', '');
  await page.getByRole('link', { name: '/back/1' }).click();
  await button(page, 'Edit').waitFor();
  await put('/back/2', '');
  await page.goBack();
  await expectRows(page, ['/back/2', '/back/1']);

  await page.keyboard.press('p');
  await page.goto('#/watch?prefix=/other/');
  await status(page, 'Live').waitFor();
  await put('/back/3', '');
  await page.goBack();
  await button(page, 'Resume').click();
  await expectRows(page, ['/back/3', '/back/2', '/back/1']);
});

browserTest('a_watch_skips_only_the_compacted_revisions', async (page) => {
  await page.goto('#/watch?prefix=/gap/');
  await status(page, 'Live').waitFor();
  const seen = await put('/gap/1', '');
  await expectRows(page, ['/gap/1']);
  await button(page, 'Pause').click();
  await call('/v3/kv/compaction', { revision: seen });
  await put('/gap/2', '');
  await button(page, 'Resume').click();
  await expectRows(page, ['/gap/2', '/gap/1']);

  await button(page, 'Pause').click();
  const [first, last] = [await put('/gap/3', ''), await put('/gap/4', '')];
  await put('/gap/5', '');
  await put('/gap/6', '');
  await call('/v3/kv/compaction', { revision: last });
  await button(page, 'Resume').click();
  const gap = `Any changes in revisions ${first} to ${last} are missing: history was compacted.`;
  await expectRows(page, ['/gap/6', '/gap/5', gap, '/gap/2', '/gap/1']);
});

let root;
const grant = (role) => call('/v3/auth/user/grant', { user: 'ada', role }, root);
const revoke = (role) => call('/v3/auth/user/revoke', { name: 'ada', role }, root);

browserTest('only_the_changes_that_the_roles_allow_are_offered', async (page) => {
  const old = await put('/a/key', 'old');
  await put('/a/key', 'new');
  await put('/b/key', 'other');
  root = await enableAuth();
  await call('/v3/auth/user/add', { name: 'ada', password: 'ada' }, root);
  for (const [name, permType, keys] of [['read-a', 'READ', '/a'], ['read-b', 'READ', '/b'], ['write-a', 'WRITE', '/a']]) {
    await call('/v3/auth/role/add', { name }, root);
    await call('/v3/auth/role/grant', { name, perm: { permType, ...prefix(keys) } }, root);
  }
  await grant('read-a');
  await grant('read-b');
  const offered = async () => (await page.getByRole('button', { name: /^(New key|Edit|Create|Delete|Restore.*)$/ })
    .allInnerTexts()).map((text) => text.trim());

  await page.goto('#/keys?key=/a/key');
  await logIn(page, 'ada');
  await button(page, 'History').click();
  await page.getByRole('button', { name: `rev ${old} ` }).click();
  assert.deepEqual(await offered(), []);
  await page.getByText('Read-only').waitFor();

  await grant('write-a');
  await button(page, 'Edit').waitFor();
  assert.deepEqual(await offered(), ['New key', 'Edit', 'Delete', 'Restore this version']);
  await page.goto('#/keys?key=/b/key');
  await page.locator('.value', { hasText: 'other' }).waitFor();
  assert.deepEqual(await offered(), ['New key']);

  await page.goto('#/keys?key=/a/key');
  await button(page, 'Edit').click();
  await page.getByRole('textbox', { name: 'Value' }).fill('draft');
  await revoke('write-a');
  await button(page, 'New key').waitFor({ state: 'detached' });
  await button(page, 'Save').click();
  await page.getByText('Your roles do not allow changing this key').waitFor();
  assert.equal(await page.getByRole('textbox', { name: 'Value' }).inputValue(), 'draft');
});

browserTest('a_watch_explains_a_change_of_roles', async (page) => {
  await page.goto('#/watch');
  await logIn(page, 'ada');
  await status(page, 'Live').waitFor();
  const revision = await put('/b/1', '', root);
  await expectRows(page, ['/b/1']);
  await revoke('read-b');
  await put('/a/1', '', root);
  const gap = `Your roles have changed. After revision ${revision}, the list has the keys that you may read now.`;
  await expectRows(page, ['/a/1', gap, '/b/1']);

  await revoke('read-a');
  await page.getByText('Your roles do not allow reading this prefix').waitFor();
  await status(page, 'Permission denied').waitFor();
  await put('/a/2', '', root);
  await grant('read-a');
  await expectRows(page, ['/a/2', '/a/1', gap, '/b/1']);
});

browserTest('the_keys_view_explains_a_revoked_role', async (page) => {
  await page.goto('#/keys?key=/a/key');
  await logIn(page, 'ada');
  await page.locator('.value', { hasText: 'new' }).waitFor();
  await revoke('read-a');
  await page.getByText('No access').waitFor();
  await page.getByRole('heading', { name: 'Permission denied' }).waitFor();
  assert.equal(await status(page, 'Live').count(), 0);
});

browserTest('an_expired_login_is_noticed_although_the_stream_continues', async (page) => {
  const expire = async () => {
    await status(page, 'Live').waitFor();
    await page.evaluate(() => sessionStorage.setItem('nightjar.token', 'expired.1'));
    await page.getByText('Your session has expired').waitFor();
  };
  await page.goto('#/watch?prefix=/expiry/');
  await logIn(page, 'root');
  await expire();
  await put('/expiry/1', '', root);
  await logIn(page, 'root');
  await expectRows(page, ['/expiry/1']);
  for (const name of ['Keys', 'Log']) {
    await page.getByRole('link', { name, exact: true }).click();
    await page.locator(`${name.toLowerCase()}-view`).waitFor();
    await expire();
    await logIn(page, 'root');
  }

  await button(page, 'Log out').click();
  await logIn(page, 'ada');
  await page.goto('#/watch?prefix=/expiry/');
  await status(page, 'Permission denied').waitFor();
  assert.equal(await page.locator('tbody tr').count(), 0);
});
