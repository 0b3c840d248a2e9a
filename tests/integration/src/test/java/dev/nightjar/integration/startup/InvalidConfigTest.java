/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.startup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.CommandLine;
import dev.nightjar.config.StartRequest;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Error messages and exit codes for invalid configuration. There are many cases, so Nightjar's parser is called in this
 * JVM.
 */
@OnEveryServer(ClusterSize.ONE)
final class InvalidConfigTest {
    private static final Pattern VARIABLE = Pattern.compile("ETCD_[A-Z_]+=.*");

    private final ServerKind kind;

    @TempDir
    Path directory;

    InvalidConfigTest(ServerKind kind) {
        this.kind = kind;
    }

    /** The exit code and error output of a process. */
    private record Exit(int code, String output) {}

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "--nope | 2 | flag provided but not defined: -nope",
                "--experimental-initial-corrupt-check | 2 | flag provided but not defined: -experimental-initial-corrupt-check",
                "--name | 2 | flag needs an argument: -name",
                "--memory-mlock=2 | 2 | invalid boolean value \"2\" for -memory-mlock: parse error",
                "--max-learners=x | 2 | invalid value \"x\" for flag -max-learners: parse error",
                "--max-wals=-1 | 2 | invalid value \"-1\" for flag -max-wals: parse error",
                "--election-timeout=soon | 2 | invalid value \"soon\" for flag -election-timeout: parse error",
                "--listen-client-urls=ftp://127.0.0.1:1 | 2 | URL scheme must be http, https, unix, or unixs",
                "--initial-cluster-state=foo | 2 | invalid value \"foo\" for flag -initial-cluster-state: invalid value",
                "--raft-read-timeout=5 | 2 | invalid value \"5\" for flag -raft-read-timeout: parse error",
                "--cors=foo | 2 | invalid value \"foo\" for flag -cors: URL scheme must be http, https, unix, or unixs: foo",
                "--cors= | 2 | invalid value \"\" for flag -cors: URL scheme must be http, https, unix, or unixs: ",
                "--listen-metrics-urls=http://h:1/x | 2 | for flag -listen-metrics-urls: URL must not contain a path: http://h:1/x",
                "--listen-client-http-urls=http://h | 2 | URL address does not have the form \"host:port\": http://h",
                "--discovery-fallback=x | 2 | invalid value \"x\" for flag -discovery-fallback: invalid value",
                "--v2-deprecation=not-yet | 2 | invalid value \"not-yet\" for flag -v2-deprecation: invalid value \"not-yet\"",
                "--feature-gates=Foo=true | 2 | invalid value \"Foo=true\" for flag -feature-gates: unrecognized feature gate: Foo",
                "--feature-gates=AllAlpha | 2 | missing bool value for AllAlpha",
                "--feature-gates=AllBeta=x | 2 | invalid value of AllBeta=x, err: strconv.ParseBool: parsing \"x\": invalid syntax",
                "--log-level=silly | 2 | panic: unrecognized level: \"silly\"",
                "stray | 1 | \"stray\" is not a valid flag",
                "--listen-client-urls=http://127.0.0.1:1 | 1 | --advertise-client-urls is required when"
                        + " --listen-client-urls is set explicitly",
                "--listen-client-urls= | 1 | --advertise-client-urls is required when",
                "--listen-metrics-urls=http://example.com:1 | 1 | expected IP in URL for binding (http://example.com:1)",
                "--initial-advertise-peer-urls=http://:1 | 1 | --initial-advertise-peer-urls \"http://:1\" must be \"host:port\""
                        + " (unexpected empty host (http://:1))",
                "--discovery-token=t | 1 | both --discovery-token and --discovery-endpoints must be set",
                "--discovery-endpoints=a:1 | 1 | both --discovery-token and --discovery-endpoints must be set",
                "--discovery-endpoints=a:1, --discovery-token=t | 1 | --discovery-endpoints must not contain empty endpoints",
                "--discovery-srv=a.b --initial-cluster=a=http://h:1 | 1 | multiple discovery or bootstrap flags are set."
                        + " Choose one of \"initial-cluster\", \"discovery-endpoints\" or \"discovery-srv\"",
                "--discovery-fallback=proxy | 1 | v2 proxy is deprecated, and --discovery-fallback can't be configured as"
                        + " \"proxy\"",
                "--heartbeat-interval=0 | 1 | --heartbeat-interval must be >0 (set to 0ms)",
                "--election-timeout=200 | 1 | --election-timeout[200ms] should be at least as 5 times as"
                        + " --heartbeat-interval[100ms]",
                "--election-timeout=60000 | 1 | --election-timeout[60000ms] is too long, and should be set less than 50000ms",
                "--compact-hash-check-time=0 | 1 | --compact-hash-check-time must be >0 (set to 0s)",
                "--auto-compaction-mode=x | 1 | unknown auto-compaction-mode \"x\"",
                "--feature-gates=LeaseCheckpointPersist=true | 1 | enabling feature gate LeaseCheckpointPersist requires"
                        + " enabling feature gate LeaseCheckpoint",
                "--tls-min-version=TLS1.1 | 1 | unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)",
                "--tls-min-version=TLS1.3 --tls-max-version=TLS1.2 | 1 | min version (TLS1.3) is greater than max version"
                        + " (TLS1.2)",
                "--logger=x | 1 | unknown logger option \"x\"",
                "--logger=capnslog | 1 | --logger=capnslog is removed in v3.5",
                "--log-format=xml | 1 | unknown log format: xml, supported values json, console",
                "--log-outputs=systemd/journal,stderr | 1 | ([\"stderr\" \"systemd/journal\"]) are configured with 'default'",
                "--enable-log-rotation | 1 | --log-outputs requires a single file path when --log-rotate-config-json is defined",
                "--enable-log-rotation --log-outputs=x --log-rotation-config-json={x | 1 | improperly formatted log rotation"
                        + " config: ",
                "--enable-distributed-tracing --distributed-tracing-sampling-rate=-1 | 1 | distributed tracing configurition is"
                        + " not valid: (tracing sampling rate must be positive)",
                "--config-file=/no/such | 1 | open /no/such: no such file or directory",
                "ETCD_HEARTBEAT_INTERVAL=x | 1 | invalid value \"x\" for ETCD_HEARTBEAT_INTERVAL: parse error",
                "ETCD_LISTEN_PEER_URLS=x | 1 | invalid value \"x\" for ETCD_LISTEN_PEER_URLS: URL scheme must be",
                "ETCD_NAME=x --name=y | 1 | conflicting environment variable is shadowed by corresponding command-line flag"
                        + " (either unset environment variable or disable flag))",
            })
    void invalid_flag_or_environment_variable_is_rejected(String commandLine, int code, String reason)
            throws IOException {
        assertExit(List.of(commandLine.split(" ", -1)), code, reason);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "listen-client-urls: foo | unexpected error setting up listen-client-urls: URL scheme must be",
                "listen-metrics-urls: foo | unexpected error setting up listen-metrics-urls: URL scheme must be",
                "initial-cluster-state: x | unexpected clusterState \"x\"",
                "feature-gates: Foo=true | unrecognized feature gate: Foo",
                "heartbeat-interval: 0 | --heartbeat-interval must be >0 (set to 0ms)",
                "heartbeat-interval: x | heartbeat-interval",
                "peer-transport-security: x | peer-transport-security",
                "a: b: c | mapping values are not allowed",
            })
    void invalid_config_file_is_rejected(String text, String reason) throws IOException {
        Path file = Files.writeString(directory.resolve("file"), text);

        assertExit(List.of("--config-file=" + file), 1, reason);
    }

    private void assertExit(List<String> tokens, int code, String reason) throws IOException {
        List<String> arguments = new ArrayList<>();
        Map<String, String> environment = new HashMap<>();
        for (String token : tokens) {
            if (VARIABLE.matcher(token).matches()) {
                int equals = token.indexOf('=');
                environment.put(token.substring(0, equals), token.substring(equals + 1));
            } else {
                arguments.add(token);
            }
        }
        Exit exit = kind.isEtcd() ? etcd(arguments, environment) : nightjar(CommandLine.read(arguments, environment));
        assertThat(exit.output()).contains(reason);
        assertThat(exit.code()).as(exit.output()).isEqualTo(code);
    }

    /** Maps a parse result to the exit code and message that the launcher would produce. */
    private static Exit nightjar(StartRequest request) {
        return switch (request) {
            case StartRequest.Malformed malformed -> new Exit(2, malformed.message());
            case StartRequest.UnknownFlag unknown -> new Exit(2, unknown.message());
            case StartRequest.Panic panic -> new Exit(2, "panic: " + panic.message());
            case StartRequest.Invalid unusable ->
                new Exit(1, unusable.notices().getLast().toString());
            default -> new Exit(0, "accepted: " + request);
        };
    }

    private Exit etcd(List<String> arguments, Map<String, String> environment) {
        List<String> command = new ArrayList<>(List.of(EtcdBinaries.etcd().toString()));
        command.addAll(arguments);
        Commands.Result result = Commands.tryRun(directory, Duration.ofSeconds(30), command, environment);
        // Log lines are JSON, so undo its escaping.
        return new Exit(result.exitCode(), result.errors().replace("\\\"", "\"").replace("\\u003e", ">"));
    }
}
