/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Tests of the console and its undo command behind TLS, nginx and a forwarded port. Besides the default server,
 * there is one with TLS and one with `--listen-client-http-urls`.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { browserTest, origin } from './browser.mjs';
import { undo } from './undo.mjs';

const [authority, secure, httpOnly, grpcOnly, nginx, secureNginx] = process.argv.slice(4);
const TRUST_ANY = { ignoreHTTPSErrors: true };

const button = (page, name) => page.getByRole('button', { name, exact: true });
const live = (page) => page.getByText('Live', { exact: true });
let keys = 0;

/** Creates a key in the console at a URL, sees it in a watch, and undoes it with a command for the given endpoint. */
async function createAndUndo(page, url, endpoint) {
  const key = `/key${keys++}`;
  await page.goto(url);
  await page.getByRole('link', { name: 'Watch', exact: true }).click();
  await page.locator('watch-view').getByText('Live').waitFor();
  await page.getByRole('link', { name: 'Keys' }).click();
  await button(page, 'New key').click();
  await page.getByRole('textbox', { name: 'Key', exact: true }).fill(key);
  await button(page, 'Save').click();
  await button(page, 'Edit').waitFor();

  await page.getByRole('link', { name: 'Log', exact: true }).click();
  await page.locator('.change', { hasText: key }).click();
  assert.equal(/--endpoints=(\S+)/.exec(await page.locator('.command').textContent())[1], endpoint);
  await undo(page, { variables: endpoint === secure ? { ETCDCTL_CACERT: authority } : {} });
  await page.getByRole('link', { name: 'Watch', exact: true }).click();
  await page.locator('tr', { hasText: key }).getByText('DELETE').waitFor();
}

browserTest('with_tls', (page) => createAndUndo(page, secure, secure), TRUST_ANY);

browserTest('on_a_port_without_grpc', (page) => createAndUndo(page, httpOnly, grpcOnly));

browserTest('behind_nginx_with_tls_and_a_path_prefix', async (page) => {
  for (const path of ['/store/', '/store/console']) {
    await page.goto(secureNginx + path);
    assert.equal(page.url(), `${secureNginx}/store/console/`);
  }
  await createAndUndo(page, `${secureNginx}/store/`, origin);
}, TRUST_ANY);

browserTest('behind_nginx_that_keeps_the_host_header', (page) => createAndUndo(page, nginx, origin));

browserTest('behind_a_forwarded_port', async (page) => {
  const relay = net.createServer((socket) => {
    const upstream = net.connect(new URL(origin).port, '127.0.0.1');
    socket.on('error', () => upstream.destroy()).pipe(upstream);
    upstream.on('error', () => socket.destroy()).pipe(socket);
  });
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
  const url = `http://127.0.0.1:${relay.address().port}`;
  await createAndUndo(page, url, url);
});

browserTest('behind_a_proxy_that_buffers_events_no_view_claims_to_be_live', async (page) => {
  await page.clock.install();
  for (const view of ['keys', 'watch']) {
    const subscription = page.waitForRequest(view === 'watch' ? /\/subscribe\?.*times=true/ : /\/subscribe\?/);
    await page.goto(`${secureNginx}/buffered/console/#/${view}`);
    await subscription;
    await page.clock.fastForward(10_000);
    await page.locator(`${view}-view`).getByText('A proxy may be buffering').waitFor();
    assert.equal(await live(page).count(), 0);
  }
}, TRUST_ANY);
