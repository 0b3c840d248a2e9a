/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the Watchers view. */

import assert from 'node:assert/strict';
import http from 'node:http';
import { after } from 'node:test';
import { base64, browserTest, call, enableAuth, logIn, origin, put } from './browser.mjs';

const HOSTILE = '<img src=x onerror=alert(1)>\u202e';
const HOSTILE_ESCAPED = '<img src=x onerror=alert(1)>\\xe2\\x80\\xae';

const streams = [];
after(() => streams.forEach((stream) => stream.destroy()));

/** Opens a stream and resolves at its first response. Nothing reads it. */
function open(method, path, body, token) {
  return new Promise((resolve, reject) => {
    const headers = token ? { Authorization: token } : {};
    streams.push(http.request(origin + path, { method, headers, agent: false }, resolve).on('error', reject).end(body));
  });
}

function watch(request, token) {
  return open('POST', '/v3/watch', JSON.stringify({ create_request: request }), token);
}

function row(page, ...texts) {
  return texts.reduce((rows, hasText) => rows.filter({ hasText }), page.getByRole('row'));
}

browserTest('a_stalled_watcher_is_listed_first_as_a_victim_and_can_be_filtered', async (page) => {
  await page.goto('#/watchers');
  await page.getByRole('heading', { name: 'No watchers' }).waitFor();
  await open('GET', '/nightjar/v1/subscribe?prefix=config/&key=leader');
  await watch({ key: base64('pods/'), range_end: base64('pods0') });
  // Until the backlog is too large for the socket buffers, so that the watcher stays a victim.
  while (Number((await call('/nightjar/v1/admin/watchers')).watchers[0].lag ?? 0) < 30) {
    await put('pods/a', Buffer.alloc(500_000));
  }

  await page.locator('tbody tr').first().filter({ hasText: /pods\/\s+prefix.*Victim/s }).waitFor();
  await row(page, 'config/', 'leader', 'Synced', 'Subscription').waitFor();
  await page.getByRole('figure', { name: 'Watchers by state' }).getByText('Victim 1').waitFor();

  await page.keyboard.press('/');
  await page.keyboard.type('LEAD');
  await row(page, 'pods/').waitFor({ state: 'detached' });
  await row(page, 'leader').waitFor();
  await page.getByRole('button', { name: 'Victim' }).click();
  await page.getByRole('heading', { name: 'No matching watchers' }).waitFor();
});

browserTest('a_paused_list_does_not_change_while_the_charts_do', async (page) => {
  await page.goto('#/watchers');
  await page.getByRole('button', { name: 'Pause' }).click();
  await watch({ key: base64('late') });
  await page.getByRole('figure', { name: 'Watchers by state' }).getByText('Synced 2').waitFor();
  assert.equal(await row(page, 'late').count(), 0);
  await page.getByText('Paused').waitFor();
  await page.keyboard.press('p');
  await row(page, 'late').waitFor();
});

browserTest('polling_stops_when_the_view_is_left', async (page) => {
  await page.clock.install();
  await page.goto('#/watchers');
  await row(page, 'leader').waitFor();
  await page.keyboard.press('2');
  await page.locator('watchers-view').waitFor({ state: 'detached' });
  const polls = [];
  page.on('request', (request) => /metrics|admin\/watchers/.test(request.url()) && polls.push(request.url()));

  // The shell's heartbeat has the same period.
  for (let i = 0; i < 2; i++) {
    await Promise.all([page.waitForResponse('**/v3/auth/status'), page.clock.runFor(2000)]);
  }

  assert.deepEqual(polls, []);
});

browserTest('a_filter_searches_all_watchers_without_waiting_for_the_next_poll', async (page) => {
  await page.clock.install();
  await page.goto('#/watchers');
  await row(page, 'leader').waitFor();
  await page.clock.pauseAt(Date.now() + 60_000);
  await Promise.all([
    page.waitForRequest((request) => request.url().endsWith('admin/watchers') && request.postDataJSON().limit > 200),
    page.getByLabel('Filter').fill('late'),
  ]);
});

browserTest('only_root_sees_the_list_and_hostile_names_are_escaped', async (page) => {
  const root = await enableAuth();
  await call('/v3/auth/user/add', { name: 'plain', password: 'plain' }, root);
  await call('/v3/auth/user/add', { name: HOSTILE, password: 'secret' }, root);
  await call('/v3/auth/user/grant', { user: HOSTILE, role: 'root' }, root);
  const { token } = await call('/v3/auth/authenticate', { name: HOSTILE, password: 'secret' });
  await watch({ key: base64(HOSTILE + 'x'.repeat(100_000)) }, token);

  await page.goto('#/watchers');
  await logIn(page, 'plain');
  await page.getByRole('heading', { name: 'The list of watchers needs the root role' }).waitFor();
  await page.getByRole('figure', { name: 'Watchers by state' }).getByText('Synced 1').waitFor();

  await page.getByRole('button', { name: 'Log out' }).click();
  await logIn(page, 'root');
  const hostile = row(page, 'truncated');
  await hostile.waitFor();
  assert.equal(await hostile.getByText(HOSTILE_ESCAPED).count(), 2);
});
