/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file Tests of what pages from other origins can do, and of the console behind reverse proxies. Besides the default
 * server there is one with all listeners, client certificates and `--cors=http://named.test:SITE_PORT`.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import { test } from 'node:test';
import { connect, createServer } from 'node:tls';
import { base64, enableAuth, logIn, newContext, origin, put } from './browser.mjs';

const [plain, secure, metrics, peer, sitePort, certificates] = process.argv.slice(3);
const pem = (name) => ({
  cert: readFileSync(`${certificates}/${name}.crt`),
  key: readFileSync(`${certificates}/${name}.key`),
});
const named = `http://named.test:${sitePort}`;
const SUBSCRIBE = '/nightjar/v1/subscribe?key=a';
const NOTHING = { read: [], written: [] };
const TLS_HANDSHAKE = 0x16;
let attacks = 0;

/** Chromium sends Sec-Fetch headers to 127.0.0.1, but not to a name under .test without TLS. */
const withHost = (url, host) => url.replace('127.0.0.1', host);

async function newPage(t) {
  const context = await newContext({ ignoreHTTPSErrors: true });
  t.after(() => context.close());
  return context.newPage();
}

async function listen(t, handler, { port = 0, tls = false } = {}) {
  const server = tls ? https.createServer(pem('server'), handler) : http.createServer(handler);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `${tls ? 'https' : 'http'}://127.0.0.1:${server.address().port}`;
}

/** Serves an empty page. The one at /sandbox has the origin `null`. */
function site(request, response) {
  if (request.url === '/sandbox') {
    response.setHeader('Content-Security-Policy', 'sandbox allow-scripts allow-forms');
  }
  response.writeHead(200, { 'Content-Type': 'text/html' }).end('<body>');
}

function proxy(target, { rewriteHost = false, onStatus = () => {} }) {
  return (request, response) => {
    const headers = { ...request.headers, ...(rewriteHost && { host: new URL(target).host }) };
    const upstream = http.request(target + request.url, { method: request.method, headers, agent: false }, (result) => {
      onStatus(request.url, result.statusCode);
      result.pipe(response.writeHead(result.statusCode, result.headers));
    });
    request.pipe(upstream).on('error', () => response.destroy());
    response.on('close', () => upstream.destroy());
  };
}

/** Headless Chromium cannot select a client certificate, so a relay presents it and passes all bytes unchanged. */
async function withClientCertificate(t) {
  const options = { host: '127.0.0.1', ca: readFileSync(`${certificates}/authority.crt`), ...pem('root') };
  const relay = createServer({ ...pem('server'), ALPNProtocols: ['h2', 'http/1.1'] }, (socket) => {
    const ALPNProtocols = [socket.alpnProtocol || 'http/1.1'];
    const upstream = connect({ ...options, port: new URL(secure).port, ALPNProtocols });
    socket.on('error', () => upstream.destroy()).pipe(upstream);
    upstream.on('error', () => socket.destroy()).pipe(socket);
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  t.after(() => relay.close());
  return `https://127.0.0.1:${relay.address().port}`;
}

/** Tries each way to reach the target from the page, and returns those that read or wrote something. */
async function attack(page, target, store) {
  const prefix = `attack${attacks++}`;
  const read = await page.evaluate(async ([target, prefix, subscribe]) => {
    const url = `${target}/v3/kv/put`;
    const body = (name) => JSON.stringify({ key: btoa(`${prefix}/${name}`) });
    const ok = (url, options) => fetch(url, options).then((response) => response.ok, () => false);
    const receives = (source, event) => new Promise((resolve) => {
      source.addEventListener(event, () => resolve(true));
      source.onerror = () => resolve(false);
    }).finally(() => source.close());

    navigator.sendBeacon(url, body('beacon'));
    await ok(url, { method: 'POST', body: body('no-cors'), mode: 'no-cors', referrerPolicy: 'no-referrer' });
    const frame = document.createElement('iframe');
    frame.srcdoc = `<form method=post enctype=text/plain action=${url}>
      <input name='${body('form').slice(0, -1)},"x":"' value='"}'></form>
      <script>onmessage = () => document.forms[0].submit()</script>`;
    await new Promise((resolve) => document.body.append(Object.assign(frame, { onload: resolve })));
    await new Promise((resolve) => Object.assign(frame, { onload: resolve }).contentWindow.postMessage('', '*'));

    const key = new TextEncoder().encode(`${prefix}/grpc`);
    for (const type of ['application/grpc', 'application/grpc;,text/plain', 'application/grpc+x, text/plain']) {
      const message = new Blob([Uint8Array.of(0, 0, 0, 0, key.length + 2, 10, key.length), key], { type });
      for (const mode of ['cors', 'no-cors']) {
        await ok(`${target}/etcdserverpb.KV/Put`, { method: 'POST', mode, body: message });
      }
    }

    const socket = new WebSocket(url.replace('http', 'ws'));
    socket.onopen = () => socket.send(body('websocket'));
    const results = {
      websocket: await receives(socket, 'message'),
      fetch: await ok(url, { method: 'POST', body: body('fetch') }),
      sse: await receives(new EventSource(target + subscribe), 'synced'),
      disguised: await ok(`${target}/metrics`, {
        referrerPolicy: 'no-referrer',
        headers: { 'User-Agent': 'curl/8', 'Accept-Language': '', 'X-Forwarded-Host': 'localhost' },
      }),
    };
    return Object.keys(results).filter((name) => results[name]);
  }, [target, prefix, SUBSCRIBE]);
  const range = JSON.stringify({ key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) });
  const headers = { Connection: 'close' };
  const response = await fetch(`${store}/v3/kv/range`, { method: 'POST', headers, body: range });
  assert.ok(response.ok);
  const { kvs = [] } = await response.json();
  return { read, written: kvs.map(({ key }) => atob(key).slice(prefix.length + 1)) };
}

/** Nothing signals that a beacon has arrived, so it cannot be required. */
const withoutBeacon = (written) => written.filter((name) => name !== 'beacon');

test('a_foreign_page_neither_reads_nor_writes', async (t) => {
  const page = await newPage(t);
  const otherPort = await listen(t, site);
  for (const url of [withHost(otherPort, 'evil.test'), otherPort, `${otherPort}/sandbox`]) {
    await page.goto(url);
    assert.deepEqual(await attack(page, origin, origin), NOTHING, url);
    assert.deepEqual(await attack(page, withHost(plain, 'named.test'), plain), NOTHING, url);
  }
});

test('a_named_origin_reads_and_writes', async (t) => {
  const page = await newPage(t);
  await listen(t, site, { port: sitePort });
  await page.goto(named);
  const { read, written } = await attack(page, withHost(plain, 'any.test'), plain);
  assert.deepEqual(read, ['websocket', 'fetch', 'sse']);
  assert.deepEqual(withoutBeacon(written), ['fetch', 'form', 'no-cors', 'websocket']);
});

test('only_the_servers_own_pages_can_use_the_client_certificate', async (t) => {
  const page = await newPage(t);
  const url = await withClientCertificate(t);
  await page.goto(`${url}/version`);
  const { written } = await attack(page, url, plain);
  assert.deepEqual(withoutBeacon(written), ['fetch', 'form', 'grpc', 'no-cors', 'websocket']);

  await page.goto(await listen(t, site));
  assert.deepEqual(await attack(page, url, plain), NOTHING);
});

test('a_rebound_page_is_rejected_on_every_port', async (t) => {
  const page = await newPage(t);
  for (const url of [`${metrics}/metrics`, `${peer}/members`, `${origin}/version`]) {
    const response = await page.goto(withHost(url, 'evil.test'));
    assert.match(await response.text(), /--host-whitelist/);
    assert.equal(await page.evaluate(async () => (await fetch('', { referrerPolicy: 'no-referrer' })).status), 421);
  }
  assert.deepEqual(await attack(page, withHost(origin, 'evil.test'), origin), NOTHING);
});

test('a_rebound_https_page_cannot_use_a_worker', async (t) => {
  const page = await newPage(t);
  const script = `onconnect = ({ ports: [port] }) => {
    const socket = new WebSocket('ws://' + location.host + '/v3/kv/put');
    socket.onopen = () => socket.send('{"key":"${base64('worker')}"}');
    socket.onmessage = () => port.postMessage('written');
    socket.onerror = () => port.postMessage('rejected');
  }`;
  const tls = await listen(t, (request, response) => {
    const isScript = request.url === '/worker.js';
    response.writeHead(200, { 'Content-Type': isScript ? 'text/javascript' : 'text/html' }).end(isScript ? script : '<body>');
  }, { tls: true });
  // The attacker's name leads to its own site for TLS, and to the server otherwise.
  const relay = net.createServer((socket) => socket.on('error', () => {}).once('data', (first) => {
    const upstream = net.connect(new URL(first[0] === TLS_HANDSHAKE ? tls : origin).port, '127.0.0.1');
    upstream.on('error', () => socket.destroy()).write(first);
    socket.on('close', () => upstream.destroy()).pipe(upstream).pipe(socket);
  }));
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  t.after(() => relay.close());

  await page.goto(`https://evil.test:${relay.address().port}`);
  const result = await page.evaluate(() => new Promise((resolve) => {
    new SharedWorker('/worker.js').port.onmessage = ({ data }) => resolve(data);
  }));
  assert.equal(result, 'rejected');
});

test('nodes_fetch_may_use_any_host_name_but_a_disguised_firefox_may_not', async (t) => {
  const forward = proxy(origin, {});
  const url = await listen(t, (request, response) => {
    request.headers.host = 'any.test';
    forward(request, response);
  });
  assert.equal((await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' })).status, 200);

  const headers = { 'User-Agent': 'node', 'Accept-Language': '', 'Accept-Encoding': 'gzip, deflate' };
  const [response] = await once(http.get(url + SUBSCRIBE, { headers }), 'response');
  assert.equal(response.destroy().statusCode, 421);
});

test('elements_and_links_start_no_subscription_and_no_profile', async (t) => {
  const page = await newPage(t);
  const evil = withHost(await listen(t, site), 'evil.test');
  const waiting = new Map();
  const tap = await listen(t, proxy(plain, { onStatus: (url, status) => waiting.get(url)?.(status) }));
  for (const target of [tap, withHost(tap, 'named.test')]) {
    for (const path of [SUBSCRIBE, '/debug/pprof/goroutine?debug=1']) {
      await page.goto(evil);
      for (const tag of ['img', 'script', 'iframe', 'a']) {
        const unique = path + waiting.size;
        const status = new Promise((resolve) => waiting.set(unique, resolve));
        await page.evaluate(([tag, url]) => {
          const attributes = { referrerPolicy: 'no-referrer', src: url, href: url };
          document.body.appendChild(Object.assign(document.createElement(tag), attributes)).click();
        }, [tag, target + unique]);
        assert.equal(await status, 403, `${tag} ${target}${path}`);
      }
      await page.waitForURL((url) => url.origin === target);
    }
  }
});

test('a_foreign_page_can_link_to_the_console_but_not_frame_it', async (t) => {
  const page = await newPage(t);
  await page.goto(await listen(t, site));
  await page.setContent(`<a href=${origin}>console</a><iframe src=${origin}/console/></iframe>`);
  assert.equal(await page.frames()[1].locator('console-shell').count(), 0);
  await page.getByRole('link').click();
  await page.waitForURL((url) => url.origin === origin);
  await page.locator('console-shell').getByText('Live', { exact: true }).waitFor({ state: 'attached' });
});

for (const rewriteHost of [false, true]) {
  test(`a_proxy_without_tls_needs_its_origin_named (rewriteHost: ${rewriteHost})`, async (t) => {
    const page = await newPage(t);
    const url = await listen(t, proxy(plain, { rewriteHost }), { port: sitePort });
    await page.goto(withHost(url, 'other.test'));
    await page.getByText('--cors').waitFor({ state: 'attached' });
    await page.goto(named);
    await page.getByText('Live', { exact: true }).waitFor();
  });
}

test('a_proxy_with_tls_needs_no_flag_and_a_foreign_page_cannot_log_in', async (t) => {
  const token = await enableAuth();
  for (const rewriteHost of [false, true]) {
    const page = await newPage(t);
    const logins = [];
    const onStatus = (path, status) => path.endsWith('/authenticate') && logins.push(status);
    const url = withHost(await listen(t, proxy(origin, { rewriteHost, onStatus }), { tls: true }), 'proxy.test');
    await page.goto(url);
    await logIn(page, 'root');
    await page.getByText('Live', { exact: true }).waitFor();
    await put(`proxied-${rewriteHost}`, '', token);
    await page.getByText(`proxied-${rewriteHost}`).waitFor();

    await page.goto(await listen(t, site));
    await page.evaluate(
      (login) => Promise.allSettled([fetch(login, { method: 'POST', body: '{"name":"root","password":"root"}' })]),
      `${url}/v3/auth/authenticate`,
    );
    assert.deepEqual(logins, [200, 403]);
  }
});
