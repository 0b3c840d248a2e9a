// Runs the client scenario with the npm package etcd3: prints "ok NAME" or "FAIL NAME reason" for each step and exits with
// 1 if any failed. The endpoint (host:port) is the first argument. Requires an empty store.
'use strict';

const { Etcd3 } = require('etcd3');

const client = new Etcd3({ hosts: `http://${process.argv[2]}` });
const STEP_TIMEOUT_MILLIS = 20000;

function expectEqual(got, expected) {
  const [g, e] = [JSON.stringify(got), JSON.stringify(expected)];
  if (g !== e) {
    throw new Error(`got ${g}, expected ${e}`);
  }
}

/** Asserts that the call fails with an error that contains the given server message. */
async function expectError(call, text) {
  let response;
  try {
    response = await call;
  } catch (error) {
    if (!error.message.includes(text)) {
      throw new Error(`failed with "${error.message}", expected "${text}"`);
    }
    return;
  }
  throw new Error(`got response ${JSON.stringify(response)}, expected "${text}"`);
}

async function put(key, value) {
  return Number((await client.put(key).value(value)).header.revision);
}

/** Records the events of a watcher. Returns a function that waits for a given number of them. */
function record(watcher) {
  const events = [];
  let wake = () => {};
  const add = kind => (kv, previous) => {
    const event = [kind, kv.key.toString(), kv.value.toString()];
    if (previous && previous.key.length > 0) {
      event.push(previous.value.toString());
    }
    events.push(event);
    wake();
  };
  watcher.on('put', add('put'));
  watcher.on('delete', add('delete'));
  return async count => {
    while (events.length < count) {
      await new Promise(resolve => (wake = resolve));
    }
    return events;
  };
}

const steps = {
  'put-get': async () => {
    const revision = await put('put/a', '1');
    const previous = await client.put('put/a').value('2').getPrevious();
    expectEqual(previous.value.toString(), '1');
    const kv = (await client.get('put/a').exec()).kvs[0];
    expectEqual(
      [kv.value.toString(), Number(kv.create_revision), Number(kv.mod_revision), Number(kv.version)],
      ['2', revision, revision + 1, 2],
    );
    expectEqual(await client.get('put/none').string(), null);
  },

  'get-options': async () => {
    await put('get/c', '1');
    await put('get/a', '3');
    const pastRev = await put('get/b', '2');
    await put('get/b', '4');
    const all = () => client.getAll().prefix('get/');
    expectEqual(await all().strings(), { 'get/a': '3', 'get/b': '4', 'get/c': '1' });
    expectEqual(await all().sort('Key', 'Descend').keys(), ['get/c', 'get/b', 'get/a']);
    expectEqual(await all().sort('Value', 'Ascend').keys(), ['get/c', 'get/a', 'get/b']);
    expectEqual(await all().limit(2).keys(), ['get/a', 'get/b']);
    expectEqual(await all().count(), 3);
    expectEqual(await all().revision(pastRev).strings(), { 'get/a': '3', 'get/b': '2', 'get/c': '1' });
    expectEqual(await all().minModRevision(pastRev + 1).keys(), ['get/b']);
    expectEqual(await all().serializable(true).keys(), ['get/a', 'get/b', 'get/c']);
  },

  delete: async () => {
    for (const key of ['del/a', 'del/b', 'del/c']) {
      await put(key, key);
    }
    const previous = await client.delete().key('del/b').getPrevious();
    expectEqual(previous.map(kv => kv.value.toString()), ['del/b']);
    expectEqual(Number((await client.delete().prefix('del/')).deleted), 2);
    expectEqual(Number((await client.delete().prefix('del/')).deleted), 0);
  },

  txn: async () => {
    await put('txn/a', '1');
    const transact = () =>
      client
        .if('txn/a', 'Value', '==', '1')
        .then(client.put('txn/a').value('2'), client.get('txn/a'))
        .else(client.get('txn/a'))
        .commit();
    const first = await transact();
    const second = await transact();
    expectEqual([first.succeeded, second.succeeded], [true, false]);
    expectEqual(first.responses[1].response_range.kvs[0].value.toString(), '2');
    expectEqual(second.responses[0].response_range.kvs[0].value.toString(), '2');
    const duplicatePut = client
      .if('txn/a', 'Value', '==', '2')
      .then(client.put('txn/b').value('1'), client.put('txn/b').value('2'))
      .commit();
    await expectError(duplicatePut, 'etcdserver: duplicate key given in txn request');
  },

  'watch-now': async () => {
    await put('now/a', 'old');
    const watcher = await client.watch().key('now/a').create();
    const events = record(watcher);
    await put('now/a', 'new');
    await put('now/b', 'other');
    await client.delete().key('now/a');
    expectEqual(await events(2), [['put', 'now/a', 'new'], ['delete', 'now/a', '']]);
    await watcher.cancel();
  },

  'watch-revision': async () => {
    await put('rev/a', '1');
    const start = await put('rev/a', '2');
    await put('rev/a', '3');
    const watcher = client.watch().key('rev/a').startRevision(String(start)).watcher();
    const events = record(watcher);
    expectEqual(await events(2), [['put', 'rev/a', '2'], ['put', 'rev/a', '3']]);
    await put('rev/a', '4');
    expectEqual((await events(3))[2], ['put', 'rev/a', '4']);
    await watcher.cancel();
  },

  'watch-prefix': async () => {
    const watcher = await client.watch().prefix('pre/').create();
    const events = record(watcher);
    await put('pre/a', '1');
    await put('prf', '2');
    await put('pre/c', '3');
    expectEqual(await events(2), [['put', 'pre/a', '1'], ['put', 'pre/c', '3']]);
    await watcher.cancel();
  },

  'watch-prev-kv': async () => {
    const watcher = await client.watch().key('prev/a').withPreviousKV().create();
    const events = record(watcher);
    await put('prev/a', '1');
    await put('prev/a', '2');
    await client.delete().key('prev/a');
    expectEqual(await events(3), [['put', 'prev/a', '1'], ['put', 'prev/a', '2', '1'], ['delete', 'prev/a', '', '2']]);
    await watcher.cancel();
  },

  'watch-filter': async () => {
    const watcher = await client.watch().key('filter/a').only('delete').create();
    const events = record(watcher);
    await put('filter/a', '1');
    await client.delete().key('filter/a');
    expectEqual(await events(1), [['delete', 'filter/a', '']]);
    await watcher.cancel();
  },

  'watch-cancel': async () => {
    const canceled = await client.watch().key('cancel/a').create();
    const active = await client.watch().key('cancel/a').create();
    const unexpected = [];
    canceled.on('put', kv => unexpected.push(kv));
    const events = record(active);
    await canceled.cancel();
    await put('cancel/a', '1');
    expectEqual(await events(1), [['put', 'cancel/a', '1']]);
    expectEqual(unexpected, []);
    await active.cancel();
  },

  compaction: async () => {
    const oldRev = await put('compact/a', '1');
    const currentRev = await put('compact/a', '2');
    await client.kv.compact({ revision: String(currentRev), physical: true });
    const compacted = 'etcdserver: mvcc: required revision has been compacted';
    await expectError(client.kv.compact({ revision: String(currentRev) }), compacted);
    const future = 'etcdserver: mvcc: required revision is a future revision';
    await expectError(client.kv.compact({ revision: String(currentRev + 1) }), future);
    await expectError(client.get('compact/a').revision(oldRev).exec(), compacted);
  },
};

async function main() {
  let failed = false;
  for (const [name, step] of Object.entries(steps)) {
    let timer;
    const timeout = new Promise((_, reject) => {
      timer = setTimeout(() => reject(new Error(`timed out after ${STEP_TIMEOUT_MILLIS} ms`)), STEP_TIMEOUT_MILLIS);
    });
    try {
      await Promise.race([step(), timeout]);
      console.log('ok', name);
    } catch (error) {
      failed = true;
      console.log('FAIL', name, `${error.name} ${error.message}`.replace(/\s+/g, ' '));
    } finally {
      clearTimeout(timer);
    }
  }
  client.close();
  process.exit(failed ? 1 : 0);
}

main();
