"""Runs two Patroni nodes, without PostgreSQL, through Patroni's etcd3 backend. Prints "ok NAME" for each step, and
stops with "FAIL NAME reason" at the first failure, because each step builds on the previous ones.

The endpoint (host:port) is the first argument. The user "patroni", with the same password, needs access to /service/.
After "ok ready-for-restart" the caller restarts the server and then closes this program's standard input."""

import itertools
import json
import logging
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from patroni.dcs import get_dcs
from patroni.exceptions import DCSError

TIMEOUT_SECONDS = 60
LONG_TTL_SECONDS = 600
SHORT_TTL_SECONDS = 2
SYSTEM_ID = "7000000000000000001"


def connect(name, **options):
    etcd3 = {"host": sys.argv[1], "username": "patroni", "password": "patroni"}
    return get_dcs(
        {"scope": "db", "name": name, "ttl": LONG_TTL_SECONDS, "retry_timeout": 30, "etcd3": etcd3, **options}
    )


def expect(got, expected):
    if got != expected:
        raise AssertionError(f"got {got!r}, expected {expected!r}")


def eventually(probe, expected):
    """Polls until the probe returns the expected value. Like Patroni's main loop, it retries while disconnected."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        try:
            got = probe()
        except DCSError as error:
            got = error
        if got == expected or time.monotonic() > deadline:
            return expect(got, expected)
        time.sleep(0.02)


def leader_name(cluster):
    return cluster.leader and cluster.leader.name


def member_states(cluster):
    return {member.name: member.data["state"] for member in cluster.members}


def leases(cluster):
    return {"leader": cluster.leader.session, **{member.name: member.session for member in cluster.members}}


class Scenario:
    def __init__(self):
        self.nodes = {name: connect(name) for name in ("a", "b")}
        self.patronictl = connect("patronictl", patronictl=True)
        self.primary = self.replica = None
        self.counter = itertools.count()

    def expect_everywhere(self, read, expected):
        """Checks the server's state, as patronictl reads it, and the cache that each node updates from its watch."""
        expect(read(self.patronictl.get_cluster()), expected)
        for node in self.nodes.values():
            eventually(lambda: read(node.get_cluster()), expected)

    def race(self, action):
        """Runs the action on both nodes at once; returns the names of the only winner and of the loser."""
        with ThreadPoolExecutor() as pool:
            won = dict(zip(self.nodes, map(bool, pool.map(action, self.nodes.values()))))
        expect(sorted(won.values()), [False, True])
        return sorted(won, key=won.get, reverse=True)

    def initialize(self):
        winner, _ = self.race(lambda node: node.initialize(create_new=True))
        self.nodes[winner].initialize(create_new=False, sysid=SYSTEM_ID)
        self.expect_everywhere(lambda cluster: cluster.initialize, SYSTEM_ID)

    def members(self):
        for node in self.nodes.values():
            expect(node.touch_member({"state": "running"}), True)
        self.expect_everywhere(member_states, {"a": "running", "b": "running"})
        expect(len({member.session for member in self.patronictl.get_cluster().members} - {None}), 2)

    def leader_race(self):
        self.primary, self.replica = self.race(lambda node: node.attempt_to_acquire_leader())
        self.expect_everywhere(leader_name, self.primary)

    def leader_update(self):
        primary, lsn = self.nodes[self.primary], 1000 + next(self.counter)
        expect(primary.update_leader(primary.get_cluster(), lsn), True)
        self.expect_everywhere(lambda cluster: (leader_name(cluster), cluster.status.last_lsn), (self.primary, lsn))

    def config(self):
        expect(self.patronictl.set_config_value('{"loop_wait": 1}'), True)
        version = self.patronictl.get_cluster().config.version
        expect(self.patronictl.set_config_value('{"loop_wait": 2}', version), True)
        expect(self.patronictl.set_config_value('{"loop_wait": 3}', version), False)
        self.expect_everywhere(lambda cluster: cluster.config and cluster.config.data, {"loop_wait": 2})

    def watch(self):
        """Only a watch event wakes a node. A change is missed while the node reloads its cache, hence the retries."""

        def woken_by_change(node):
            node.event.clear()
            expect(self.patronictl.set_config_value(json.dumps({"change": next(self.counter)})), True)
            return node.watch(None, 2)

        for node in self.nodes.values():
            eventually(lambda: woken_by_change(node), True)

    def switchover(self):
        primary, replica = self.nodes[self.primary], self.nodes[self.replica]
        expect(self.patronictl.manual_failover(self.primary, self.replica), True)
        self.expect_everywhere(lambda cluster: cluster.failover and cluster.failover.candidate, self.replica)
        expect(primary.delete_leader(primary.get_cluster().leader), True)
        self.expect_everywhere(leader_name, None)
        expect(bool(replica.attempt_to_acquire_leader()), True)
        expect(replica.manual_failover("", "", version=replica.get_cluster().failover.version), True)
        self.primary, self.replica = self.replica, self.primary
        self.expect_everywhere(lambda cluster: (leader_name(cluster), cluster.failover.candidate), (self.primary, None))

    def restart(self):
        """The leases survive, and the nodes log in and watch again."""
        before = self.patronictl.get_cluster()
        print("ok ready-for-restart", flush=True)
        sys.stdin.read()
        eventually(lambda: leases(self.patronictl.get_cluster()), leases(before))
        self.watch()
        self.leader_update()
        expect(leases(self.patronictl.get_cluster()), leases(before))

    def lease_expiry(self):
        """The primary moves its keys to a short lease, and then stops renewing it."""
        primary = self.nodes[self.primary]
        cluster = primary.get_cluster()
        primary.set_ttl(SHORT_TTL_SECONDS)
        granted_after = time.monotonic()
        eventually(lambda: primary.update_leader(cluster, None) and primary.touch_member({"state": "stuck"}), True)
        eventually(lambda: leader_name(self.nodes[self.replica].get_cluster()), None)
        expect(time.monotonic() - granted_after >= SHORT_TTL_SECONDS, True)
        eventually(lambda: member_states(self.patronictl.get_cluster()), {self.replica: "running"})
        self.expect_everywhere(leader_name, None)

    def takeover(self):
        expect(bool(self.nodes[self.replica].attempt_to_acquire_leader()), True)
        self.expect_everywhere(leader_name, self.replica)
        deposed = self.nodes[self.primary]
        expect(deposed.update_leader(deposed.get_cluster(), None), False)
        self.expect_everywhere(leader_name, self.replica)

    def remove(self):
        self.patronictl.delete_cluster()
        self.expect_everywhere(lambda cluster: cluster.is_empty(), True)


STEPS = {
    "initialize": Scenario.initialize,
    "members": Scenario.members,
    "leader-race": Scenario.leader_race,
    "leader-update": Scenario.leader_update,
    "config": Scenario.config,
    "watch": Scenario.watch,
    "switchover": Scenario.switchover,
    "restart": Scenario.restart,
    "lease-expiry": Scenario.lease_expiry,
    "takeover": Scenario.takeover,
    "remove": Scenario.remove,
}


def main():
    logging.basicConfig(level=logging.INFO)
    scenario = Scenario()
    for name, step in STEPS.items():
        try:
            step(scenario)
        except Exception as error:
            print("FAIL", name, type(error).__name__, str(error).replace("\n", " "))
            raise
        print("ok", name, flush=True)


main()
