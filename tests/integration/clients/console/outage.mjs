/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Tests of a failing cluster. It has three voters and a learner, whose URL is the second argument. Each `kill` stops
 * another voter, beginning with the one whose disk is full.
 */

import assert from 'node:assert/strict';
import { base64, browserTest, call, enableAuth, logIn, server } from './browser.mjs';

const learner = process.argv[3];

const alert = (page, hasText) => page.getByRole('alert').filter({ hasText });
const rows = (page, hasText) => page.getByRole('row').filter({ hasText });
const figure = (page, tone, hasText) => page.locator(`.stats > .${tone}`).filter({ hasText });

browserTest('a_member_with_a_full_disk_is_not_up', async (page) => {
  await page.goto('#/cluster');
  await rows(page, 'Disk full').waitFor();
  assert.equal(await rows(page, 'Disk full').locator('.ok').count(), 0);
  await alert(page, /The disk of member \w+ is full\. Enlarge the disk/).waitFor();
  await figure(page, 'warning', '1 unhealthy').waitFor();
  assert.equal(await page.locator('.banner').count(), 0); // the others accept writes
});

browserTest('an_alarm_is_shown_outside_the_cluster_view_until_it_is_disarmed', async (page) => {
  const { header } = await call('/v3/maintenance/status');
  const change = (action) => call('/v3/maintenance/alarm', { action, alarm: 'NOSPACE', memberID: header.member_id });
  await page.goto('#/keys');
  await page.locator('.host.ok').waitFor();

  await change('ACTIVATE');
  await alert(page, 'NOSPACE alarm').locator('code', { hasText: 'nightjar ctl usage' }).waitFor();
  await page.locator('.host.danger').waitFor();
  await change('DEACTIVATE');
  await alert(page, 'NOSPACE alarm').waitFor({ state: 'detached' });
});

browserTest('a_learner_says_why_it_rejects_requests', async (page) => {
  await page.goto(`${learner}/console/`);
  await alert(page, 'This member is a learner').waitFor();
});

browserTest('a_lost_quorum_differs_from_a_dead_member_and_leaves_the_leases_visible', async (page) => {
  await call('/v3/lease/grant', { ID: 0xa, TTL: 7200 });
  await call('/v3/kv/put', { key: base64('/team/job/a'), lease: 0xa });
  const token = await enableAuth();
  await call('/v3/auth/role/add', { name: 'team' }, token);
  const perm = { permType: 'READ', key: base64('/team/'), range_end: base64('/team0') };
  await call('/v3/auth/role/grant', { name: 'team', perm }, token);
  await call('/v3/auth/user/add', { name: 'ada', password: 'ada' }, token);
  await call('/v3/auth/user/grant', { user: 'ada', role: 'team' }, token);
  const ada = await page.context().newPage();
  await ada.goto('#/cluster');
  await logIn(ada, 'ada');
  await rows(ada, 'this member').waitFor();
  await page.goto('#/cluster');
  await logIn(page, 'root');
  await rows(page, 'this member').waitFor();

  await server('kill');
  await figure(page, 'warning', '1 not responding').waitFor();
  await rows(page, 'Not responding').getByText('Voter').waitFor();
  await page.locator('.host.ok').waitFor();

  await server('kill');
  await figure(page, 'danger', 'no quorum').waitFor();
  await page.locator('.banner.danger', { hasText: 'This member has no leader' }).waitFor();
  await rows(page, 'this member').getByText('No leader').waitFor();

  for (const [tab, location] of [[page, '#/leases'], [page, '#/leases?id=a'], [ada, '#/leases']]) {
    await tab.goto(location);
    await tab.reload();
    await rows(tab, 'TTL unknown').getByText('/team/job/a').waitFor();
    await tab.getByRole('region', { name: 'List of locks' }).getByText('000000000000000a').waitFor();
    await alert(tab, 'the times to live and the names of holders are unknown').waitFor();
  }
  await ada.goto('#/keys');
  await ada.getByRole('treeitem', { name: '/team/' }).waitFor();

  await page.goto(`${learner}/console/`);
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  await alert(page, 'This member has no leader').waitFor();
});
