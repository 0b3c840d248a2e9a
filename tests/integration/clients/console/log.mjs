/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the Log view. The argument after the server is the `nightjar` command. */

import assert from 'node:assert/strict';
import { base64, browserTest, call, enableAuth, logIn, put, putAll, remove } from './browser.mjs';
import { undo } from './undo.mjs';

const changes = (page) => page.locator('.change');
const change = (page, pattern) => changes(page).filter({ hasText: new RegExp(pattern.replaceAll(' ', '\\s*')) });
const revisions = (page, count) => page.locator('footer').getByText(new RegExp(`^${count} revisions?$`)).waitFor();
const prefix = (name) => ({ key: base64(`${name}/`), range_end: base64(`${name}0`) });

browserTest('a_prefix_that_was_deleted_earlier_is_found_and_brought_back', async (page) => {
  await putAll(Array.from({ length: 250 }, (_, i) => [`/config/${i}`, `value ${i}`]));
  await call('/v3/kv/deleterange', prefix('/config'));
  await page.goto('#/watch?prefix=/config/');
  await page.getByRole('link', { name: 'the log' }).click();

  await change(page, '127.0.0.1:\\d+ Deleted 250 keys under /config/').click();
  await page.locator('del', { hasText: 'value 0' }).waitFor();
  await page.getByText('and 150 more keys').waitFor();
  await page.getByRole('button', { name: '/config/10 Deleted' }).click();
  await page.locator('del', { hasText: 'value 10' }).waitFor();
  await undo(page);

  assert.equal((await call('/v3/kv/range', { ...prefix('/config'), count_only: true })).count, '250');
  await page.keyboard.press('p');
  await changes(page).first().getByText('Put').waitFor();
});

browserTest('the_command_is_safe_for_any_key_and_warns_of_later_changes', async (page) => {
  const keys = ["-it's $(false) <img src=x onerror=alert(1)>", Buffer.from("\xff'\n\\$(false)", 'latin1'), '~\u00e9'];
  await page.goto('#/log');
  for (const key of keys) {
    await put(key, 'good');
    const revision = await put(key, 'bad');
    await change(page, `rev ${revision}\\b`).click();
    await page.locator('ins', { hasText: 'bad' }).waitFor();
    await undo(page);
    assert.equal((await call('/v3/kv/range', { key: base64(key) })).kvs[0].value, base64('good'));

    await page.getByText('have changed again').waitFor();
    await page.getByRole('button', { name: 'Resume' }).click();
  }
});

browserTest('the_command_leaves_other_keys_alone', async (page) => {
  await putAll([['/left/a', ''], ['/right/b', '']]);
  await put('/left/a2', '');
  await page.goto('#/log');
  await change(page, 'Put 2 keys').click();
  await undo(page);
  const count = async (key) => (await call('/v3/kv/range', { key: base64(key) })).count ?? '0';
  assert.deepEqual(await Promise.all(['/left/a', '/right/b', '/left/a2'].map(count)), ['0', '0', '1']);
});

browserTest('the_command_for_many_keys_names_their_prefix', async (page) => {
  await put('/many/other', '');
  await putAll(Array.from({ length: 21 }, (_, i) => [`/many/key${i}`, '']));
  await put('/many/other', 'later');
  await page.goto('#/log?prefix=/many/');
  await change(page, 'Put 21 keys').click();
  await undo(page);
  const { kvs } = await call('/v3/kv/range', prefix('/many'));
  assert.deepEqual(kvs.map(({ value }) => atob(value)), ['later']);
  await page.getByText('Keys with this prefix have changed again').waitFor();
});

browserTest('a_deleted_key_that_had_a_lease_says_so', async (page) => {
  const { ID } = await call('/v3/lease/grant', { TTL: 600 });
  await call('/v3/kv/put', { key: base64('/leased'), lease: ID });
  await call('/v3/lease/revoke', { ID });
  await page.goto('#/log?prefix=/leased');
  await change(page, 'Deleted').click();
  await page.getByText('The key had a lease').waitFor();
});

browserTest('a_huge_revision_is_not_read_to_its_end', async (page) => {
  await putAll([...Array.from({ length: 41_000 }, (_, i) => [`/huge/a/${i}`, '']), ['/huge/z', '']]);
  await call('/v3/kv/deleterange', prefix('/huge'));
  await page.goto('#/log?prefix=/hug');
  await change(page, 'Deleted at least 40,000 keys under /huge/ $').click();
  assert.match(await page.locator('.command').textContent(), / \/huge\/$/);
});

browserTest('filters_select_changes_and_older_ones_come_page_by_page', async (page) => {
  await put('/busy/rare', '');
  const deletion = await remove('/busy/rare');
  for (let i = 0; i < 70; i++) {
    await put('/busy/key', `${i}`);
  }
  await page.goto('#/log?prefix=/busy/');
  await revisions(page, 50);
  await page.getByRole('button', { name: 'Show older changes' }).click();
  await revisions(page, 72);

  await page.getByLabel('Kind').selectOption('Deletes');
  await revisions(page, 1);
  await change(page, `rev ${deletion} \\S+ Deleted /busy/rare`).waitFor();
  const time = Date.parse(await changes(page).locator('time').getAttribute('title'));
  const at = (millis) => new Date(millis).toISOString();
  const cases = [
    ['author=127.0.0.2', 0], ['author=127.0.0.1', 1],
    [`since=${at(time + 1)}`, 0], [`since=${at(time)}`, 1],
    [`until=${at(time)}`, 0], [`until=${at(time + 1)}`, 1],
  ];
  for (const [filter, count] of cases) {
    await page.goto(`#/log?prefix=/busy/&kind=delete&${filter}`);
    await (count ? revisions(page, count) : page.getByText('No matching changes').waitFor());
  }
});

browserTest('compacted_history_offers_no_command', async (page) => {
  await put('/old', 'first');
  await put('/old', 'second');
  await page.goto('#/log?prefix=/old');
  await change(page, '/old').first().click();
  await page.locator('.command').waitFor();
  await call('/v3/kv/compaction', { revision: await put('/new', '') });
  await page.getByText('only from a backup').waitFor();

  await page.reload();
  await change(page, '/old').click();
  await page.getByText('The previous value has been compacted').waitFor();
  await page.locator('.value', { hasText: 'second' }).waitFor();
  await page.getByText('only from a backup').waitFor();
});

browserTest('a_user_sees_the_changes_of_all_permitted_ranges_in_order', async (page) => {
  const root = await enableAuth();
  await call('/v3/auth/role/add', { name: 'team' }, root);
  for (const [permType, name] of [['READWRITE', '/team/a'], ['READ', '/team/c']]) {
    await call('/v3/auth/role/grant', { name: 'team', perm: { permType, ...prefix(name) } }, root);
  }
  await call('/v3/auth/user/add', { name: 'ada', password: 'ada' }, root);
  await call('/v3/auth/user/grant', { user: 'ada', role: 'team' }, root);
  for (const key of ['a/1', 'c/1', 'b/1', 'a/2']) {
    await put(`/team/${key}`, '', root);
  }

  await page.goto('#/log?prefix=/team/');
  await logIn(page, 'ada');
  await revisions(page, 3);
  assert.deepEqual(await changes(page).locator('.bytes').allTextContents(), ['/team/a/2', '/team/c/1', '/team/a/1']);
  assert.deepEqual(await page.locator('.author').allTextContents(), ['root', 'root']);
  await page.getByText('Limited by your roles').waitFor();
  await page.getByText('You need write permission to see authors').waitFor();

  await change(page, '/team/c/1').click();
  await page.getByText('Your roles do not allow changing these keys').waitFor();
  assert.equal(await page.locator('.command').count(), 0);
  await change(page, '/team/a/2').click();
  await page.locator('.command').waitFor();
  await call('/v3/auth/user/revoke', { name: 'ada', role: 'team' }, root);
  await page.locator('.command').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Resume' }).click();
  await page.getByText('Your roles do not allow reading this prefix').waitFor();
  assert.equal(await page.getByText('Live', { exact: true }).count(), 0);
});

browserTest('a_user_with_a_permission_for_one_key_can_undo_its_change', async (page) => {
  const root = (await call('/v3/auth/authenticate', { name: 'root', password: 'root' })).token;
  const key = base64('/bob');
  await call('/v3/auth/role/add', { name: 'bob' }, root);
  await call('/v3/auth/role/grant', { name: 'bob', perm: { permType: 'READWRITE', key } }, root);
  await call('/v3/auth/user/add', { name: 'bob', password: 'bob' }, root);
  await call('/v3/auth/user/grant', { user: 'bob', role: 'bob' }, root);
  await put('/bob', 'good', root);
  const revision = await put('/bob', 'bad', root);

  await page.goto('#/log');
  await logIn(page, 'bob');
  await change(page, `rev ${revision}\\b`).click();
  await undo(page, { password: 'bob' });
  assert.equal((await call('/v3/kv/range', { key }, root)).kvs[0].value, base64('good'));
});
