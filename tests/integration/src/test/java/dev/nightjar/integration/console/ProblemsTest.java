/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands.Result;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What the console, {@code ctl} and the log say about a cluster that rejects writes, and whether their advice works. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class ProblemsTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String VALUE = "x".repeat(100_000);
    private static final Pattern COMMAND = Pattern.compile("`nightjar ctl ([^`]+)`");

    @TempDir
    Path directory;

    @Test
    void a_fenced_cluster_is_told_not_to_disarm_and_ctl_keeps_the_fence() throws IOException, InterruptedException {
        try (ServerUnderTest source = ServerKind.NIGHTJAR.newServer(directory.resolve("source"), List.of())) {
            source.start();
            String endpoint = source.endpoint();
            List<String> flags = List.of("--standby-of=http://" + endpoint);
            try (ServerUnderTest standby = ServerKind.NIGHTJAR.newLocalServer(directory.resolve("standby"), flags)) {
                standby.start();
                awaitOutput(standby.endpoint(), "standby status", "FOLLOWING");
                var _ = succeed(standby.endpoint(), "standby promote --yes");
            }

            Result list = succeed(endpoint, "alarm list");
            assertThat(list.output()).matches("memberID:\\d+ alarm:CORRUPT\n");
            assertThat(List.of(
                            list.errors(),
                            succeed(endpoint, "status").output(),
                            source.output().await("an alarm is active", TIMEOUT)))
                    .allSatisfy(text -> assertThat(text).contains("A standby has fenced", "Do not disarm"));
            BrowserScript.run(source, "fenced.mjs");

            assertThat(ctl(endpoint, "alarm disarm").exitCode()).isEqualTo(1);
            assertThat(ctl(endpoint, "put key value").errors()).contains("corrupt cluster");
            assertThat(succeed(endpoint, "alarm disarm --force").output()).isEqualTo(list.output());
            var _ = succeed(endpoint, "put key value");
            assertThat(source.output().await("an alarm has been disarmed", TIMEOUT))
                    .contains("FENCED");
        }
    }

    @Test
    void the_remedy_for_nospace_works_when_live_data_fills_the_store() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("quota-backend-bytes", "4000000"));
                ApiClient api = new ApiClient(address(cluster.member(0)))) {
            String endpoint = address(cluster.member(0));
            assertThatThrownBy(() -> {
                        for (int i = 0; i < 1000; i++) {
                            api.put("/live/" + i, VALUE);
                        }
                    })
                    .hasMessageContaining("database space exceeded");

            String remedy = succeed(endpoint, "alarm list").errors();
            assertThat(remedy).containsSubsequence("delete the keys", "ctl compaction", "--quota-backend-bytes");
            var _ = succeed(endpoint, "del --prefix /live/1");
            for (var command : COMMAND.matcher(remedy).results().toList()) {
                var _ = succeed(endpoint, command.group(1).replace("REVISION", Long.toString(api.revision())));
            }

            api.put("/live/again", VALUE);
            assertThat(succeed(endpoint, "status").output()).doesNotContain("Problem");
        }
    }

    @Test
    void the_console_shows_an_outage() throws StartupException, IOException, InterruptedException {
        var settings = ClusterSettings.of(3).with("enable-console", "true").with("strict-reconfig-check", "false");
        try (LocalCluster cluster = LocalCluster.start(settings)) {
            int index = cluster.leader();
            LocalMember leader = cluster.member(index);
            LocalMember full = cluster.member((index + 1) % 3);
            try (ApiClient api = new ApiClient(address(leader))) {
                MemberPorts ports = MemberPorts.free();
                var add = MemberAddRequest.newBuilder()
                        .addPeerURLs(ports.peerUrl())
                        .setIsLearner(true);
                var _ = api.cluster().memberAdd(add.build());
                LocalMember learner = cluster.join(ports);
                full.disk().fill();
                Await.until("the disk is full", TIMEOUT, () -> {
                    api.put("filler", VALUE);
                    return succeed(address(full), "status").output().contains("is full");
                });

                var victims = List.of(full, cluster.member((index + 2) % 3)).iterator();
                BrowserScript.run(new Survivor(directory, address(leader), victims), "outage.mjs", learner.endpoint());
            } finally {
                full.disk().repair();
            }
        }
    }

    private static String address(LocalMember member) {
        return URI.create(member.endpoint()).getAuthority();
    }

    private static void awaitOutput(String endpoint, String command, String text) {
        Await.until(text, TIMEOUT, () -> ctl(endpoint, command).output().contains(text));
    }

    private static Result succeed(String endpoint, String command) {
        Result result = ctl(endpoint, command);
        assertThat(result.exitCode()).as("%s: %s", command, result).isZero();
        return result;
    }

    private static Result ctl(String endpoint, String command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                Map.of(),
                InputStream.nullInputStream(),
                new PrintStream(out, false, UTF_8),
                new PrintStream(err, false, UTF_8),
                System::nanoTime,
                _ -> {},
                () -> null,
                _ -> {});
        int code = Ctl.run(
                (command + " --command-timeout=60s --dial-timeout=60s --endpoints=" + endpoint).split(" "), console);
        return new Result(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    /** A running member, for a script whose requests to kill the server are meant for the other members. */
    private static final class Survivor extends ServerUnderTest {
        private final String endpoint;
        private final Iterator<LocalMember> victims;

        Survivor(Path directory, String endpoint, Iterator<LocalMember> victims) {
            super(directory, List.of());
            this.endpoint = endpoint;
            this.victims = victims;
        }

        @Override
        public String endpoint() {
            return endpoint;
        }

        @Override
        public void kill() {
            victims.next().kill();
        }

        @Override
        protected List<String> program() {
            throw new UnsupportedOperationException("an in-process member has no command line");
        }

        @Override
        public void trimMemory() {
            // The heap is shared with the test.
        }

        @Override
        public OptionalLong liveHeapBytes() {
            return OptionalLong.empty();
        }
    }
}
