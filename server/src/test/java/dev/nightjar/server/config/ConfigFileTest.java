/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConfigFileTest {
    private static final StartRequest.Notice LOADED = new StartRequest.Notice(
            LogLevel.INFO,
            "loaded server configuration, other configuration command line flags and environment variables will be"
                    + " ignored if provided",
            Map.of("path", "?"));

    @TempDir
    Path directory;

    @Test
    void file_supports_nested_keys_lists_and_yaml_literals() throws IOException {
        ServerConfig config = serve("""
                name: one
                data-dir: /var/lib/one
                snapshot-count: 0x10
                grpc-keepalive-timeout: 7000000000
                grpc-keepalive-min-time: 300ms
                listen-client-urls: http://127.0.0.1:2,http://127.0.0.1:1
                log-outputs: [stdout, /tmp/log]
                cipher-suites:
                  - TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
                client-transport-security:
                  cert-file: c.pem
                  client-cert-auth: yes
                  allowed-hostname: [a, b]
                peer-transport-security: {auto-tls: true}
                socket-options: {reuse-port: true}
                auto-compaction-retention: 5
                feature-gates: InitialCorruptCheck=true,FastLeaseKeepAlive=false
                """);

        assertThat(config.member().name()).isEqualTo("one");
        assertThat(config.member().dataDir()).hasToString("/var/lib/one");
        assertThat(config.raft().snapshotCount()).isEqualTo(16);
        assertThat(config.client().grpc().keepaliveTimeout()).isEqualTo(Duration.ofSeconds(7));
        assertThat(config.client().grpc().keepaliveMinTime()).isEqualTo(Duration.ofMillis(300));
        assertThat(ServerUrl.join(config.client().listenUrls())).isEqualTo("http://127.0.0.1:1,http://127.0.0.1:2");
        assertThat(ServerUrl.join(config.client().advertiseUrls())).isEqualTo("http://localhost:2379");
        assertThat(config.log().outputs()).containsExactly("/tmp/log", "stdout");
        assertThat(config.client().tls().certFile()).isEqualTo("c.pem");
        assertThat(config.client().tls().verification().certAuth()).isTrue();
        assertThat(config.client().tls().verification().allowedHostnames()).containsExactly("a", "b");
        assertThat(config.peer().tls().autoTls()).isTrue();
        assertThat(config.peer().tls().options().cipherSuites())
                .containsExactly("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
        assertThat(config.reusePort()).isTrue();
        assertThat(config.storage().compaction().retention())
                .isEqualTo(Duration.ofHours(5).toNanos());
        assertThat(config.features().text()).isEqualTo("FastLeaseKeepAlive=false,InitialCorruptCheck=true");
    }

    @Test
    void empty_and_unknown_keys_leave_the_defaults() throws Exception {
        ServerConfig config = serve("""
                name: default
                wal-dir:
                quota-backend-bytes: null
                cors: ~
                discovery:
                proxy: 'off'
                client-transport-security:
                  cert-file:
                peer-transport-security:
                # a phase that etcd no longer accepts on the command line
                v2-deprecation: not-yet
                """);

        assertThat(config).isEqualTo(ServerConfig.of(Map.of()));
    }

    @Test
    void wildcard_listener_advertises_a_routable_address() throws IOException {
        ServerConfig config = serve("listen-client-urls: http://0.0.0.0:4711");

        // A machine without a default route falls back to localhost.
        assertThat(ServerUrl.join(config.client().advertiseUrls()))
                .matches("http://(?!0\\.0\\.0\\.0)[\\d.]+:4711|http://localhost:2379");
    }

    @Test
    void empty_file_yields_the_defaults() throws Exception {
        assertThat(serve("")).isEqualTo(ServerConfig.of(Map.of()));
        assertThat(serve("# nothing\n")).isEqualTo(ServerConfig.of(Map.of()));
    }

    @Test
    void file_may_be_json() throws IOException {
        assertThat(serve("{\"name\": \"a\", \"election-timeout\": 2000}").raft().electionTimeout())
                .isEqualTo(Duration.ofSeconds(2));
    }

    @Test
    void file_overrides_flags_and_environment() throws IOException {
        Path file = write("name: file");
        StartRequest request = CommandLine.read(
                List.of("--data-dir=/x", "--name=flag", "--config-file=" + file),
                Map.of("ETCD_NAME", "variable", "ETCD_FOO", "x"));

        assertThat(request).isInstanceOf(StartRequest.Serve.class);
        StartRequest.Serve serve = (StartRequest.Serve) request;
        assertThat(serve.config().member().name()).isEqualTo("file");
        assertThat(serve.config().member().dataDir()).hasToString("file.etcd");
        assertThat(serve.notices().getFirst())
                .isEqualTo(new StartRequest.Notice(LOADED.level(), LOADED.message(), Map.of("path", file.toString())));
        assertThat(CommandLine.read(List.of("--config-file=" + file, "--nope"), Map.of()))
                .isEqualTo(new StartRequest.UnknownFlag("nope"));
    }

    @Test
    void file_can_be_named_by_an_environment_variable() throws IOException {
        Path file = write("name: file");

        assertThat(((StartRequest.Serve) CommandLine.read(List.of(), Map.of("ETCD_CONFIG_FILE", file.toString())))
                        .config()
                        .member()
                        .name())
                .isEqualTo("file");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "heartbeat-interval: x; invalid value \"x\" for heartbeat-interval: parse error",
                "grpc-keepalive-timeout: 5 s; invalid value \"5 s\" for grpc-keepalive-timeout: parse error",
                "listen-peer-urls: foo; unexpected error setting up listen-peer-urls:"
                        + " URL scheme must be http, https, unix, or unixs: foo",
                "initial-cluster-state: x; unexpected clusterState \"x\"",
                "peer-transport-security: x; invalid peer-transport-security",
                "'name: {a: b}'; invalid name",
                "'a: b: c'; yaml: line 1: mapping values are not allowed here",
                "just words; yaml: expected a mapping at the top level",
            })
    void errors_name_the_offending_key_or_line(String text, String error) throws IOException {
        assertThat(read(text)).isEqualTo(failure(error));
    }

    @Test
    void missing_file_is_reported_with_the_go_error_text() {
        assertThat(CommandLine.read(List.of("--config-file=/no/such"), Map.of()))
                .isEqualTo(failure("open /no/such: no such file or directory"));
    }

    @Test
    void alias_expansion_bomb_is_rejected() throws IOException {
        StringBuilder bomb = new StringBuilder("a0: &a0 [x, x]\n");
        for (int i = 1; i < 100; i++) {
            bomb.append("a%d: &a%d [*a%d, *a%d]\n".formatted(i, i, i - 1, i - 1));
        }

        assertThat(read(bomb + "name: a")).isInstanceOf(StartRequest.Invalid.class);
    }

    @Test
    void excessive_nesting_is_rejected() throws IOException {
        assertThat(read("name: " + "[".repeat(100_000))).isInstanceOf(StartRequest.Invalid.class);
    }

    private static StartRequest failure(String error) {
        return new StartRequest.Invalid(
                List.of(new StartRequest.Notice(LogLevel.WARN, "failed to verify flags", Map.of("error", error))));
    }

    private ServerConfig serve(String text) throws IOException {
        StartRequest request = read(text);
        assertThat(request).isInstanceOf(StartRequest.Serve.class);
        return ((StartRequest.Serve) request).config();
    }

    private StartRequest read(String text) throws IOException {
        return CommandLine.read(List.of("--config-file", write(text).toString()), Map.of());
    }

    private Path write(String text) throws IOException {
        return Files.writeString(directory.resolve("nightjar.yml"), text);
    }
}
