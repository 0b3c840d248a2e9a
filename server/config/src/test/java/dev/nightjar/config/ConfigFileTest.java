/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigFileTest {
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
                  trusted-ca-file: ca.pem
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
                discovery-fallback: 'proxy'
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

    /** etcd reads each of these files as the flag next to it. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                quota-backend-bytes: 8.589934592e+09                 | quota-backend-bytes=8589934592
                quota-backend-bytes: -1E0                            | quota-backend-bytes=-1
                quota-backend-bytes: 2000.                           | quota-backend-bytes=2000
                quota-backend-bytes: 0777                            | quota-backend-bytes=511
                quota-backend-bytes: 089                             | quota-backend-bytes=89
                quota-backend-bytes: 1__0                            | quota-backend-bytes=10
                quota-backend-bytes: !!int "5000"                    | quota-backend-bytes=5000
                quota-backend-bytes: NULL                            | quota-backend-bytes=0
                snapshot-count: +7                                   | snapshot-count=7
                snapshot-count: 1e19                                 | snapshot-count=18446744073709551615
                max-request-bytes: 1.048576e+07                      | max-request-bytes=10485760
                max-request-bytes: 4294967296                        | max-request-bytes=2146959359
                max-concurrent-streams: .5e3                         | max-concurrent-streams=500
                corrupt-check-time: 6e+11                            | corrupt-check-time=10m
                corrupt-check-time: 60_000_000_000                   | corrupt-check-time=1m
                corrupt-check-time: 0x10                             | corrupt-check-time=16ns
                pre-vote: N                                          | pre-vote=false
                name: "null"                                         | name=null
                name: ${HOSTNAME}                                    | name=${HOSTNAME}
                initial-cluster-token: ""                            | initial-cluster-token=
                log-format: ""                                       | log-format=json
                Name: a                                              | name=a
                name: a\\nNAME: a                                    | name=a
                Name: a\\nname:                                      | name=a
                Peer-Transport-Security: {Auto-TLS: on}              | peer-auto-tls=true
                peer-auto-tls: true                                  | peer-auto-tls=true
                raft-read-timeout: 7s                                | raft-read-timeout=7s
                socket-options: {reuse-port: y}\\nsocket-options: {}  | socket-reuse-port=true
                x: &x {auto-tls: y}\\npeer-transport-security: *x     | peer-auto-tls=true
                x: &x a\\nname: *x                                   | name=a
                x: &x {name: a}\\n<<: [*x, {name: b}]                | name=a
                <<: {name: b}\\nname: a                              | name=a
                unknown: !vault secret\\nname: a                     | name=a
                ---\\nname: a\\n---\\n# end                          | name=a
                ~                                                    | name=default
                """)
    void yaml_value_equals_its_flag(String text, String flag) throws IOException {
        StartRequest request = CommandLine.read(List.of("--" + flag), Map.of());

        assertThat(serve(text.translateEscapes())).isEqualTo(((StartRequest.Serve) request).config());
    }

    @Test
    void list_element_may_contain_commas() throws IOException {
        ServerConfig config = serve("client-transport-security: {trusted-ca-file: ca, allowed-cn: ['Acme, Inc']}");

        assertThat(config.client().tls().verification().allowedCommonNames()).containsExactly("Acme, Inc");
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void file_may_have_a_byte_order_mark_and_windows_line_ends(String charset) throws IOException {
        Path file = Files.writeString(
                directory.resolve("windows.yml"), "\ufeffname: ä\r\ndata-dir: d\r\n", Charset.forName(charset));

        StartRequest request = CommandLine.read(List.of("--config-file=" + file), Map.of());

        assertThat(((StartRequest.Serve) request).config().member().name()).isEqualTo("ä");
    }

    @Test
    void mapping_that_merges_itself_is_read_once() throws IOException {
        assertThat(serve("&a {<<: *a, name: a}").member().name()).isEqualTo("a");
    }

    @Test
    void security_flags_at_the_top_level_take_effect() throws IOException {
        ServerConfig config = serve("client-cert-auth: true\ntrusted-ca-file: ca\nclient-crl-file: crl");

        assertThat(config.client().tls().verification())
                .isEqualTo(new TlsConfig.Verification(true, "ca", "crl", List.of(), List.of(), false));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                backup_url: file:///b                                | backup-url
                backupUrl: file:///b                                 | backup-url
                --backup-url: file:///b                              | backup-url
                ETCD_BACKUP_URL: file:///b                           | backup-url
                backup: {url: "file:///b"}                           | backup-url
                etcd: {server: [{root-password-file: p}]}            | root-password-file
                x: &unused {root-password-file: p}                   | root-password-file
                client-transport-security: {root-password-file: p}   | root-password-file
                client-transport-security: {crl-file: c}             | client-crl-file
                client-transport-security.client-cert-auth: true     | client-transport-security: {client-cert-auth: ...}
                client-transport-securty: {client-cert-auth: true}   | client-transport-security: {client-cert-auth: ...}
                client-transport-security: {client-cert-auth:true}   | client-transport-security: {client-cert-auth: ...}
                peer_transport_security: {client-cert-auth: true}    | peer-transport-security: {client-cert-auth: ...}
                peer-transport-security: {peer-cert-file: c}         | peer-transport-security: {cert-file: ...}
                allowed-cn: [a]                                      | client-transport-security: {allowed-cn: ...}
                """)
    void setting_in_another_place_or_spelling_stops_the_start(String text, String remedy) throws IOException {
        assertThat(error(read(text))).contains("write it as '" + remedy);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                name: b\\nname: a                                           | different values
                name: a\\nNAME: b                                           | different values
                auto-tls: y\\nclient-transport-security: {auto-tls: n}      | different values
                name: a\\n---\\nbackup-url: file:///b                       | more than one document
                config-file: other.yaml                                     | cannot include another
                """)
    void setting_that_would_be_dropped_stops_the_start(String text, String reason) throws IOException {
        assertThat(error(read(text.translateEscapes()))).contains(reason);
    }

    @Test
    void unknown_keys_get_a_warning_with_a_suggestion_and_without_their_value() throws IOException {
        Path file = write("data-dir: d\nbakup-url: secret\npeer-transport-security: {auto-tsl: true}\nversion: 3");
        Map<String, String> closest = Map.of("bakup-url", "backup-url", "auto-tsl", "auto-tls");

        StartRequest request = CommandLine.read(
                List.of("--config-file=" + file),
                Map.of(),
                (typed, names) -> names.stream()
                        .filter(name -> name.equals(closest.get(typed)))
                        .toList());

        assertThat(((StartRequest.Serve) request).notices())
                .filteredOn(notice -> notice.level() == LogLevel.WARN)
                .extracting(StartRequest.Notice::fields)
                .containsExactlyInAnyOrder(
                        Map.of("key", "bakup-url", "remedy", "Did you mean 'backup-url'?"),
                        Map.of("key", "peer-transport-security.auto-tsl", "remedy", "Did you mean 'auto-tls'?"),
                        Map.of("key", "version"));
    }

    @Test
    void flags_and_variables_add_to_the_file() throws Exception {
        String file = write("name: file").toString();

        StartRequest request = CommandLine.read(
                List.of("--root-password-file=p", "--name=file", "--config-file=" + file),
                Map.of("ETCD_AUDIT_LOG", "audit", "ETCD_CONFIG_FILE", file));

        assertThat(((StartRequest.Serve) request).config())
                .isEqualTo(ServerConfig.of(Map.of("name", "file", "root-password-file", "p", "audit-log", "audit")));
    }

    @Test
    void flag_or_variable_that_contradicts_the_file_stops_the_start() throws IOException {
        String flag = "--config-file=" + write("discovery-password: secret1");

        assertThat(List.of(
                        error(CommandLine.read(List.of(flag, "--discovery-password=secret2"), Map.of())),
                        error(CommandLine.read(List.of(flag), Map.of("ETCD_DISCOVERY_PASSWORD", "secret2")))))
                .allSatisfy(error -> assertThat(error)
                        .contains("discovery-password", "different values")
                        .doesNotContain("secret"));
    }

    @Test
    void flag_beside_the_file_does_not_move_a_member_away_from_its_data() throws IOException {
        Path name = directory.resolve("old");
        List<String> arguments = List.of("--config-file=" + write("name: " + name), "--data-dir=elsewhere");
        assertThat(CommandLine.read(arguments, Map.of())).isInstanceOf(StartRequest.Serve.class);

        Files.createDirectories(directory.resolve("old.etcd/member/wal"));

        assertThat(error(CommandLine.read(arguments, Map.of()))).contains(name + ".etcd", "has data");
    }

    @ParameterizedTest
    @CsvSource({
        "ETCD_ROOT_PASSWORD, name: a",
        "NIGHTJAR_ROOT_PASSWORD, name: a",
        "OTHER, root-password: hunter2",
        "OTHER, auth: {rootPassword: hunter2}"
    })
    void root_password_stops_the_start_unless_there_is_a_password_file(String variable, String text)
            throws IOException {
        String file = "--config-file=" + write(text);
        Map<String, String> environment = Map.of(variable, "hunter2");

        StartRequest refused = CommandLine.read(List.of(file), environment);
        StartRequest accepted = CommandLine.read(List.of(file, "--root-password-file=password"), environment);

        assertThat(error(refused)).contains("--root-password-file");
        assertThat(accepted).isInstanceOf(StartRequest.Serve.class);
        assertThat(List.of(refused, accepted).toString()).doesNotContain("hunter2");
    }

    @Test
    void empty_root_password_is_ignored() throws IOException {
        List<String> arguments = List.of("--config-file=" + write("root-password:"));

        assertThat(CommandLine.read(arguments, Map.of("ETCD_ROOT_PASSWORD", "")))
                .isInstanceOf(StartRequest.Serve.class);
    }

    private static String error(StartRequest request) {
        assertThat(request).isInstanceOf(StartRequest.Invalid.class);
        return ((StartRequest.Invalid) request).notices().getLast().fields().getOrDefault("error", "");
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
                "snapshot-count: 1.5; invalid value \"1.5\" for snapshot-count: parse error",
                "quota-backend-bytes: 1e19; invalid value \"1e19\" for quota-backend-bytes: value out of range",
                "quota-backend-bytes: 1e999999999; invalid value \"1e999999999\" for quota-backend-bytes: parse error",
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
    void file_above_one_mebibyte_is_refused_unread() throws IOException {
        assertThat(read("#".repeat(63).concat("\n").repeat(1 << 14))).isInstanceOf(StartRequest.Serve.class);
        Path path = write("");
        try (var file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength((1 << 20) + 1);
        }

        assertThat(CommandLine.read(List.of("--config-file=" + path), Map.of()))
                .isEqualTo(failure("read " + path + ": larger than the limit of 1048576 bytes"));
    }

    @ParameterizedTest
    @CsvSource({
        "OTHER, '', name: a, checkout",
        "ETCD_DATA_DIR, d, name: a, d",
        "NIGHTJAR_DATA_DIR, d, '', d",
        "OTHER, '', data-dir: f, f",
        "OTHER, '', '', checkout"
    })
    void data_directory_of_a_checkout_yields_to_any_setting(String variable, String value, String file, String used)
            throws IOException {
        Map<String, String> environment = Map.of(
                "NIGHTJAR_DEFAULT_DATA_DIR",
                "checkout",
                variable,
                value,
                "ETCD_CONFIG_FILE",
                file.isEmpty() ? "" : write(file).toString());

        assertThat(CommandLine.read(List.of(), environment))
                .isInstanceOfSatisfying(
                        StartRequest.Serve.class,
                        serve -> assertThat(serve.config().member().dataDir()).hasToString(used));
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
