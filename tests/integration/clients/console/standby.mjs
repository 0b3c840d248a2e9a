/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the line on a standby. The second argument is the endpoint of its source, an etcd. */

import assert from 'node:assert/strict';
import { base64, browserTest, call, enableAuth, logIn } from './browser.mjs';

const source = `http://${process.argv[3]}`;
const DESCRIBE = '**/admin/standby/describe';

const line = (page, text) => page.locator('standby-line').getByText(text);

browserTest('a_standby_names_its_source_and_marks_times_of_arrival', async (page) => {
  await page.goto('#/watch');
  await line(page, `Read-only standby of ${source}. It is following`).waitFor();
  await page.getByText('Live', { exact: true }).waitFor();
  await fetch(`${source}/v3/kv/put`, { method: 'POST', body: JSON.stringify({ key: base64('/copied') }) });
  await page.getByText('etcd (arrival time)').waitFor();
});

browserTest('errors_and_conflicts_are_shown_as_text_and_a_detached_cluster_has_no_line', async (page) => {
  let standby = { state: 'FOLLOWING', source, lag_ms: '95000', error: '<img src=x onerror=alert(1)>' };
  await page.route(DESCRIBE, (route) => route.fulfill({ json: { standby } }));
  await page.goto('');
  await line(page, 'not following its source, and is up to 1m 35s behind. Error: <img src=x').waitFor();
  standby = { state: 'FOLLOWING', source, fenced_by_other: true };
  await page.getByRole('alert').getByText('another standby may have taken over').waitFor();
  standby = { state: 'HALTED', source, error: 'the hashes differ' };
  await page.getByRole('alert').getByText('permanently stopped following its source. Error: the hashes differ').waitFor();
  standby = { state: 'DETACHED', source, conflict: 'revision 9' };
  await page.getByRole('alert').getByText('Conflict: revision 9').waitFor();
  standby = { state: 'DETACHED', source };
  await line(page, 'took over').waitFor({ state: 'detached' });
});

browserTest('a_promoted_cluster_waits_for_its_source_and_only_root_sees_that', async (page) => {
  await call('/nightjar/v1/admin/standby/promote');
  await call('/v3/auth/user/add', { name: 'app', password: 'app' });
  await enableAuth();
  await page.goto('');
  await logIn(page, 'root');
  await line(page, /took over from .* after revision 2\. Waiting for .* to stop/).waitFor();

  await page.getByRole('button', { name: 'Log out' }).click();
  const denied = page.waitForResponse((response) => response.url().endsWith('describe') && response.status() === 403);
  await logIn(page, 'app');
  await (await denied).finished();
  assert.equal(await page.locator('.banner').count(), 0);
});
