/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the shell, the Watch view, server restarts and authentication. */

import assert from 'node:assert/strict';
import { base64, browserTest, call, enableAuth, logIn, origin, put, putAll, remove, server } from './browser.mjs';

const live = (page) => page.getByText('Live', { exact: true }).waitFor();

browserTest('a_browser_at_the_root_gets_the_console_and_navigates_by_keyboard', async (page) => {
  await page.goto(origin);
  await page.getByRole('link', { name: 'Watch', exact: true }).waitFor();
  await page.keyboard.press('2');
  await page.waitForURL(`${origin}/console/#/watch`);
  await page.keyboard.press('?');
  await page.getByRole('heading', { name: 'Keyboard shortcuts' }).waitFor();
});

browserTest('the_chosen_theme_survives_a_reload', async (page) => {
  await page.goto('');
  await page.getByRole('button', { name: 'Switch the theme' }).click();
  await page.reload();
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), 'dark');
});

browserTest('a_watch_resumes_after_a_pause_and_reports_compacted_events', async (page) => {
  await page.goto('#/watch');
  await page.getByLabel('Prefix').fill('/tail/');
  await page.keyboard.press('Enter');
  await page.waitForURL(/prefix=\/tail\//);
  await live(page);
  await put('/other', '');
  await put('/tail/<i>', '<img src=x onerror=alert(1)>');
  await page.getByText('<img src=x').waitFor();

  await page.keyboard.press('p');
  await remove('/tail/<i>');
  await page.keyboard.press('p');
  await page.getByText('DELETE', { exact: true }).waitFor();

  await page.keyboard.press('p');
  const lost = await put('/tail/lost', '');
  const compacted = await put('/other', '');
  await call('/v3/kv/compaction', { revision: compacted });
  await page.keyboard.press('p');
  await page.getByText(`revisions ${lost} to ${compacted} are missing`).waitFor();
  await put('/tail/after', '');
  await page.getByText('3 events').waitFor();
  assert.deepEqual(await page.locator('tbody a').allInnerTexts(), ['/tail/after', '/tail/<i>', '/tail/<i>']);

  await page.keyboard.press('c');
  await putAll(Array.from({ length: 600 }, (_, i) => [`/tail/${i}`, '']));
  await page.getByText('600 events, showing the latest 500').waitFor();
  assert.equal(await page.locator('tbody tr').count(), 500);
});

browserTest('a_watch_takes_a_pattern_only_if_asked_to', async (page) => {
  const watch = async (kind, text) => {
    await page.getByLabel('Select keys by').selectOption(kind);
    await page.getByRole('textbox', { name: kind }).fill(text);
    await page.keyboard.press('Enter');
  };
  const expectEvents = async (expected) => {
    await live(page);
    await putAll(['/glob/*/é', '/glob/a/b/é', '/glob/a/é', '/glob/a/x'].map((key) => [key, '']));
    await page.locator('tbody tr').first().waitFor();
    assert.deepEqual((await page.locator('tbody a').allInnerTexts()).sort(), expected);
  };
  await page.goto('#/watch');
  await watch('Prefix', '/glob/*');
  await expectEvents(['/glob/*/é']);

  await watch('Pattern', '/glob/*/é');
  await page.waitForURL(/#\/watch\?match=\/glob\/%2A\/%C3%A9$/);
  await expectEvents(['/glob/*/é', '/glob/a/é']);

  await watch('Pattern', '/**/\\x2a/é');
  await page.reload();
  assert.equal(await page.getByLabel('Select keys by').inputValue(), 'pattern');
  assert.equal(await page.getByRole('textbox', { name: 'Pattern' }).inputValue(), '/**/\\x2a/é');
  await expectEvents(['/glob/*/é']);

  await watch('Pattern', '/glob/a**');
  await page.getByText('** must be a whole segment').waitFor();
  await page.getByText('Rejected', { exact: true }).waitFor();
  await page.goBack();
  await live(page);
});

browserTest('views_recover_from_a_server_restart', async (page) => {
  const watch = await page.context().newPage();
  await watch.goto('#/watch?prefix=/restart');
  await live(watch);
  await put('/restart', 'before');
  await page.goto('#/keys?key=/restart');
  await page.getByText('before').waitFor();
  await page.getByRole('searchbox').fill('restart');
  await page.getByText('Found 1 key').waitFor();

  await server('kill');
  await page.getByText('Disconnected').waitFor();
  await server('start');
  await put('/restart', 'after');

  await page.getByText('Disconnected').waitFor({ state: 'detached' });
  await page.getByText('after', { exact: true }).waitFor();
  await live(page);
  await page.getByText('May be outdated. Search again').click();
  await page.getByText('Found 1 key').waitFor();
  await watch.getByText('after', { exact: true }).waitFor();
  assert.deepEqual(await watch.locator('tbody span.bytes').allInnerTexts(), ['after', 'before']);
});

browserTest('enabling_authentication_asks_for_a_login', async (page) => {
  await page.goto('');
  await live(page);
  await enableAuth();
  await logIn(page, 'root', 'wrong');
  await page.getByText('authentication failed').waitFor();
  await logIn(page, 'root');
  await page.getByRole('treeitem', { name: '/restart' }).waitFor();

  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  assert.equal(await page.locator('keys-view').count(), 0);
});

browserTest('a_user_browses_what_the_roles_allow_and_keeps_an_edit_when_the_token_ends', async (page) => {
  const { token } = await call('/v3/auth/authenticate', { name: 'root', password: 'root' });
  const permissions = [
    { permType: 'READWRITE', key: base64('/team/a/'), range_end: base64('/team/a0') },
    { permType: 'READ', key: base64('/team/b/shared') },
    { permType: 'WRITE', key: base64('/team/b/secret') },
  ];
  await call('/v3/auth/role/add', { name: 'team' }, token);
  for (const perm of permissions) {
    await call('/v3/auth/role/grant', { name: 'team', perm }, token);
  }
  await call('/v3/auth/user/add', { name: 'ada', password: 'ada' }, token);
  await call('/v3/auth/user/grant', { user: 'ada', role: 'team' }, token);
  await put('/team/b/shared', '', token);
  await put('/team/b/secret', '', token);

  await page.goto('#/keys?key=/team/b/secret');
  await logIn(page, 'ada');
  await page.getByText('Permission denied').waitFor();
  await page.getByRole('treeitem', { name: 'shared' }).waitFor();
  await put('/team/a/own', 'old', token);
  await page.getByRole('treeitem', { name: '/team/ 2' }).waitFor();

  await page.goto('#/keys?key=/team/a/own');
  await page.getByRole('button', { name: 'Edit' }).click();
  await page.getByRole('textbox', { name: 'Value' }).fill('new');
  await Promise.all([page.waitForEvent('dialog'), page.getByRole('button', { name: 'Log out' }).click()]);
  await call('/v3/auth/user/changepw', { name: 'ada', password: 'changed' }, token);
  await logIn(page, 'ada', 'changed');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.locator('.value', { hasText: 'new' }).waitFor();
});

browserTest('a_pattern_needs_permission_for_its_literal_prefix', async (page) => {
  const { token } = await call('/v3/auth/authenticate', { name: 'root', password: 'root' });
  await page.goto('#/watch?match=/team/*/own');
  await logIn(page, 'ada', 'changed');
  await page.getByText('This pattern needs read permission for all keys that start with /team/.').waitFor();

  await page.goto('#/watch?match=/team/%5Cx61/o*');
  await live(page);
  await put('/team/a/own', 'matched', token);
  await page.locator('tbody tr', { hasText: 'matched' }).locator('.author', { hasText: 'root' }).waitFor();
});
