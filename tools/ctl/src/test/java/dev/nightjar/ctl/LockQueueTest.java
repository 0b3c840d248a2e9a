/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests long-running {@code lock} and {@code elect} commands. */
class LockQueueTest {

    private static final long TIMEOUT_SECONDS = 60;
    private static final List<String> GRANTED = List.of("< ID: 26 TTL: 600");
    private static final List<String> QUEUED = List.of("< header { revision: 8 }");
    private static final List<String> EMPTY_QUEUE = List.of("< header { revision: 9 }");
    private static final List<String> OWN_KEY =
            List.of("< header { revision: 9 } kvs { key: \"jobs/1a\" value: \"me\" lease: 26 } count: 1");
    private static final List<String> OTHER_KEY = found("jobs/19", "other");
    private static final List<String> OK = List.of("<");
    private static final List<String> IDLE_WATCH = List.of("< created: true");

    private final ScriptedServer server;
    private final CtlHarness ctl = new CtlHarness();

    LockQueueTest() throws IOException {
        server = new ScriptedServer();
    }

    @AfterEach
    void close() {
        server.close();
    }

    @Test
    void lock_is_held_until_interrupted() throws Exception {
        server.script(List.of(GRANTED, QUEUED, EMPTY_QUEUE, OWN_KEY, OK));
        CompletableFuture<Integer> exit = start("lock", "jobs");

        ctl.out.await("jobs/1a\nme\n");
        assertThat(exit).isNotDone();
        ctl.interrupt();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isZero();
        assertThat(server.requests().getLast()).isEqualTo("Lease/LeaseRevoke ID: 26");
    }

    @Test
    void interrupted_waiter_revokes_its_lease() throws Exception {
        server.script(List.of(GRANTED, QUEUED, OTHER_KEY, IDLE_WATCH, OK));
        CompletableFuture<Integer> exit = start("lock", "jobs");

        server.awaitRequest("Watch/Watch");
        ctl.interrupt();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(1);
        assertThat(ctl.err.text()).isEqualTo("Error: context canceled\n");
        assertThat(ctl.out.text()).isEmpty();
        assertThat(server.requests().getLast()).isEqualTo("Lease/LeaseRevoke ID: 26");
    }

    @Test
    void lock_is_lost_when_its_lease_expires() throws Exception {
        server.script(List.of(
                List.of("< ID: 26 TTL: 1"),
                QUEUED,
                EMPTY_QUEUE,
                OWN_KEY,
                List.of("< ID: 26 TTL: 1"),
                List.of("< ID: 26"),
                List.of("<! NOT_FOUND etcdserver: requested lease not found")));

        assertThat(start("lock", "jobs").get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(1);

        assertThat(ctl.err.text()).isEqualTo("Error: session expired\n");
        assertThat(server.requests())
                .endsWith(
                        "Lease/LeaseKeepAlive [hasleader: true] ID: 26",
                        "Lease/LeaseKeepAlive [hasleader: true] ID: 26",
                        "Lease/LeaseRevoke ID: 26");
    }

    @Test
    void waiter_fails_over_to_the_next_endpoint() throws Exception {
        try (ScriptedServer other = new ScriptedServer()) {
            server.script(List.of(GRANTED, QUEUED, OTHER_KEY, IDLE_WATCH));
            other.script(List.of(EMPTY_QUEUE, OWN_KEY, OK));
            CompletableFuture<Integer> exit =
                    ctl.start(InputStream.nullInputStream(), "--endpoints", endpoints(other), "lock", "jobs");

            server.awaitRequest("Watch/Watch");
            server.close();
            ctl.out.await("jobs/1a\n");
            ctl.interrupt();

            assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isZero();
        }
    }

    @Test
    void elected_candidate_leads_until_interrupted() throws Exception {
        server.script(List.of(GRANTED, QUEUED, EMPTY_QUEUE, OWN_KEY, OK));
        CompletableFuture<Integer> exit = start("elect", "jobs", "me");

        ctl.out.await("jobs/1a\nme\n");
        ctl.interrupt();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isZero();
        assertThat(server.requests())
                .startsWith("Lease/LeaseGrant TTL: 60", "KV/Put key: \"jobs/1a\" value: \"me\" lease: 26")
                .endsWith("Lease/LeaseRevoke ID: 26");
    }

    @Test
    void observer_prints_each_leader_and_proposal_once() throws Exception {
        server.script(List.of(
                EMPTY_QUEUE,
                List.of("< created: true", "< header { revision: 10 } events { kv { key: \"jobs/19\" } }"),
                OTHER_KEY,
                List.of(
                        "< created: true",
                        "< events { kv { key: \"jobs/19\" value: \"again\" mod_revision: 11 } }",
                        "<! UNAVAILABLE going down"),
                List.of("< kvs { key: \"jobs/19\" value: \"again\" mod_revision: 11 }"),
                List.of("< created: true", "< events { type: DELETE kv { key: \"jobs/19\" mod_revision: 12 } }"),
                found("jobs/1a", "next"),
                IDLE_WATCH));
        CompletableFuture<Integer> exit = start("elect", "--listen", "jobs");

        ctl.out.await("next\n");
        ctl.interrupt();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isZero();
        assertThat(ctl.out.text()).isEqualTo("jobs/19\nother\njobs/19\nagain\njobs/1a\nnext\n");
    }

    @Test
    void rejected_watcher_fails_the_command() throws Exception {
        server.script(List.of(
                OTHER_KEY,
                List.of("< created: true canceled: true watch_id: -1 cancel_reason: \"permission denied\"")));

        assertThat(start("elect", "--listen", "jobs").get(TIMEOUT_SECONDS, TimeUnit.SECONDS))
                .isEqualTo(1);
        assertThat(ctl.err.text()).isEqualTo("Error: permission denied\n");
    }

    @Test
    void watcher_with_a_stale_token_is_recreated() throws Exception {
        String rejection = "< created: true canceled: true watch_id: -1 cancel_reason:"
                + " \"rpc error: code = Unauthenticated desc = etcdserver: invalid auth token\"";
        server.script(List.of(
                List.of("< token: \"t1\""),
                OTHER_KEY,
                List.of(rejection),
                List.of("< token: \"t2\""),
                found("jobs/1a", "next"),
                IDLE_WATCH));
        CompletableFuture<Integer> exit = start("--user", "ann:secret", "elect", "--listen", "jobs");

        ctl.out.await("next\n");
        server.awaitRequest("Watch/Watch [hasleader: true] [token: t2]");
        ctl.interrupt();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isZero();
    }

    private CompletableFuture<Integer> start(String... words) {
        String[] all = new String[words.length + 2];
        all[0] = "--endpoints";
        all[1] = "127.0.0.1:" + server.port();
        System.arraycopy(words, 0, all, 2, words.length);
        return ctl.start(InputStream.nullInputStream(), all);
    }

    private String endpoints(ScriptedServer other) {
        return "127.0.0.1:" + server.port() + ",127.0.0.1:" + other.port();
    }

    private static List<String> found(String key, String value) {
        return List.of("< header { revision: 10 } kvs { key: \"%s\" value: \"%s\" }".formatted(key, value));
    }
}
