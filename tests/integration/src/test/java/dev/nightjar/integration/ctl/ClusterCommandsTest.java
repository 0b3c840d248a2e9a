/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.Version;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs operator commands against three members and checks that etcdctl and Nightjar's ctl print the same output. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("operations")
class ClusterCommandsTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Pattern MEMBER_ADDED = Pattern.compile("Member +([0-9a-f]+) added");

    /** What ctl appends to etcdctl's status in the formats simple, json and fields. */
    private static final Pattern VERSION_FIELD =
            Pattern.compile("(?m), @$|,\"NightjarVersion\":\"@\"|^\"NightjarVersion\" : \"@\"\n"
                    .replace("@", Pattern.quote(Version.NIGHTJAR)));

    private final ServerKind kind;
    private final Path directory;
    private final Cluster cluster;
    private final String endpoints;

    ClusterCommandsTest(ServerKind kind) throws IOException {
        this.kind = kind;
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
        endpoints = IntStream.range(0, 3)
                .mapToObj(member -> cluster.server(member).endpoint())
                .collect(Collectors.joining(","));
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    /** Masks what varies between runs: durations, ports, IDs and member names (members are listed in ID order). */
    private static String normalize(String text) {
        return text.replaceAll("took(\"?[ =:]+\"?)[0-9.]+(µs|ms|s)", "took$1TIME")
                .replaceAll("127\\.0\\.0\\.1:[0-9]+", "HOST")
                .replaceAll("\\b[0-9a-f]{14,16}\\b", "ID")
                .replaceAll(" +ID", " ID") // short IDs are padded with spaces
                .replaceAll("\\bm[0-2]\\b", "NAME");
    }

    private static String withoutVersion(String text) {
        return text.contains("NIGHTJAR VERSION │\n")
                ? text.replaceAll("(?m)[┬│┼┴][^┬│┼┴\n]+([┐│┤┘])$", "$1")
                : VERSION_FIELD.matcher(text).replaceAll("");
    }

    private String run(ClusterTool tool, String... arguments) {
        Commands.Result result = tool.tryRun(endpoints, arguments);
        assertThat(result.exitCode())
                .as(() -> tool + " " + String.join(" ", arguments) + "\n" + result.errors())
                .isZero();
        return result.output();
    }

    /** Retries until both tools print the same normalized output, and returns it. */
    private String awaitSameOutput(String... arguments) {
        String[] last = {""};
        Await.until("both tools print the same output for: " + String.join(" ", arguments), TIMEOUT, () -> {
            last[0] = normalize(run(ClusterTool.ETCDCTL, arguments));
            return last[0].equals(normalize(withoutVersion(run(ClusterTool.NIGHTJAR_CTL, arguments))));
        });
        return last[0];
    }

    @Test
    void cluster_wide_commands_print_the_same_output() {
        cluster.api(0).put("key", "value");
        cluster.awaitConvergence();
        assertThat(awaitSameOutput("member", "list"))
                .isEqualTo("ID, started, NAME, http://HOST, http://HOST, false\n".repeat(3));
        for (String format : List.of("simple", "json", "fields", "table")) {
            var _ = awaitSameOutput("member", "list", "-w", format);
            var _ = awaitSameOutput("endpoint", "status", "--cluster", "-w", format);
            String status = run(ClusterTool.NIGHTJAR_CTL, "endpoint", "status", "-w", format);
            assertThat(Pattern.compile(Version.NIGHTJAR, Pattern.LITERAL)
                            .matcher(status)
                            .results())
                    .hasSize(kind.isEtcd() ? 0 : 3);
            var _ = awaitSameOutput("endpoint", "hashkv", "--cluster", "-w", format);
        }
        assertThat(awaitSameOutput("endpoint", "health", "--cluster"))
                .isEqualTo("http://HOST is healthy: successfully committed proposal: took = TIME\n".repeat(3));
        assertThat(awaitSameOutput("defrag", "--cluster"))
                .isEqualTo("Finished defragmenting etcd member[http://HOST]. took TIME\n".repeat(3));
        assertThat(awaitSameOutput("alarm", "list")).isEmpty();
        ServerUnderTest follower = cluster.server((cluster.leader() + 1) % 3);
        // etcd sets it four seconds late if the first leader was elected before all members were up.
        Await.until(
                "the storage version is set",
                TIMEOUT,
                () -> ServerHttp.get(follower, "/version").body().contains("\"storage\":\"3.7.0\""));
        for (ClusterTool tool : ClusterTool.values()) {
            Path file = directory.resolve(tool + ".db");
            assertThat(tool.tryRun(follower.endpoint(), "snapshot", "save", file.toString())
                            .output())
                    .isEqualTo("Snapshot saved at " + file + "\nServer version 3.7.0\n");
            assertThat(file).isNotEmptyFile();
        }
    }

    /** Retries, because etcd derives the ID from the URLs and the current second, and refuses one that was removed. */
    private String addLearner(ClusterTool tool) {
        String[] output = {""};
        Await.until("a new learner", TIMEOUT, () -> {
            Commands.Result added =
                    tool.tryRun(endpoints, "member", "add", "x", "--peer-urls=http://x:1,http://y:1", "--learner");
            output[0] = added.output() + added.errors();
            return !added.errors().contains("member not found");
        });
        return output[0];
    }

    @Test
    void member_add_promote_update_and_remove() {
        for (String member : endpoints.split(",", -1)) { // each member checks its own peer connections
            Await.until("the member accepts membership changes", TIMEOUT, () -> {
                Commands.Result added =
                        ClusterTool.ETCDCTL.tryRun(member, "member", "add", "x", "--peer-urls=http://x:1");
                Matcher id = MEMBER_ADDED.matcher(added.output());
                return id.find()
                        && !run(ClusterTool.ETCDCTL, "member", "remove", id.group(1))
                                .isEmpty();
            });
        }
        for (ClusterTool tool : ClusterTool.values()) {
            String added = addLearner(tool);
            Matcher id = MEMBER_ADDED.matcher(added);
            assertThat(id.find()).isTrue();
            String list = run(tool, "member", "list");
            Commands.Result promoted = tool.tryRun(endpoints, "member", "promote", id.group(1));
            String updated = run(tool, "member", "update", id.group(1), "--peer-urls=http://z:1");
            String removed = run(tool, "member", "remove", id.group(1));
            Commands.Result removedAgain = tool.tryRun(endpoints, "member", "remove", id.group(1));

            assertThat(normalize(added).replaceAll("=\"[^\"]*x=http://x:1,x=http://y:1[^\"]*\"", "=ALL"))
                    .isEqualTo("""
                    Member ID added as learner to cluster ID

                    ETCD_NAME="x"
                    ETCD_INITIAL_CLUSTER=ALL
                    ETCD_INITIAL_ADVERTISE_PEER_URLS="http://x:1,http://y:1"
                    ETCD_INITIAL_CLUSTER_STATE="existing"
                    """);
            assertThat(normalize(list)).contains("ID, unstarted, , http://x:1,http://y:1, , true\n");
            assertThat(promoted.errors())
                    .contains("etcdserver: can only promote a learner member which is in sync with leader");
            assertThat(normalize(updated + removed)).isEqualTo("""
                    Member ID updated in cluster ID
                    Member ID removed from cluster ID
                    """);
            assertThat(removedAgain.errors()).contains("etcdserver: member not found");
        }
    }

    @Test
    void move_leader_and_lock_work_across_members() throws Exception {
        for (ClusterTool tool : ClusterTool.values()) {
            int leader = cluster.leader();
            int next = (leader + 1) % 3;
            String target = Long.toHexString(cluster.id(next));
            assertThat(tool.tryRun(cluster.server(next).endpoint(), "move-leader", target)
                            .errors())
                    .contains("no leader endpoint given at ["
                            + cluster.server(next).endpoint() + "]");
            assertThat(run(tool, "move-leader", target))
                    .isEqualTo("Leadership transferred from " + Long.toHexString(cluster.id(leader)) + " to " + target
                            + "\n");
            assertThat(cluster.leader()).isEqualTo(next);
        }
        String[] hosts = endpoints.split(",", -1);
        Process holder = new ProcessBuilder(
                        EtcdBinaries.etcdctl().toString(), "--endpoints=" + hosts[0], "lock", "name")
                .redirectErrorStream(true)
                .start();
        try {
            var _ = new ProcessOutput(holder, directory.resolve("lock.log")).awaitLines(1, TIMEOUT);
            CompletableFuture<Commands.Result> waiting = CompletableFuture.supplyAsync(
                    () -> ClusterTool.NIGHTJAR_CTL.tryRun(hosts[1], "lock", "name", "--", "true"));
            Await.until(
                    "a second key in the lock queue",
                    TIMEOUT,
                    () -> run(ClusterTool.ETCDCTL, "get", "name/", "--prefix", "--keys-only")
                                    .lines()
                                    .filter(line -> !line.isEmpty())
                                    .count()
                            == 2);
            assertThat(waiting).isNotDone();
            var _ = holder.toHandle().destroy();
            assertThat(waiting.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS).exitCode())
                    .isZero();
        } finally {
            holder.destroyForcibly();
        }
    }

    @Test
    void etcdctl_check_datascale_passes() {
        assertThat(run(ClusterTool.ETCDCTL, "check", "datascale")).contains("PASS: Approximate system memory used");
    }
}
