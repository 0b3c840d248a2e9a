"""Watches with etcd3gw, which parses each HTTP chunk as one JSON message. Arguments and output are
those of main.py."""

import base64
import contextlib
import queue
import sys

import etcd3gw
from etcd3gw.watch import Watcher

HOST, PORT = sys.argv[1].rsplit(":", 1)
MEGABYTE = "x" * 1_000_000


def expect_equal(got, expected):
    if got != expected:
        raise AssertionError(f"got {got!r:.200}, expected {expected!r:.200}")


def encode(text):
    return base64.b64encode(text.encode()).decode()


@contextlib.contextmanager
def watch(client, prefix, **options):
    """Watches the keys under a prefix; yields a function that returns the next events."""
    events = queue.Queue()
    watcher = Watcher(client, prefix + "/", events.put, range_end=prefix + "0", **options)
    try:
        yield lambda count: [events.get(timeout=20) for _ in range(count)]
    finally:
        watcher.stop()


def large_value(client):
    with watch(client, "value") as take:
        client.put("value/large", "x" * 70_000)
        client.put("value/small", "y")
        expect_equal([event["kv"]["value"] for event in take(2)], [b"x" * 70_000, b"y"])


def prefix_delete(client):
    keys = [f"delete/{i:04}" for i in range(4000)]
    for first in range(0, len(keys), 100):
        puts = [{"request_put": {"key": encode(key)}} for key in keys[first : first + 100]]
        client.transaction({"compare": [], "success": puts, "failure": []})
    with watch(client, "delete") as take:
        client.delete_prefix("delete/")
        client.put("delete/last", "y")
        expect_equal([event["kv"]["key"].decode() for event in take(4001)], keys + ["delete/last"])


def large_revision(client):
    """Revisions of 3 MB and of 8 MB: the server buffers the first and streams the second."""
    for count in (3, 8):
        for i in range(count):
            client.put(f"revision/{i}", MEGABYTE)
        with watch(client, "revision", prev_kv=True) as take:
            client.delete_prefix("revision/")
            expect_equal([event["prev_kv"]["value"] for event in take(count)], [encode(MEGABYTE)] * count)


def history(client):
    for i in range(300):
        client.put(f"history/{i}", "x" * 1000)
    with watch(client, "history", start_revision=1) as take:
        expect_equal([event["kv"]["key"].decode() for event in take(300)], [f"history/{i}" for i in range(300)])


def fragments(client):
    for i in range(5):
        client.put(f"fragments/{i}", MEGABYTE)
    with watch(client, "fragments", start_revision=1, fragment=True) as take:
        expect_equal([event["kv"]["value"].decode() for event in take(5)], [MEGABYTE] * 5)


STEPS = {
    "large-value": large_value,
    "prefix-delete": prefix_delete,
    "large-revision": large_revision,
    "history": history,
    "fragments": fragments,
}


def main():
    failed = False
    for name, step in STEPS.items():
        try:
            step(etcd3gw.client(host=HOST, port=int(PORT), api_path="/v3/"))
            print("ok", name)
        except Exception as error:  # report any failure and continue
            failed = True
            print("FAIL", name, type(error).__name__, str(error).replace("\n", " "))
    sys.exit(1 if failed else 0)


main()
