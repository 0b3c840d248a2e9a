/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Tests that every view and dialog fits a phone and a tablet. The cluster has a member that does not respond.
 * Each test prepares a view, and then measures it at several widths.
 */

import assert from 'node:assert/strict';
import { before } from 'node:test';
import { base64, browserTest, call, enableAuth, logIn, origin, put } from './browser.mjs';

/** Phones and tablets. */
const WIDTHS = [320, 414, 768, 1024];

/** The narrowest window in which tables have columns. */
const TABLE_WIDTH = 1101;

/** What may be hidden. None of it tells a state: in a narrow table, each cell repeats the heading of its column. */
const MAY_BE_HIDDEN = [
  'thead', '.brand', '.back', 'option', '[hidden]', '[popover]:not(:popover-open)',
  'keys-view:has(> .open) > aside', 'keys-view > section:not(.open)',
].join();

/** What may be cut off: fields, which scroll, and the preview of a value in the Watch view. */
const MAY_BE_CUT = 'input, select, textarea, progress, .preview, .plot';

const PREFIX = '/registry/deployments/payments-production-eu-central/';
const KEY = `${PREFIX}checkoutservicewithanamethathasnoplaceforalinebreak0123456789`;
const LOCK = '/locks/payments-production-eu-central/nightly-settlement';
const USER = 'deployment-controller@payments.example.com';
const YAML = 'image: registry.example.com/payments/checkout@sha256:0123456789abcdef0123456789abcdef\nports:\n  - 8080\n';
const STANDBY = {
  state: 'FOLLOWING',
  source: 'https://etcd-0.etcd.payments-production-eu-central.svc.cluster.local:2379',
  lag_ms: '95000',
  error: 'UNAVAILABLE: connection refused',
};

const button = (page, name) => page.getByRole('button', { name, exact: true });
let token;

before(async () => {
  await call('/v3/auth/user/add', { name: USER, password: USER });
  await call('/v3/auth/role/add', { name: 'root' });
  await call('/v3/auth/user/grant', { user: USER, role: 'root' });
  await enableAuth();
  ({ token } = await call('/v3/auth/authenticate', { name: USER, password: USER }));
  for (const ID of ['7587890123456789001', '7587890123456789002', '7587890123456789003']) {
    await call('/v3/lease/grant', { ID, TTL: 7200 }, token);
    const key = base64(`${LOCK}/${BigInt(ID).toString(16)}`);
    await call('/v3/kv/put', { key, lease: ID, value: base64('settlement-worker-7d9f8b6c5d-x2k4q') }, token);
  }
  await call('/v3/kv/put', { key: base64(KEY), value: base64('replicas: 1\n'), lease: '7587890123456789001' }, token);
  await call('/v3/lease/grant', { ID: 1, TTL: 7200 }, token);
  await call('/v3/kv/put', { key: base64(KEY), value: base64(YAML), lease: 1 }, token);
  const puts = ['a', 'b'].map((name) => ({ request_put: { key: base64(`${KEY}-${name}`), value: base64(YAML) } }));
  await call('/v3/kv/txn', { success: puts }, token);
});

/** Runs in the page. Returns a line for each hidden text, overflowing element, wrong label and squeezed list. */
function findProblems([mayBeHidden, mayBeCut]) {
  const problems = [];
  for (const element of document.querySelectorAll('html, body *:not(noscript, svg *)')) {
    const text = element.textContent.trim().slice(0, 30);
    const report = (problem) => problems.push(`${problem}: ${element.localName} ${text}`);
    if (!element.checkVisibility()) {
      if (text && element.parentElement.checkVisibility() && !element.closest(mayBeHidden)) {
        report('hidden');
      }
    } else if (!element.closest(mayBeCut) && element.clientWidth > 0 && element.scrollWidth > element.clientWidth + 1) {
      report('too wide');
    }
  }
  for (const cell of document.querySelectorAll('.dashboard td:not(:first-child, [colspan])')) {
    if (cell.dataset.label !== cell.closest('table').rows[0].cells[cell.cellIndex].textContent) {
      problems.push(`wrong label: ${cell.dataset.label}`);
    }
  }
  for (const list of document.querySelectorAll('main:not([hidden]), key-tree, .events, .changes')) {
    if (list.checkVisibility() && list.clientHeight < Math.min(list.scrollHeight, 150)) {
      problems.push(`too low: ${list.localName}`);
    }
  }
  return problems;
}

/** Defines a test of a view of a standby. `prepare` calls `measure` for each state of the view. */
function layoutTest(name, location, prepare) {
  browserTest(name, async (page) => {
    const problems = [];
    const measure = async (widths = WIDTHS) => {
      for (const width of widths) {
        await page.setViewportSize({ width, height: width < 400 ? 568 : 800 });
        // Resize observers run before the second frame.
        await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
        const found = await page.evaluate(findProblems, [MAY_BE_HIDDEN, MAY_BE_CUT]);
        problems.push(...found.map((problem) => `${width} px, ${problem}`));
      }
    };
    await page.route('**/admin/standby/describe', (route) => route.fulfill({ json: { standby: STANDBY } }));
    await page.goto(location);
    await logIn(page, USER);
    await page.getByText('Read-only standby').waitFor();
    await prepare(page, measure);
    assert.deepEqual(problems, []);
  });
}

layoutTest('the_key_tree_and_the_search_fit', '#/keys', async (page, measure) => {
  for (const folder of ['/registry/', 'deployments/', 'payments-production-eu-central/']) {
    await page.getByRole('treeitem').getByText(folder, { exact: true }).click();
  }
  await page.getByText('0123456789-a').waitFor();
  await measure();
  await page.getByLabel('Search keys').fill('checkout');
  await page.getByText('Found 3 keys').waitFor();
  await measure();
  await page.goto('#/keys?at=2000-01-01T00:00:00Z');
  await page.getByText('The oldest available time').waitFor();
  await measure();
});

layoutTest('a_key_fits_with_its_editor_and_dialogs', `#/keys?key=${KEY}`, async (page, measure) => {
  await page.getByText('of 2h').waitFor();
  await measure();
  await button(page, 'Hex').click();
  await measure();
  await button(page, 'History').click();
  await page.getByRole('button', { name: 'Created' }).click();
  await button(page, 'Restore this version').waitFor();
  await measure();
  await button(page, 'Restore this version').click();
  await page.getByRole('dialog').getByRole('alert').waitFor();
  await measure();
  await button(page, 'Cancel').click();
  await button(page, 'Delete').click();
  await measure();
  await button(page, 'Cancel').click();
  await button(page, 'Edit').click();
  await put(KEY, 'changed: true', token);
  await button(page, 'Save').click();
  await button(page, 'Overwrite').waitFor();
  await measure();
});

layoutTest('a_new_key_the_shortcuts_and_the_login_fit', '#/keys', async (page, measure) => {
  await button(page, 'New key').click();
  await measure();
  await button(page, 'Keyboard shortcuts').click();
  await measure();
  await page.keyboard.press('Escape');
  await button(page, 'Log out').click();
  await logIn(page, USER, 'wrong');
  await page.getByText('authentication failed').waitFor();
  await measure();
});

layoutTest('the_watch_view_fits', '#/watch', async (page, measure) => {
  await page.getByText('Live', { exact: true }).waitFor();
  await put(KEY, YAML, token);
  await page.getByRole('link', { name: KEY }).waitFor();
  await measure();
});

layoutTest('the_log_view_fits', '#/log', async (page, measure) => {
  await page.getByText('Put 2 keys').waitFor();
  await measure();
  await page.getByText('Put 2 keys').click();
  await page.locator('.diff').waitFor();
  await measure();
});

layoutTest('the_leases_view_fits', '#/leases', async (page, measure) => {
  await page.getByText('settlement-worker').waitFor();
  await page.getByText('of 2h').first().waitFor();
  await measure();
});

layoutTest('the_watchers_view_fits', '#/watchers', async (page, measure) => {
  const url = `${origin}/nightjar/v1/subscribe?key=${KEY}`;
  const { body } = await fetch(url, { headers: { Authorization: token } });
  try {
    await page.getByRole('row').getByText(PREFIX).waitFor();
    await measure();
  } finally {
    await body.cancel();
  }
});

layoutTest('the_usage_view_fits', '#/usage', async (page, measure) => {
  for (const table of ['Prefixes', 'Largest keys', 'Memory']) {
    await button(page, table).click();
    await measure();
  }
});

layoutTest('the_cluster_view_fits_and_shows_a_dead_member', '#/cluster', async (page, measure) => {
  const { header } = await call('/v3/maintenance/status', {}, token);
  await call('/v3/maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: header.member_id }, token);
  await page.getByText('NOSPACE alarm').waitFor();
  await page.getByText('Not responding', { exact: true }).waitFor();
  await measure([...WIDTHS, TABLE_WIDTH]);
});
