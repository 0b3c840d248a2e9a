"""Runs the client scenario with aetcd: prints "ok NAME" or "FAIL NAME reason" for each step and exits with 1 if any
failed. The endpoint (host:port) is the first argument. Requires an empty store."""

import asyncio
import sys

import aetcd
from aetcd import rpc

HOST, PORT = sys.argv[1].rsplit(":", 1)


def expect(got, expected):
    if got != expected:
        raise AssertionError(f"got {got!r}, expected {expected!r}")


def pairs(kvs):
    return [(kv.key, kv.value) for kv in kvs]


async def expect_error(call, text):
    """Asserts that the call fails with exactly the given server message."""
    try:
        await call
    except aetcd.exceptions.ClientError as error:
        expect(str(error), text)
    except rpc.AioRpcError as error:
        expect(error.details(), text)
    else:
        raise AssertionError(f"no error, expected {text!r}")


async def put(client, key, value):
    return (await client.put(key, value)).header.revision


async def collect(watch, count):
    """Returns the next events of a watch as (kind, key, value, previous value)."""
    events = []
    async for event in watch:
        previous = event.prev_kv.value if event.prev_kv is not None and event.prev_kv.key else None
        events.append((event.kind, event.kv.key, event.kv.value, previous))
        if len(events) == count:
            return events


async def put_get(client):
    revision = await put(client, b"put/a", b"1")
    second = await client.put(b"put/a", b"2", prev_kv=True)
    got = await client.get(b"put/a")
    expect(second.prev_kv.value, b"1")
    expect((got.value, got.create_revision, got.mod_revision, got.version), (b"2", revision, revision + 1, 2))
    expect(await client.get(b"put/none"), None)


async def get_options(client):
    await put(client, b"get/c", b"1")
    await put(client, b"get/a", b"3")
    past_rev = await put(client, b"get/b", b"2")
    await put(client, b"get/b", b"4")
    a, b, c = (b"get/a", b"3"), (b"get/b", b"4"), (b"get/c", b"1")
    expect(pairs(await client.get_prefix(b"get/")), [a, b, c])
    expect(pairs(await client.get_prefix(b"get/", sort_order="descend", sort_target="key")), [c, b, a])
    expect(pairs(await client.get_prefix(b"get/", sort_order="ascend", sort_target="value")), [c, a, b])
    expect(pairs(await client.get_prefix(b"get/", keys_only=True)), [(b"get/a", b""), (b"get/b", b""), (b"get/c", b"")])
    expect(pairs(await client.get_range(b"get/b", b"get/z")), [b, c])
    # aetcd does not expose limit and revision, so use its stub.
    request = rpc.RangeRequest(key=b"get/", range_end=b"get0", limit=2, revision=past_rev)
    response = await client.kvstub.Range(request)
    expect(pairs(response.kvs), [a, (b"get/b", b"2")])
    expect((response.more, response.count), (True, 3))


async def delete(client):
    for key in (b"del/a", b"del/b", b"del/c"):
        await put(client, key, key)
    one = await client.delete(b"del/b", prev_kv=True)
    expect(one.prev_kv.value, b"del/b")
    remaining = await client.delete_prefix(b"del/")
    expect(remaining.deleted, 2)
    none = await client.delete_prefix(b"del/")
    expect((none.deleted, none.header.revision), (0, remaining.header.revision))


async def txn(client):
    await put(client, b"txn/a", b"1")
    t = client.transactions

    def transact():
        return client.transaction(
            compare=[t.value(b"txn/a") == b"1"],
            success=[t.put(b"txn/a", b"2"), t.get(b"txn/a")],
            failure=[t.get(b"txn/a")],
        )

    first_ok, first_responses = await transact()
    second_ok, second_responses = await transact()
    expect((first_ok, second_ok), (True, False))
    expect([first_responses[1][0][0], second_responses[0][0][0]], [b"2", b"2"])
    duplicate_put = client.transaction(compare=[], success=[t.put(b"txn/b", b"1"), t.put(b"txn/b", b"2")], failure=[])
    await expect_error(duplicate_put, "etcdserver: duplicate key given in txn request")


async def watch_now(client):
    await put(client, b"now/a", b"old")
    watch = await client.watch(b"now/a")
    await put(client, b"now/a", b"new")
    await put(client, b"now/b", b"other")
    await client.delete(b"now/a")
    expect(await collect(watch, 2), [("PUT", b"now/a", b"new", None), ("DELETE", b"now/a", b"", None)])
    await watch.cancel()


async def watch_revision(client):
    await put(client, b"rev/a", b"1")
    start = await put(client, b"rev/a", b"2")
    await put(client, b"rev/a", b"3")
    watch = await client.watch(b"rev/a", start_revision=start)
    expect(await collect(watch, 2), [("PUT", b"rev/a", b"2", None), ("PUT", b"rev/a", b"3", None)])
    await put(client, b"rev/a", b"4")
    expect(await collect(watch, 1), [("PUT", b"rev/a", b"4", None)])
    await watch.cancel()


async def watch_prefix(client):
    start = await put(client, b"pre/a", b"1")
    await put(client, b"prf", b"2")
    await put(client, b"pre/c", b"3")
    watch = await client.watch_prefix(b"pre/", start_revision=start)
    expect(await collect(watch, 2), [("PUT", b"pre/a", b"1", None), ("PUT", b"pre/c", b"3", None)])
    await watch.cancel()


async def watch_prev_kv(client):
    start = await put(client, b"prev/a", b"1")
    await put(client, b"prev/a", b"2")
    await client.delete(b"prev/a")
    watch = await client.watch(b"prev/a", start_revision=start, prev_kv=True)
    expect(
        await collect(watch, 3),
        [("PUT", b"prev/a", b"1", None), ("PUT", b"prev/a", b"2", b"1"), ("DELETE", b"prev/a", b"", b"2")],
    )
    await watch.cancel()


async def watch_cancel(client):
    canceled = await client.watch(b"cancel/a")
    active = await client.watch(b"cancel/a")
    await canceled.cancel()
    await put(client, b"cancel/a", b"1")
    expect(await collect(active, 1), [("PUT", b"cancel/a", b"1", None)])
    await active.cancel()


async def compaction(client):
    old_rev = await put(client, b"compact/a", b"1")
    current_rev = await put(client, b"compact/a", b"2")
    await client.compact(current_rev, physical=True)
    await expect_error(client.compact(current_rev), "etcdserver: mvcc: required revision has been compacted")
    await expect_error(client.compact(current_rev + 1), "etcdserver: mvcc: required revision is a future revision")
    request = rpc.RangeRequest(key=b"compact/a", revision=old_rev)
    await expect_error(client.kvstub.Range(request), "etcdserver: mvcc: required revision has been compacted")
    watch = await client.watch(b"compact/a", start_revision=old_rev)
    try:
        await collect(watch, 1)
    except aetcd.exceptions.RevisionCompactedError as error:
        expect(error.compacted_revision, current_rev)
    else:
        raise AssertionError("the watch was not canceled")


async def status(client):
    response = await client.status()
    members = [member async for member in client.members()]
    expect(response.leader.id in [member.id for member in members], True)


STEPS = {
    "put-get": put_get,
    "get-options": get_options,
    "delete": delete,
    "txn": txn,
    "watch-now": watch_now,
    "watch-revision": watch_revision,
    "watch-prefix": watch_prefix,
    "watch-prev-kv": watch_prev_kv,
    "watch-cancel": watch_cancel,
    "compaction": compaction,
    "status": status,
}


async def main():
    failed = False
    for name, step in STEPS.items():
        try:
            async with aetcd.Client(host=HOST, port=int(PORT), timeout=10) as client:
                await asyncio.wait_for(step(client), 20)
            print("ok", name)
        except Exception as error:  # report any failure and continue
            failed = True
            print("FAIL", name, type(error).__name__, str(error).replace("\n", " "))
    sys.exit(1 if failed else 0)


asyncio.run(main())
