/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the Cluster view. The cluster has a voter, a replica with a hostile name and a stopped learner. */

import assert from 'node:assert/strict';
import { browserTest, call, enableAuth, logIn, put, server } from './browser.mjs';

const VERSION = /\s\d+\.\d+\.\d+(-\S+)?\s/;

function row(page, ...texts) {
  return texts.reduce((rows, hasText) => rows.filter({ hasText }), page.getByRole('row'));
}

/** Returns a scrape with the cumulative counts of puts up to 1 ms, up to 2 ms, and in all. */
function scrape(startTime, ...counts) {
  const buckets = ['0.001', '0.002', '+Inf'].map((bound, i) =>
    `etcd_server_request_duration_seconds_bucket{success="true",type="Put",le="${bound}"} ${counts[i]}`);
  return [`process_start_time_seconds ${startTime}`, ...buckets].join('\n');
}

browserTest('members_are_shown_with_their_roles_and_states', async (page) => {
  await page.goto('#/cluster');
  await row(page, 'Leader', 'this member', VERSION, 'Up', 'of 2.0 GiB').waitFor();
  await row(page, 'Read replica', '<script>alert(1)</script>\\xe2\\x80\\xae', VERSION, 'Up').waitFor();
  assert.equal(await row(page, 'Read replica').getByRole('progressbar').count(), 0); // it ignores its quota
  await row(page, 'Learner', 'Not responding').waitFor();
  await page.getByText('2 of 3').waitFor();
  await page.getByText('No responding member is configured for continuous backup').waitFor();
});

browserTest('the_backup_line_combines_the_reports_of_the_members', async (page) => {
  await page.goto('');
  const shown = (...backups) => page.evaluate(async (members) => {
    const [{ backupLines }, { render }] = [await import('./dashboard/backup.js'), await import('./lib/lit-html.js')];
    const lines = document.createElement('div');
    render(backupLines(members), lines);
    return [...lines.children].map((line) => `${line.role ?? 'text'}: ${line.textContent.replace(/\s+/g, ' ')}`);
  }, backups.map((backup, i) => ({ name: `m${i}`, status: { backup: backup && { url: 's3://a', ...backup } } })));
  const uploader = { uploading: true, revision: '1200' };

  assert.deepEqual(await shown(null), ['text: Continuous backup is off. Enable it with --backup-url.']);
  assert.deepEqual(await shown({ revision: '900', error: 'old' }, { ...uploader, lag_ms: '60000' }, { url: 's3://b' }), [
    'text: The backup in s3://a is at revision 1,200. Member m1 uploads it.',
    'text: No backup has been found in s3://b yet.',
  ]);
  assert.deepEqual(await shown({ error: 'old' }, { ...uploader, lag_ms: '250900', error: '<b>denied' }),
    ['alert: The backup to s3://a is 4m 10s behind. Member m1 reports: <b>denied']);
  assert.deepEqual(await shown({ error: 'no such bucket' }),
    ['alert: The backup to s3://a is failing. Member m0 reports: no such bucket']);
});

browserTest('a_chart_claims_nothing_before_its_second_sample', async (page) => {
  const chart = page.getByRole('figure', { name: 'Write latency' });
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(60_000);
  await page.goto('#/cluster');
  await row(page, 'Leader').waitFor();
  assert.equal(await chart.locator('.no-data').textContent(), 'Measuring…');
  await page.clock.resume();
  await chart.getByText('No requests').waitFor();
});

browserTest('writes_appear_in_the_charts', async (page) => {
  await page.goto('#/cluster');
  let shown = false;
  const latency = page.getByRole('figure', { name: 'Write latency' }).getByText(/p99 \d/).waitFor().finally(() => {
    shown = true;
  });
  await Promise.all([latency, (async () => {
    while (!shown) {
      await put('key', 'value');
    }
  })()]);
});

browserTest('rates_and_latencies_come_from_differences_and_skip_a_restart', async (page) => {
  await page.goto('');
  const between = (...texts) => page.evaluate(async ([before, after]) => {
    const { activity, parseScrape } = await import('./dashboard/metrics.js');
    return JSON.stringify(activity(parseScrape(before, 10), parseScrape(after, 12)));
  }, texts).then(JSON.parse);
  const before = scrape(1, 1000, 1000, 1000);

  assert.deepEqual(await between(before, scrape(1, 1010, 1090, 1100)),
    { readRate: 0, writeRate: 50, writeP50: 0.0015, writeP99: 0.002 });
  assert.deepEqual(await between(before, before), { readRate: 0, writeRate: 0 });
  assert.deepEqual(await between(before, scrape(1, 5, 5, 5)), {});
  assert.deepEqual(await between(before, scrape(2, 2000, 2000, 2000)), {});
});

browserTest('a_failed_poll_leaves_a_gap_and_the_view_recovers', async (page) => {
  const rate = (value) => page.getByRole('figure', { name: 'Requests' }).getByText(`Writes ${value}`).waitFor();
  await page.goto('#/cluster');
  await rate('0');
  await page.context().setOffline(true);
  await rate('–');
  await page.context().setOffline(false);
  await rate('0');
});

browserTest('a_memory_warning_is_shown_with_its_remedy', async (page) => {
  const status = await call('/v3/maintenance/status', {});
  await page.route('**/v3/maintenance/status', (route) => {
    const asked = route.request().headers()['grpc-metadata-nightjar-warnings'];
    return route.fulfill({ json: { ...status, errors: asked ? ['nightjar: the key index takes 81%; compact'] : [] } });
  });

  await page.goto('#/cluster');

  await page.getByRole('alert').filter({ hasText: 'Memory is low: the key index takes 81%; compact.' }).waitFor();
});

browserTest('a_user_without_the_root_role_sees_members_and_alarms_but_no_lag', async (page) => {
  const root = await enableAuth();
  await call('/v3/auth/user/add', { name: 'plain', password: 'plain' }, root);
  const { header } = await call('/v3/maintenance/status', {}, root);
  await call('/v3/maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: header.member_id }, root);
  // A real voter that is down would cost this cluster its quorum.
  await page.route('**/v3/cluster/member/list', async (route) => {
    const list = await (await route.fetch()).json();
    await route.fulfill({ json: { ...list, members: [...list.members, { ID: '1', name: 'dead', clientURLs: [] }] } });
  });

  await page.goto('#/cluster');
  await logIn(page, 'plain');
  await page.getByRole('heading', { name: 'Replication lag needs the root role' }).waitFor();
  await page.getByRole('alert').filter({ hasText: 'NOSPACE alarm on' }).waitFor();
  await row(page, 'Leader', 'this member', VERSION).waitFor();
  assert.equal(await row(page, 'Non-voting').count(), 2);
  await row(page, 'Voter', 'dead').waitFor();
  assert.equal(await page.getByText('--backup-url').count(), 0);
});

browserTest('a_replica_without_a_leader_warns_and_keeps_serving_the_views', async (page) => {
  const { token } = await call('/v3/auth/authenticate', { name: 'root', password: 'root' });
  const { members } = await call('/nightjar/v1/admin/cluster', {}, token);
  const [replica] = members.find(({ role }) => role === 'READ_REPLICA').client_urls;
  await page.goto(`${replica}/console/#/cluster`);
  await logIn(page, 'root');
  await row(page, 'Read replica', 'this member').waitFor();

  await server('kill');
  await page.getByRole('alert').filter({ hasText: 'This member has no leader' }).waitFor();
  await page.reload();
  await page.getByText('1 of 3').waitFor();
  await page.getByRole('link', { name: 'Watchers' }).click();
  await page.getByRole('heading', { name: 'No watchers' }).waitFor();
});
