/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/**
 * @file The fixture of the console's browser tests: headless Chromium, and the server that a Java test has started.
 * The tests of one file share both and run in order.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import http from 'node:http';
import { createRequire } from 'node:module';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';

// Unlike import, require searches NODE_PATH.
const { chromium } = createRequire(import.meta.url)('playwright-core');

/** Only has to detect hangs, also on a loaded machine. */
const TIMEOUT_MILLIS = 60_000;
const MAX_TXN_OPS = 128;

/** The headless shell needs a third less CPU time. */
const BROWSERS = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];

/** The server's URL, without a trailing slash. */
export const origin = `http://${process.argv[2]}`;
const HOST = new URL(origin).hostname;

const browser = await chromium.launch({
  executablePath: findBrowser(),
  // Chromium's sandbox does not work as root.
  chromiumSandbox: process.getuid?.() !== 0,
  args: ['--disable-gpu', '--disable-quic', '--host-resolver-rules=MAP *.test 127.0.0.1'],
});

const acceptingPages = new WeakSet();

after(async () => {
  await browser.close();
  process.stdin.destroy();
});

function findBrowser() {
  const directories = process.env.PATH.split(path.delimiter);
  const found = BROWSERS.flatMap((name) => directories.map((directory) => path.join(directory, name))).find(existsSync);
  return found ?? assert.fail(`none of ${BROWSERS.join(', ')} is on the PATH`);
}

/** Creates a browser context, which the caller closes. All names under `.test` resolve to 127.0.0.1. */
export async function newContext(options) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(TIMEOUT_MILLIS);
  return context;
}

/**
 * Defines a test with a page of its own. It fails on an uncaught exception, an alert, a CSP violation, a logged error,
 * or a request to another host. Confirmations are declined.
 *
 * @param {string} name
 * @param {(page: import('playwright-core').Page) => Promise<void>} body
 * @param {import('playwright-core').BrowserContextOptions} [options]
 */
export function browserTest(name, body, options = {}) {
  test(name, async () => {
    const viewport = { width: 1280, height: 800 };
    const context = await newContext({ baseURL: `${origin}/console/`, viewport, ...options });
    const page = await context.newPage();
    const problems = [];
    page.on('pageerror', (error) => problems.push(error.stack));
    page.on('dialog', (dialog) => {
      if (dialog.type() === 'alert') {
        problems.push(`alert: ${dialog.message()}`);
      }
      return acceptingPages.delete(page) ? dialog.accept() : dialog.dismiss();
    });
    page.on('request', (request) => new URL(request.url()).hostname === HOST || problems.push(request.url()));
    page.on('console', (message) => {
      // Chromium also logs each failed request, which the tests provoke.
      if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) {
        problems.push(message.text());
      }
    });
    try {
      await body(page);
      assert.deepEqual(problems, []);
    } catch (error) {
      console.log(problems, (await page.locator('body').innerText()).slice(0, 3000));
      throw error;
    } finally {
      await page.unrouteAll({ behavior: 'ignoreErrors' });
      await context.close();
    }
  });
}

/** Accepts the next confirmation in a {@link browserTest}. */
export function acceptNextDialog(page) {
  acceptingPages.add(page);
}

/** Calls a method of the JSON gateway, and fails unless it succeeds. */
export async function call(method, request = {}, token = undefined) {
  const headers = { Connection: 'close', ...(token && { Authorization: token }) };
  // Tests make thousands of calls, and fetch needs much more CPU time for each.
  const outgoing = http.request(origin + method, { method: 'POST', headers }).end(JSON.stringify(request));
  const [response] = await once(outgoing, 'response');
  const body = await text(response);
  assert.equal(response.statusCode, 200, `${method}: ${body}`);
  return JSON.parse(body);
}

/** Encodes a string or a buffer as a bytes field. */
export function base64(bytes) {
  return Buffer.from(bytes).toString('base64');
}

/** Writes a key and returns the revision. */
export async function put(key, value, token = undefined) {
  return (await call('/v3/kv/put', { key: base64(key), value: base64(value) }, token)).header.revision;
}

/** Writes pairs of a key and a value, in as few transactions as the server allows. */
export async function putAll(pairs) {
  const puts = pairs.map(([key, value]) => ({ request_put: { key: base64(key), value: base64(value) } }));
  while (puts.length > 0) {
    await call('/v3/kv/txn', { success: puts.splice(0, MAX_TXN_OPS) });
  }
}

/** Deletes a key and returns the revision. */
export async function remove(key) {
  return (await call('/v3/kv/deleterange', { key: base64(key) })).header.revision;
}

/** Enables authentication and returns root's token. Root's password is `root`. */
export async function enableAuth() {
  await call('/v3/auth/user/add', { name: 'root', password: 'root' });
  await call('/v3/auth/user/grant', { user: 'root', role: 'root' });
  await call('/v3/auth/enable');
  return (await call('/v3/auth/authenticate', { name: 'root', password: 'root' })).token;
}

/** Submits the login form. */
export async function logIn(page, user, password = user) {
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

/**
 * Asks BrowserScript to act on the server process, and waits until it has.
 *
 * @param {'kill' | 'start'} command
 */
export async function server(command) {
  console.log(`\nserver: ${command}`);
  await once(process.stdin, 'data');
}
