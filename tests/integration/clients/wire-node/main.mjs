// Runs the echo service's cases with @grpc/grpc-js: see ../README.md.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import grpc from '@grpc/grpc-js';

const SERVICE = '/test.Echo/';
const TIMEOUT_MILLIS = 30_000;
const MEBIBYTE = 1 << 20;
const bytes = (value) => value;

function connect(options = {}) {
  return new grpc.Client(target, grpc.credentials.createInsecure(), {
    'grpc.max_receive_message_length': 64 * MEBIBYTE,
    ...options,
  });
}

const target = process.argv[2];
const client = connect();
const deadline = () => ({ deadline: Date.now() + TIMEOUT_MILLIS });

/** Makes a unary call; resolves to the response once its status has arrived. */
function unary(method, request, { via = client, metadata = new grpc.Metadata() } = {}) {
  return new Promise((resolve, reject) => {
    const result = {};
    const path = method.startsWith('/') ? method : SERVICE + method;
    const call = via.makeUnaryRequest(
      path, bytes, bytes, Buffer.from(request), metadata, deadline(),
      (error, response) => {
        result.response = response;
        if (error) reject(error);
      });
    call.on('status', (status) => { if (status.code === 0) resolve(result); });
  });
}

const stream = (method, options = deadline()) =>
  client.makeBidiStreamRequest(SERVICE + method, bytes, bytes, new grpc.Metadata(), options);

/** Reads a stream to its end; throws its error. */
async function drain(call) {
  const texts = [];
  for await (const message of call) texts.push(message.toString());
  return texts;
}

function expect(got, want) {
  if (JSON.stringify(got) !== JSON.stringify(want)) {
    throw new Error(`got ${JSON.stringify(got)?.slice(0, 200)}, want ${JSON.stringify(want)?.slice(0, 200)}`);
  }
}

async function expectStatus(outcome, code, text) {
  const error = await outcome.then(() => undefined, (e) => e);
  if (!error) throw new Error('no error');
  expect(error.code, code);
  if (text !== undefined) expect(error.details, text);
}

const cancels = async () => Number((await unary('Cancels', '')).response.toString());

async function awaitCancels(before) {
  const end = Date.now() + TIMEOUT_MILLIS;
  while (await cancels() <= before) {
    if (Date.now() > end) throw new Error('the service did not observe the cancellation');
    await sleep(10);
  }
}

const cases = {
  async 'unary'() {
    expect((await unary('Unary', 'hello')).response.toString(), 'hello');
  },
  async 'empty-message'() {
    expect((await unary('Unary', '')).response.length, 0);
  },
  async 'client-stream'() {
    const call = stream('Collect');
    for (let i = 0; i < 1000; i++) call.write(Buffer.alloc(i));
    call.end();
    expect(await drain(call), ['1000 499500']);
  },
  async 'server-stream-slow-reader'() {
    const call = stream('Repeat');
    call.write(Buffer.from('2000 10000'));
    call.end();
    let i = 0;
    for await (const message of call) {
      expect([message.length, message.toString('latin1', 0, 5).split(' ')[0]], [10000, String(i)]);
      if (i++ < 50) await sleep(10);
    }
    expect(i, 2000);
  },
  async 'bidi'() {
    const call = stream('Bidi');
    const responses = call[Symbol.asyncIterator]();
    for (let i = 0; i < 500; i++) {
      call.write(Buffer.from(`message ${i}`));
      expect((await responses.next()).value.toString(), `message ${i}`);
    }
    call.end();
    expect((await responses.next()).done, true);
  },
  async 'half-close-keeps-stream'() {
    const call = stream('Linger');
    call.write(Buffer.from('one'));
    call.end();
    expect(await drain(call), ['one', 'after 1', 'after 2', 'after 3']);
  },
  async 'cancel'() {
    const before = await cancels();
    const call = stream('Begin');
    await once(call, 'data');
    const end = drain(call);
    call.cancel();
    await expectStatus(end, grpc.status.CANCELLED);
    await awaitCancels(before);
  },
  async 'deadline'() {
    const before = await cancels();
    const call = stream('Begin', { deadline: Date.now() + 200 });
    await expectStatus(drain(call), grpc.status.DEADLINE_EXCEEDED);
    await awaitCancels(before);
  },
  async 'gzip'() {
    const via = connect({ 'grpc.default_compression_algorithm': grpc.compressionAlgorithms.gzip });
    const request = 'compress me '.repeat(10000);
    expect((await unary('Unary', request, { via })).response.toString(), request);
    via.close();
  },
  async 'metadata'() {
    const metadata = new grpc.Metadata();
    metadata.add('x-echo', 'one');
    metadata.add('x-echo', 'two');
    metadata.add('x-echo-bin', Buffer.from([0, 255, 10, 127, 37]));
    metadata.add('x-echo-bin', Buffer.from([1]));
    const { response } = await unary('Metadata', 'x', { metadata });
    expect(response.toString(), 'one,two;AP8KfyU,AQ');
  },
  async 'percent-encoded-message'() {
    const text = '50% of ünïcode\n and "quotes" ☃ 😀';
    await expectStatus(unary('Fail', `9 ${text}`), grpc.status.FAILED_PRECONDITION, text);
  },
  async 'large-message'() {
    const request = Buffer.alloc(4 * MEBIBYTE);
    for (let i = 0; i < request.length; i++) request[i] = (i * 31) >> 3;
    expect((await unary('Unary', request)).response.equals(request), true);
  },
  async 'parallel-calls'() {
    const requests = Array.from({ length: 100 }, (_, i) => Buffer.alloc(20000, i));
    const responses = await Promise.all(requests.map((request) => unary('Unary', request)));
    responses.forEach(({ response }, i) => expect([i, response.equals(requests[i])], [i, true]));
  },
  async 'unimplemented'() {
    await expectStatus(unary('Nothing', 'x'), grpc.status.UNIMPLEMENTED,
      'unknown method Nothing for service test.Echo');
    await expectStatus(unary('/nightjar.test.Other/Unary', 'x'), grpc.status.UNIMPLEMENTED,
      'unknown service nightjar.test.Other');
  },
  async 'too-large-message'() {
    await expectStatus(unary('Unary', Buffer.alloc(6 * MEBIBYTE)), grpc.status.RESOURCE_EXHAUSTED,
      'grpc: received message larger than max (6291456 vs. 5242880)');
    await cases['unary']();
  },
  async 'killed-client'() {
    const before = await cancels();
    const child = spawn(process.execPath, [process.argv[1], target, 'hang'], { stdio: ['ignore', 'pipe', 'inherit'] });
    await once(child.stdout, 'data');
    child.kill('SIGKILL');
    await awaitCancels(before);
  },
};

function withTimeout(promise) {
  const end = new AbortController();
  const timeout = sleep(TIMEOUT_MILLIS, undefined, { signal: end.signal })
    .then(() => { throw new Error('timed out'); });
  timeout.catch(() => {});
  return Promise.race([promise, timeout]).finally(() => end.abort());
}

if (process.argv[3] === 'hang') {
  const call = client.makeBidiStreamRequest(SERVICE + 'Begin', bytes, bytes, new grpc.Metadata(), {});
  call.on('data', () => console.log('hanging'));
  call.on('error', () => process.exit(1));
} else {
  let failed = false;
  for (const [name, run] of Object.entries(cases)) {
    try {
      await withTimeout(run());
      console.log(`ok ${name}`);
    } catch (error) {
      failed = true;
      console.log(`FAIL ${name} ${error.message}`);
    }
  }
  process.exit(failed ? 1 : 0);
}
