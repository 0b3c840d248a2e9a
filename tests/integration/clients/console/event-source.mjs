/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the Server-Sent Events endpoint with the browser's own EventSource. */

import assert from 'node:assert/strict';
import { browserTest, origin, put, server } from './browser.mjs';

browserTest('an_event_source_resumes_by_itself_after_a_restart', async (page) => {
  const first = await put('app/\n\nid: 99', Buffer.from([0x61, 0xff]));
  await page.goto(`${origin}/version`);
  await page.evaluate(() => {
    window.received = [];
    const source = new EventSource('/nightjar/v1/subscribe?prefix=app/&encoding=text');
    for (const name of ['reset', 'snapshot', 'synced', 'changes']) {
      source.addEventListener(name, ({ data, lastEventId }) => {
        const { snapshot, changes, resume_revision: revision, resume_token: token } = JSON.parse(data);
        const kv = snapshot?.kvs[0] ?? changes?.events[0].kv;
        const position = lastEventId === token ? revision : `no token: ${lastEventId}`;
        window.received.push(JSON.stringify([name, position, kv?.key, kv?.value]));
      });
    }
  });
  const awaitEvents = (count) => page.waitForFunction((expected) => window.received.length >= expected, count);

  await awaitEvents(3);
  const second = await put('app/a', 'before');
  await awaitEvents(4);
  await server('kill');
  await server('start');
  const third = await put('app/a', 'after');
  await awaitEvents(5);

  assert.deepEqual((await page.evaluate(() => window.received)).map((event) => JSON.parse(event)), [
    ['reset', 'no token: 0', null, null],
    ['snapshot', 'no token: 0', 'app/\n\nid: 99', 'a\udcff'],
    ['synced', first, null, null],
    ['changes', second, 'app/a', 'before'],
    ['changes', third, 'app/a', 'after'],
  ]);
});
