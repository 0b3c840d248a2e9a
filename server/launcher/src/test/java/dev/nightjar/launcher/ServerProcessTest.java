/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import dev.nightjar.bootstrap.handshake.MemberLostException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class ServerProcessTest {
    @RegisterExtension
    final LogCapture lines = LogCapture.of(ServerProcess.class);

    @TempDir
    Path directory;

    private final List<String> events = new ArrayList<>();
    private final CompletableFuture<Throwable> failure = new CompletableFuture<>();

    @Test
    void startup_is_logged_in_etcds_order() throws ConfigException {
        assertThat(process(Map.of(), this::serve).start(List.of("--name=a"))).isTrue();

        assertThat(lines.messages())
                .containsExactly(
                        "Running: ",
                        "Initialize and start etcd server",
                        "configuring peer listeners",
                        "configuring client listeners",
                        "starting an etcd server",
                        "published local member to cluster through raft",
                        "now serving peer/client/metrics",
                        "serving peer traffic",
                        "ready to serve client requests",
                        "serving client traffic insecurely; this is strongly discouraged!",
                        "serving the console");
        assertThat(fields("serving the console")).containsEntry("url", "http://127.0.0.1:4711/console/");
        assertThat(fields("Running: ")).containsEntry("args", List.of("nightjar", "--name=a"));
        assertThat(fields("starting an etcd server"))
                .containsEntry("etcd-version", "3.7.3")
                .containsEntry("name", "default")
                .containsEntry("snapshot-count", 10_000L)
                .containsEntry("initial-cluster", "default=http://localhost:2380");
        assertThat(fields("serving peer traffic")).containsEntry("address", "127.0.0.1:4712");
        assertThat(fields("serving client traffic insecurely; this is strongly discouraged!"))
                .containsEntry("traffic", "grpc+http")
                .containsEntry("address", "127.0.0.1:4711");
    }

    @Test
    void configuration_is_logged_in_etcds_format() throws ConfigException {
        process(Map.of("snapshot-catchup-entries", "1000"), this::serve).start(List.of());

        assertThat(fields("starting an etcd server"))
                .containsEntry("snapshot-catchup-entries", 1000L)
                .containsEntry("v2-deprecation", "write-only")
                .containsEntry("quota-backend-bytes", 2_147_483_648L)
                .containsEntry("cors", List.of())
                .containsEntry("discovery-token", "")
                .containsKeys(
                        "max-wals",
                        "max-snapshots",
                        "listen-metrics-urls",
                        "host-whitelist",
                        "pre-vote",
                        "initial-corrupt-check",
                        "corrupt-check-time-interval",
                        "compact-check-time-interval",
                        "auto-compaction-interval",
                        "downgrade-check-interval",
                        "max-learners");
    }

    @Test
    void existing_data_directory_is_logged_as_initialized() throws ConfigException, IOException {
        Files.writeString(directory.resolve("format"), "");

        assertThat(process(Map.of(), this::serve).start(List.of())).isTrue();

        assertThat(lines.messages()).contains("server has already been initialized");
    }

    @Test
    void stop_closes_the_server_and_raises_the_signal_again() throws ConfigException {
        ServerProcess process = process(Map.of(), this::serve);
        process.start(List.of());

        process.stop(Signals.StopSignal.TERM);
        process.stop(Signals.StopSignal.INT);

        assertThat(events).containsExactly("started", "closed", "raise TERM");
        assertThat(lines.messages())
                .endsWith("received signal; shutting down", "closing etcd server", "closed etcd server");
        assertThat(fields("received signal; shutting down")).containsEntry("signal", "terminated");
    }

    @Test
    void server_failure_is_logged_and_exits_with_1() throws ConfigException {
        process(Map.of(), this::serve).start(List.of());

        failure.complete(new IOException("no space left on device"));

        assertThat(events).containsExactly("started", "exit 1");
        assertThat(lines.messages()).endsWith("the server failed");
    }

    @Test
    void removed_member_logs_a_warning_and_exits_with_0() throws ConfigException {
        process(Map.of(), this::serve).start(List.of());

        failure.complete(new MemberRemovedException());

        assertThat(events).containsExactly("started", "exit 0");
        assertThat(lines.messages()).endsWith("server error", "data-dir used by this member must be removed");
        assertThat(fields("server error"))
                .containsEntry("error", "the member has been permanently removed from the cluster");
    }

    @Test
    void sigint_is_raised_again() throws ConfigException {
        ServerProcess process = process(Map.of(), this::serve);
        process.start(List.of());

        process.stop(Signals.StopSignal.INT);

        assertThat(events).contains("raise INT");
        assertThat(fields("received signal; shutting down")).containsEntry("signal", "interrupt");
    }

    @Test
    void stop_during_startup_exits_immediately() throws ConfigException {
        List<ServerProcess> self = new ArrayList<>();
        ServerProcess process = process(Map.of(), _ -> {
            self.getFirst().stop(Signals.StopSignal.TERM);
            return stubServer();
        });
        self.add(process);

        process.start(List.of());

        assertThat(events).containsExactly("raise TERM");
    }

    @Test
    void startup_failure_is_logged_as_fatal() throws ConfigException {
        ServerProcess process = process(Map.of(), _ -> {
            throw new IOException("listen tcp 127.0.0.1:2379: bind: address already in use");
        });

        assertThat(process.start(List.of())).isFalse();

        assertThat(lines.messages()).endsWith("closing etcd server", "closed etcd server", "the server cannot start");
        ILoggingEvent last = lines.events().getLast();
        assertThat(last.getMessage()).isEqualTo("the server cannot start");
        assertThat(last.getLevel()).isEqualTo(Level.ERROR);
        assertThat(last.getMarkerList()).hasToString("[fatal]");
        assertThat(last.getThrowableProxy().getMessage()).endsWith("address already in use");
    }

    @Test
    void initial_cluster_mismatch_is_logged_with_hints() throws ConfigException {
        String error = "--initial-cluster has default=http://h:1 but missing from"
                + " --initial-advertise-peer-urls=http://localhost:2380";
        ServerProcess process = process(Map.of(), _ -> {
            throw new StartupException(error);
        });

        assertThat(process.start(List.of())).isFalse();

        assertThat(lines.messages())
                .endsWith(
                        "failed to start",
                        "forgot to set --initial-cluster?",
                        "forgot to set" + " --initial-advertise-peer-urls?");
        assertThat(fields("failed to start")).containsEntry("error", error);
    }

    @Test
    void lost_data_is_a_fatal_error_without_hints_about_flags() throws ConfigException {
        String error = MemberLostException.withRemedy("the log is missing");
        ServerProcess process = process(Map.of(), _ -> {
            throw new StartupException(error);
        });

        assertThat(process.start(List.of())).isFalse();

        assertThat(lines.messages()).endsWith("the server cannot start");
        assertThat(fields("the server cannot start")).containsEntry("error", error);
    }

    private ServerProcess.RunningServer serve(ServerConfig config) {
        events.add("started");
        return stubServer();
    }

    private ServerProcess process(Map<String, String> flags, ServerProcess.Launcher launcher) throws ConfigException {
        Map<String, String> all = new HashMap<>(flags);
        all.put("data-dir", directory.toString());
        return new ServerProcess(
                launcher,
                ServerConfig.of(all),
                code -> events.add("exit " + code),
                signal -> events.add("raise " + signal));
    }

    private Map<String, Object> fields(String message) {
        Map<String, Object> fields = new HashMap<>();
        lines.events().stream()
                .filter(line -> line.getMessage().equals(message))
                .forEach(line -> line.getKeyValuePairs().forEach(pair -> fields.put(pair.key, pair.value)));
        return fields;
    }

    private ServerProcess.RunningServer stubServer() {
        return new ServerProcess.RunningServer(
                "8e9e05c52164694d",
                List.of(new ServerUrl(ServerUrl.Scheme.HTTP, "127.0.0.1", 4711, "")),
                List.of(),
                List.of(),
                List.of(new ServerUrl(ServerUrl.Scheme.HTTP, "127.0.0.1", 4712, "")),
                failure,
                () -> events.add("closed"));
    }
}
