/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the Leases view. */

import assert from 'node:assert/strict';
import { base64, browserTest, call, enableAuth, logIn, putAll, remove } from './browser.mjs';

const HTML = '<img src=x onerror=alert(1)>';

const grant = (ID) => call('/v3/lease/grant', { ID, TTL: 7200 });
const attach = (key, lease) => call('/v3/kv/put', { key: base64(key), lease });
const table = (page, name) => page.getByRole('region', { name: `List of ${name}` });
const shown = (id) => id.toString(16).padStart(16, '0');

/** Waits for a row that matches a pattern, in which a space stands for any white space or none. */
const row = (page, name, pattern) =>
  table(page, name).getByRole('row').filter({ hasText: new RegExp(pattern.replaceAll(' ', '\\s*'), 's') }).waitFor();

browserTest('a_lock_shows_its_holder_and_its_waiters_in_order', async (page) => {
  await page.goto('#/leases');
  await page.getByText('No leases found').waitFor();
  await Promise.all([0xa, 0xb, 0xc, 0xd].map(grant));
  await call('/v3/lock/lock', { name: base64('/team/job'), lease: 0xc });
  await attach('/team/job/b', 0xb);
  await attach('/team/job/a', 0xa);
  await attach(`/private/${HTML}/a`, 0xa);
  await attach('/team/not-a-lock/b', 0xc);

  const queue = [0xc, 0xb, 0xa].map((id, index) => `127.0.0.1:.* ${shown(id)} rev ${index + 2}`);
  await row(page, 'locks', `/team/job ${queue.join(' ')}`);
  await page.getByText('2 locks').waitFor();
  await row(page, 'leases', `${shown(0xc)} TTL .* of 2h /team/job/c /team/not-a-lock/b`);
  await row(page, 'leases', `${shown(0xd)} TTL .* None`);
  assert.equal(await page.locator('main img').count(), 0);

  await call('/v3/lease/revoke', { ID: 0xc });
  await row(page, 'locks', `/team/job [^/]* acquired .* ${shown(0xb)} rev 3 .* joined .* ${shown(0xa)}`);
  await page.getByText('3 leases').waitFor();

  await page.getByRole('link', { name: '/team/job/a' }).click();
  await page.locator('lease-status').getByRole('link').click();
  await page.getByRole('heading', { name: `Lease ${shown(0xa)}` }).waitFor();
  await row(page, 'leases', `${shown(0xa)} TTL .* /private/<img.* /team/job/a`);
  await page.goto('#/leases?id=c');
  await page.getByText('Expired').waitFor();
});

browserTest('a_lock_is_held_since_its_last_holder_released_it', async (page) => {
  const time = async (key) => {
    const { entries } = await call('/nightjar/v1/history/log', { range: { key: base64(key) } });
    return new Date(Number(entries[0].time_ms)).toISOString();
  };
  await Promise.all([1, 2, 3].map(grant));
  await attach('/vote/1', 1);
  await call('/v3/kv/put', { key: base64('/vote/2'), lease: 2, value: base64('node-2') });
  await attach('/vote/3', 3);
  await call('/v3/lease/revoke', { ID: 1 });
  const { header } = await call('/v3/lease/revoke', { ID: 3 });
  const since = (text, iso) => table(page, 'locks').getByText(text).getByTitle(iso).waitFor();

  await page.goto('#/leases?prefix=/vote/');
  await row(page, 'locks', '/vote node-2 127.0.0.1:');
  await since('acquired', await time('/vote/1'));

  await call('/v3/kv/compaction', { revision: header.revision });
  await page.reload();
  await since('joined', await time('/vote/2'));
  await call('/v3/lease/revoke', { ID: 2 });
});

browserTest('no_rendering_shows_a_holder_without_its_name', async (page) => {
  await Promise.all([4, 5].map(grant));
  for (const lease of [4, 5]) {
    await call('/v3/kv/put', { key: base64(`/named/${lease}`), lease, value: base64(`node-${lease}`) });
  }
  await page.addInitScript(() => {
    window.holders = new Set();
    new MutationObserver(() => {
      const cell = document.querySelector('[aria-label="List of locks"] td:nth-child(2):has(a)');
      window.holders.add(cell && (/node-\d/.exec(cell.textContent)?.[0] ?? 'unnamed'));
    }).observe(document, { subtree: true, childList: true, characterData: true });
  });

  await page.goto('#/leases?prefix=/named/');
  await row(page, 'locks', 'node-4');
  await call('/v3/lease/revoke', { ID: 4 });
  await row(page, 'locks', 'node-5');

  assert.deepEqual(await page.evaluate(() => [...window.holders].filter(Boolean)), ['node-4', 'node-5']);
});

browserTest('without_a_quorum_a_holder_is_shown_by_its_lease', async (page) => {
  const noLeader = { status: 503, json: { code: 14, message: 'etcdserver: no leader' } };
  await page.route(/history\/log|timetolive/, (route) => route.fulfill(noLeader));
  await page.goto('#/leases?prefix=/named/');
  await row(page, 'locks', `/named ${shown(5)}`);
  await page.getByRole('alert').getByText('no leader').waitFor();

  await page.unrouteAll();
  await row(page, 'locks', 'node-5');
  await call('/v3/lease/revoke', { ID: 5 });
});

browserTest('a_read_that_took_long_does_not_freeze_the_list', async (page) => {
  await page.clock.install();
  await page.route('**/v3/kv/range', async (route) => {
    await page.clock.fastForward(20_000);
    await route.continue();
  }, { times: 1 });
  await page.goto('#/leases?prefix=/late/');
  await page.getByText('No leases found').waitFor();

  await attach('/late/key', 0xb);
  await page.clock.fastForward(30_000);
  await row(page, 'leases', '/late/key');
  await remove('/late/key');
});

browserTest('an_older_key_under_the_name_of_a_lock_is_shown_as_its_holder', async (page) => {
  await attach('/team/b', 0xb);
  await page.goto('#/leases?prefix=/team/');
  await row(page, 'locks', `/team .* /team/job/b Other key .* /team/job/a Other key .* ${shown(0xb)}`);
});

browserTest('thousands_of_leases_are_shown_page_by_page', async (page) => {
  const ids = Array.from({ length: 2000 }, (_, i) => 0x1000 + i);
  for (let start = 0; start < ids.length; start += 100) {
    const batch = ids.slice(start, start + 100);
    await Promise.all(batch.map(grant));
    const success = batch.map((lease) => ({ request_put: { key: base64(`/queue/${lease.toString(16)}`), lease } }));
    await call('/v3/kv/txn', { success });
  }
  const asked = new Set();
  page.on('request', (request) => request.url().endsWith('timetolive') && asked.add(request.postDataJSON().ID));

  await page.goto('#/leases');
  await page.getByText('1–25 of 2,003 leases').waitFor();
  await page.getByText('and 1,990 more waiters').waitFor();
  await table(page, 'leases').getByRole('button', { name: 'Next' }).click();
  await row(page, 'leases', `${shown(0x1000 + 46)} TTL`);
  assert.ok(asked.size <= 50, `asked for ${asked.size} leases`);

  await page.getByLabel('Prefix').fill('/queue/17cf');
  await page.keyboard.press('Enter');
  await page.getByText('1 lease', { exact: true }).waitFor();
  await row(page, 'locks', `/queue [^/]* ${shown(0x1000)} rev`);
});

browserTest('a_scan_that_stops_at_its_limit_says_so', async (page) => {
  await putAll(Array.from({ length: 100_000 }, (_, i) => [`/bulk/${i}`, '']));
  await page.goto('#/leases');
  await page.getByText('too many keys to scan').waitFor();
  await row(page, 'leases', `${shown(0xb)} TTL .* None found`);
  await page.getByRole('link', { name: shown(0xb) }).click();
  await row(page, 'leases', '/team/b /team/job/b');
});

browserTest('a_user_sees_the_leases_and_locks_that_the_roles_allow', async (page) => {
  const token = await enableAuth();
  await call('/v3/auth/role/add', { name: 'team' }, token);
  const perm = { permType: 'READ', key: base64('/team/'), range_end: base64('/team0') };
  await call('/v3/auth/role/grant', { name: 'team', perm }, token);
  await call('/v3/auth/role/grant', { name: 'team', perm: { permType: 'READ', key: base64('/queue/1001') } }, token);
  await call('/v3/auth/user/add', { name: 'ada', password: 'ada' }, token);
  await call('/v3/auth/user/grant', { user: 'ada', role: 'team' }, token);
  await call('/v3/auth/user/add', { name: 'bob', password: 'bob' }, token);

  await page.goto('#/leases');
  await logIn(page, 'ada');
  await page.getByText('Limited by your roles').waitFor();
  await page.getByText('3 leases').waitFor();
  await row(page, 'locks', `/team/job joined .* ${shown(0xb)} rev 3`);
  await row(page, 'locks', '/queue Your roles do not allow');
  await page.goto('#/leases?id=a');
  await page.getByText('1 lease', { exact: true }).waitFor();
  await row(page, 'leases', `${shown(0xa)} TTL .* of 2h /team/job/a $`);

  await page.goto('#/leases');
  await page.getByRole('button', { name: 'Log out' }).click();
  await logIn(page, 'bob');
  await page.getByText('None of the keys that you may read has a lease').waitFor();
});
