/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of times and authors in the Keys and Watch views. */

import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { base64, browserTest, call, enableAuth, logIn, put, remove } from './browser.mjs';

/** Differs from UTC, and has no daylight saving time. */
const ZONE = { timezoneId: 'Asia/Kolkata' };

const row = (page, name) => page.getByRole('treeitem', { name, exact: true });
const button = (page, name) => page.getByRole('button', { name, exact: true });
const live = (page) => page.getByText('Live', { exact: true }).waitFor();
const local = (millis) => new Date(millis).toLocaleString('sv', { timeZone: ZONE.timezoneId });

async function lastChangeTime(key, token) {
  const { entries } = await call('/nightjar/v1/history/log', { range: { key: base64(key) } }, token);
  return Number(entries[0].time_ms);
}

/** Waits until the next second has begun, and returns its start. */
async function nextSecond() {
  const start = (Math.floor(Date.now() / 1000) + 1) * 1000;
  while (Date.now() <= start) {
    await setTimeout(start + 1 - Date.now());
  }
  return start;
}

async function showTime(page, millis) {
  // Playwright requires the normalized form, which omits zero seconds.
  await page.getByLabel('As of').fill(local(millis).replace(' ', 'T').replace(/:00$/, ''));
  await button(page, 'Show').click();
}

browserTest('keys_are_shown_and_restored_as_they_were_at_the_start_of_a_second', async (page) => {
  await put('/then/gone', 'lost');
  const revision = await put('/then/kept', 'old');
  const time = await nextSecond();
  await put('/then/kept', 'new');
  await remove('/then/gone');
  await put('/then/later', '');
  await put('/then/latest', '');

  await page.goto('#/keys?key=/then/kept');
  await row(page, '/then/ 3').waitFor();
  await showTime(page, time);
  await page.getByText(`as of ${local(time)}, at revision ${revision}.`).waitFor();
  await page.reload();
  await row(page, '/then/ 2').waitFor();
  await page.locator('.value', { hasText: 'old' }).waitFor();
  assert.equal(await button(page, 'Edit').count(), 0);
  assert.ok(await button(page, 'New key').isDisabled());

  await page.getByRole('searchbox').fill('n/gone');
  await row(page, '/then/gone').click();
  await button(page, 'History').click();
  await button(page, 'Restore this version').click();
  await button(page, 'Restore').click();
  await live(page);
  await page.locator('.value', { hasText: 'lost' }).waitFor();
  assert.equal(await page.getByLabel('As of').inputValue(), '');
}, ZONE);

browserTest('a_time_that_is_not_available_names_the_oldest_one', async (page) => {
  await page.goto('#/keys?at=nonsense');
  await page.getByText('The time in the address is not valid').waitFor();
  await showTime(page, Date.UTC(2020, 0));
  await page.getByText('No revision is known to be that old').waitFor();

  const time = await nextSecond();
  await showTime(page, time);
  await row(page, '/then/ 4').waitFor();
  const revision = await put('/oldest', '');
  await call('/v3/kv/compaction', { revision });
  const oldest = Math.ceil(await lastChangeTime('/oldest') / 1000) * 1000;
  await page.getByText(`has been compacted. The oldest available time is ${local(oldest)}.`).waitFor();
  await showTime(page, oldest);
  await page.getByText(`, at revision ${revision}.`).waitFor();
  await page.getByRole('link', { name: 'Back to now' }).click();
  await live(page);
}, ZONE);

browserTest('a_future_time_moves_to_a_newer_revision_after_a_compaction_and_once_it_has_passed', async (page) => {
  const time = Date.now() + 3_600_000;
  await put('/soon', 'first');
  await page.goto(`#/keys?key=/soon&at=${new Date(time).toISOString()}`);
  await page.locator('.value', { hasText: 'first' }).waitFor();

  await call('/v3/kv/compaction', { revision: await put('/soon', 'second') });
  await page.locator('.value', { hasText: 'second' }).waitFor();

  const revision = await put('/soon', 'third');
  await page.clock.setFixedTime(time);
  await page.getByText(`, at revision ${revision}.`).waitFor();
  await page.locator('.value', { hasText: 'third' }).waitFor();
});

browserTest('a_history_is_listed_without_times_and_says_why', async (page) => {
  const revision = await put('/bare', '');
  const cases = [
    [{ json: { entries: [{ revision }] } }, 'No time recorded'],
    [{ status: 503, json: { code: 14, message: 'etcdserver: no leader' } }, 'times and authors: etcdserver: no leader'],
  ];
  await page.goto('#/keys?key=/bare');
  for (const [response, text] of cases) {
    await page.route('**/history/log', (route) => route.fulfill(response));
    await button(page, 'History').click();
    await page.getByText(text).waitFor();
    assert.equal(await page.locator('.revision').count(), 1);
    await button(page, 'Value').click();
  }
});

browserTest('a_narrow_watch_shows_the_whole_key_and_its_author', async (page) => {
  const key = '/registry/deployments/kube-system/a-name-that-needs-a-second-line';
  await page.goto('#/watch');
  await live(page);
  await put(key, '');
  await page.locator('.author', { hasText: /^127\.0\.0\.1:\d+$/ }).waitFor();
  const { x, width } = await page.getByRole('link', { name: key }).boundingBox();
  assert.ok(width > 300 && x + width <= 390, `from ${x}, ${width} wide`);
}, { viewport: { width: 390, height: 800 } });

browserTest('authors_are_shown_as_text_and_only_with_write_permission', async (page) => {
  const name = '<img src=x onerror=alert(1)>\u202e';
  const root = await enableAuth();
  await call('/v3/auth/role/add', { name: 'team' }, root);
  for (const [permType, key] of [['READWRITE', '/who/own'], ['READ', '/who/other']]) {
    await call('/v3/auth/role/grant', { name: 'team', perm: { permType, key: base64(key) } }, root);
  }
  await call('/v3/auth/user/add', { name, password: 'secret' }, root);
  await call('/v3/auth/user/grant', { user: name, role: 'team' }, root);
  const { token } = await call('/v3/auth/authenticate', { name, password: 'secret' });
  await page.goto('');
  await logIn(page, name, 'secret');
  await live(page);

  const cases = [['/who/own', token, ['<img src=x onerror=alert(1)>\\xe2\\x80\\xae']], ['/who/other', root, []]];
  for (const [key, writer, authors] of cases) {
    const check = async (view) => {
      await page.locator(`${view} time`, { hasText: local(await lastChangeTime(key, root)) }).waitFor();
      assert.deepEqual(await page.locator('.author').allTextContents(), authors);
      assert.equal(await page.getByText('You need write permission to see authors').count(), 1 - authors.length);
    };
    await page.goto(`#/watch?prefix=${key}`);
    await live(page.locator('watch-view'));
    await put(key, '', writer);
    await check('watch-view');
    await page.getByRole('link', { name: key }).click();
    await button(page, 'History').click();
    await check('key-history');
  }
}, ZONE);
