/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs etcdctl 3.7.3 and checks its output. */
@OnEveryServer
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class EtcdctlTest {
    @RegisterExtension
    final FreshServer fresh;

    @TempDir
    Path directory = Path.of("");

    private final Etcdctl ctl;

    EtcdctlTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
        ctl = Etcdctl.anonymous(fresh);
    }

    @Test
    void put_and_get() {
        assertThat(ctl.run("put", "k", "1")).isEqualTo("OK\n");
        assertThat(ctl.run("put", "k", "2", "--prev-kv")).isEqualTo("OK\nk\n1\n");
        assertThat(ctl.run("get", "k")).isEqualTo("k\n2\n");
        assertThat(ctl.run("get", "k", "--print-value-only")).isEqualTo("2\n");
        assertThat(ctl.run("get", "none")).isEmpty();
    }

    @Test
    void get_with_options() {
        for (String pair : List.of("p/c=1", "p/a=3", "p/b=2", "q=0")) {
            var _ = ctl.run("put", pair.split("=", 2)[0], pair.split("=", 2)[1]);
        }
        var _ = ctl.run("put", "p/b", "4");
        assertThat(ctl.run("get", "p/", "--prefix", "--keys-only")).isEqualTo("p/a\n\np/b\n\np/c\n\n");
        assertThat(ctl.run("get", "p/", "--prefix", "--limit=2")).isEqualTo("p/a\n3\np/b\n4\n");
        assertThat(ctl.run("get", "p/", "--prefix", "--rev=4")).isEqualTo("p/a\n3\np/b\n2\np/c\n1\n");
        assertThat(ctl.run("get", "p/", "--prefix", "--sort-by=VALUE", "--order=DESCEND"))
                .isEqualTo("p/b\n4\np/a\n3\np/c\n1\n");
        assertThat(ctl.run("get", "p/", "--prefix", "--sort-by=CREATE", "--order=ASCEND"))
                .isEqualTo("p/c\n1\np/a\n3\np/b\n4\n");
        assertThat(ctl.run("get", "p/b", "--from-key", "--print-value-only")).isEqualTo("4\n1\n0\n");
        assertThat(ctl.run("get", "p/", "--prefix", "--count-only", "--write-out=fields"))
                .contains("\"Count\" : 3\n");
        assertThat(ctl.run("get", "p/a", "p/c", "--consistency=s")).isEqualTo("p/a\n3\np/b\n4\n");
        assertThat(ctl.run("get", "p/", "--prefix", "--stream")).isEqualTo("p/a\n3\np/b\n4\np/c\n1\n");
        assertThat(ctl.run("get", "p/", "--prefix", "--min-mod-rev=5")).isEqualTo("p/b\n4\n");
    }

    @Test
    void get_as_json() {
        var _ = ctl.run("put", "k", "v");
        JsonObject response =
                JsonParser.parseString(ctl.run("get", "k", "-w", "json")).getAsJsonObject();
        JsonObject header = response.getAsJsonObject("header");
        assertThat(header.get("revision").getAsLong()).isEqualTo(2);
        assertThat(header.get("cluster_id").getAsBigInteger()).isPositive();
        assertThat(header.get("member_id").getAsBigInteger()).isPositive();
        assertThat(header.get("raft_term").getAsLong()).isPositive();
        assertThat(response.get("kvs").toString())
                .isEqualTo(
                        "[{\"key\":\"aw==\",\"create_revision\":2,\"mod_revision\":2,\"version\":1,\"value\":\"dg==\"}]");
        assertThat(response.get("count").getAsLong()).isEqualTo(1);
    }

    @Test
    void delete() {
        var _ = ctl.run("put", "a", "1");
        var _ = ctl.run("put", "b", "2");
        assertThat(ctl.run("del", "a", "--prev-kv")).isEqualTo("1\na\n1\n");
        assertThat(ctl.run("del", "a")).isEqualTo("0\n");
        assertThat(ctl.run("del", "", "--from-key")).isEqualTo("1\n");
    }

    @Test
    void txn() throws IOException {
        var _ = ctl.run("put", "k", "1");
        Path script = directory.resolve("txn");
        Files.writeString(script, "value(\"k\") = \"1\"\n\nput k 2\nget k\n\nput k 3\n\n");
        assertThat(ctl.runWithInput(script, "txn")).isEqualTo("SUCCESS\n\nOK\n\nk\n2\n");
        assertThat(ctl.runWithInput(script, "txn")).isEqualTo("FAILURE\n\nOK\n");
        assertThat(ctl.run("get", "k")).isEqualTo("k\n3\n");
    }

    @Test
    void watch_from_a_revision() throws IOException {
        var _ = ctl.run("put", "w", "1");
        var _ = ctl.run("put", "w", "2");
        var _ = ctl.run("del", "w");
        try (Etcdctl.Running watch = ctl.start("watch", "w", "--rev=2", "--prev-kv")) {
            assertThat(watch.awaitLines(13))
                    .containsExactly("PUT", "w", "1", "PUT", "w", "1", "w", "2", "DELETE", "w", "2", "w", "");
            var _ = ctl.run("put", "w", "3");
            assertThat(watch.awaitLines(16)).endsWith("PUT", "w", "3");
        }
    }

    /** Commands run concurrently with the printing of events, so the order of the lines is undefined. */
    @Test
    void watch_prefix_runs_a_command_for_each_event() throws IOException {
        var _ = ctl.run("put", "p/a", "1");
        var _ = ctl.run("put", "q", "1");
        var _ = ctl.run("put", "p/b", "2");
        String command = "echo at $ETCD_WATCH_KEY";
        try (Etcdctl.Running watch = ctl.start("watch", "p/", "--prefix", "--rev=1", "--", "sh", "-c", command)) {
            assertThat(watch.awaitLines(8))
                    .containsExactlyInAnyOrder("PUT", "p/a", "1", "at \"p/a\"", "PUT", "p/b", "2", "at \"p/b\"");
        }
    }

    @Test
    void watch_command_sees_each_revision_of_concurrent_writes() throws IOException {
        var _ = ctl.run("put", "k", "");
        try (Etcdctl.Running watch =
                ctl.start("watch", "k", "--rev=2", "--", "sh", "-c", "echo at $ETCD_WATCH_REVISION")) {
            var _ = watch.awaitLines(4);
            fresh.api().putConcurrently(100, _ -> ApiClient.putRequest("k", ApiClient.ZERO));

            assertThat(watch.awaitLines(4 * 101))
                    .filteredOn(line -> line.startsWith("at "))
                    .hasSize(101)
                    .doesNotHaveDuplicates();
        }
    }

    @Test
    void interactive_watch_requests_progress() throws IOException {
        try (Etcdctl.Running watch = ctl.start("watch", "-i")) {
            watch.writeLine("watch w");
            watch.writeLine("progress");
            assertThat(watch.awaitLines(1)).containsExactly("progress notify: 1");
            var _ = ctl.run("put", "w", "1");
            assertThat(watch.awaitLines(4)).endsWith("PUT", "w", "1");
            watch.writeLine("progress");
            assertThat(watch.awaitLines(5)).endsWith("progress notify: 2");
        }
    }

    @Test
    void compaction() {
        var _ = ctl.run("put", "k", "1");
        var _ = ctl.run("put", "k", "2");
        assertThat(ctl.run("compaction", "3", "--physical")).isEqualTo("compacted revision 3\n");
        assertThat(ctl.runExpectingFailure("compaction", "2"))
                .contains("Error: etcdserver: mvcc: required revision has been compacted");
        assertThat(ctl.runExpectingFailure("compaction", "9"))
                .contains("Error: etcdserver: mvcc: required revision is a future revision");
        assertThat(ctl.runExpectingFailure("get", "k", "--rev=2"))
                .contains("Error: etcdserver: mvcc: required revision has been compacted");
        assertThat(ctl.runExpectingFailure("watch", "k", "--rev=2")).contains("required revision has been compacted");
    }

    @Test
    void endpoint_health() {
        assertThat(ctl.runWithLog("endpoint", "health"))
                .contains(fresh.server().endpoint() + " is healthy: successfully committed proposal: took = ");
        JsonObject health = JsonParser.parseString(ctl.run("endpoint", "health", "-w", "json"))
                .getAsJsonArray()
                .get(0)
                .getAsJsonObject();
        assertThat(health.get("health").getAsBoolean()).isTrue();
        assertThat(ctl.run("endpoint", "health", "-w", "table")).contains("true");
    }

    @Test
    void compaction_defrag_and_alarm() {
        var _ = ctl.run("put", "a", "1");
        var _ = ctl.run("put", "a", "2");
        assertThat(ctl.run("compaction", "--physical", "3")).isEqualTo("compacted revision 3\n");
        assertThat(ctl.run("endpoint", "hashkv", "-w", "json"))
                .contains("\"compact_revision\":3", "\"hash_revision\":3");
        assertThat(ctl.run("defrag"))
                .startsWith(
                        "Finished defragmenting etcd member[" + fresh.server().endpoint() + "]. took ");
        assertThat(ctl.run("alarm", "list")).isEmpty();
        assertThat(ctl.run("alarm", "disarm")).isEmpty();
    }
}
