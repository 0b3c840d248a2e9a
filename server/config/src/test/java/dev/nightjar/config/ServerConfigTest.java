/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.base.Throttle;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServerConfigTest {

    @Test
    void defaults_match_etcd() throws ConfigException {
        ServerConfig config = ServerConfig.of(Map.of());

        assertThat(config.member().name()).isEqualTo("default");
        assertThat(config.member().dataDir()).hasToString("default.etcd");
        assertThat(ServerUrl.join(config.client().listenUrls())).isEqualTo("http://localhost:2379");
        assertThat(ServerUrl.join(config.client().advertiseUrls())).isEqualTo("http://localhost:2379");
        assertThat(ServerUrl.join(config.peer().listenUrls())).isEqualTo("http://localhost:2380");
        assertThat(config.cluster().initial().text()).isEqualTo("default=http://localhost:2380");
        assertThat(config.cluster().state()).isEqualTo(ServerConfig.ClusterState.NEW);
        assertThat(config.raft())
                .isEqualTo(new ServerConfig.Raft(
                        Duration.ofMillis(100), Duration.ofSeconds(1), 10_000, 5_000, true, true));
        assertThat(config.storage())
                .isEqualTo(new ServerConfig.Storage(
                        0,
                        false,
                        true,
                        new ServerConfig.Compaction(ServerConfig.CompactionMode.PERIODIC, 0, 0, Duration.ZERO),
                        0,
                        5,
                        5,
                        Duration.ofHours(1)));
        assertThat(config.storage().quotaBytes()).isEqualTo(2_147_483_648L);
        assertThat(config.requests()).isEqualTo(new ServerConfig.Requests(1_572_864, 128, Duration.ofMinutes(10)));
        assertThat(config.client().grpc())
                .isEqualTo(new ServerConfig.Grpc(
                        Duration.ofSeconds(5), Duration.ofHours(2), Duration.ofSeconds(20), 4_294_967_295L, 0, true));
        assertThat(config.client().auth())
                .isEqualTo(new ServerConfig.Auth("simple", Duration.ofMinutes(5), 10, null, false));
        assertThat(config.log())
                .isEqualTo(
                        new ServerConfig.Log(LogLevel.INFO, ServerConfig.LogFormat.TERMINAL, List.of("stderr"), null));
    }

    @Test
    void name_determines_default_data_dir_and_initial_cluster() throws ConfigException {
        ServerConfig config =
                ServerConfig.of(Map.of("name", "a", "initial-advertise-peer-urls", "http://h:1,http://h:2"));

        assertThat(config.member().dataDir()).hasToString("a.etcd");
        assertThat(config.cluster().initial().text()).isEqualTo("a=http://h:1,a=http://h:2");
    }

    @Test
    void negative_quota_disables_the_quota() throws ConfigException {
        assertThat(ServerConfig.of(Map.of("quota-backend-bytes", "-1"))
                        .storage()
                        .quotaBytes())
                .isEqualTo(Long.MAX_VALUE);
        assertThat(ServerConfig.of(Map.of("quota-backend-bytes", "53248"))
                        .storage()
                        .quotaBytes())
                .isEqualTo(53_248);
    }

    @ParameterizedTest
    @CsvSource({
        "periodic, '', 0",
        "periodic, 7d, 604800000000000",
        "periodic, 0, 0",
        "periodic, 0h, 0",
        "periodic, 5, 18000000000000",
        "periodic, +05, 18000000000000",
        "periodic, 90m, 5400000000000",
        "periodic, 1.5h, 5400000000000",
        "periodic, 2562047, 9223369200000000000",
        "revision, 1000, 1000",
        "revision, 9223372036854775807, 9223372036854775807",
        "revision, 5us, 5000"
    })
    void retention_is_a_duration_or_a_revision_count(String mode, String text, long retention) throws ConfigException {
        ServerConfig.Compaction compaction = ServerConfig.of(
                        Map.of("auto-compaction-mode", mode, "auto-compaction-retention", text))
                .storage()
                .compaction();
        assertThat(compaction.mode().text()).isEqualTo(mode);
        assertThat(compaction.retention()).isEqualTo(retention);
    }

    @ParameterizedTest
    @CsvSource({
        "0, 3, PT5M, 10",
        "1, 4, PT1S, 4",
        "9999999999999, 31, PT2562047H47M16.854775807S, 31",
        "2, 32, PT2S, 10"
    })
    void zero_token_ttl_and_out_of_range_bcrypt_cost_select_the_defaults(
            String ttl, String cost, Duration expectedTtl, int expectedCost) throws ConfigException {
        assertThat(ServerConfig.of(Map.of("auth-token-ttl", ttl, "bcrypt-cost", cost))
                        .client()
                        .auth())
                .isEqualTo(new ServerConfig.Auth("simple", expectedTtl, expectedCost, null, false));
    }

    @ParameterizedTest
    @CsvSource({"0s, PT10M", "-1s, PT10M", "10ms, PT0.1S", "100ms, PT0.1S", "3s, PT3S"})
    void progress_interval_has_a_default_and_a_minimum(String text, Duration interval) throws ConfigException {
        assertThat(ServerConfig.of(Map.of("watch-progress-notify-interval", text))
                        .requests()
                        .watchProgressNotifyInterval())
                .isEqualTo(interval);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "listen-peer-urls=http://example.com:1; expected IP in URL for binding (http://example.com:1)",
                "listen-client-urls=http://:1; expected IP in URL for binding (http://:1)",
                "listen-client-urls=http://127.0.0.1:1;"
                        + "--advertise-client-urls is required when --listen-client-urls is set explicitly",
                "initial-advertise-peer-urls=http://:2380; --initial-advertise-peer-urls \"http://:2380\" must be"
                        + " \"host:port\" (unexpected empty host (http://:2380))",
                "advertise-client-urls=http://:2379; --advertise-client-urls \"http://:2379\" must be in the format"
                        + " \"host:port\", \"unix:/path/to/socket\" or \"unixs:/path/to/socket\""
                        + " (unexpected empty host (http://:2379))",
                "heartbeat-interval=0; --heartbeat-interval must be >0 (set to 0ms)",
                "election-timeout=0; --election-timeout must be >0 (set to 0ms)",
                "election-timeout=499; --election-timeout[499ms] should be at least as 5 times as"
                        + " --heartbeat-interval[100ms]",
                "election-timeout=50001; --election-timeout[50001ms] is too long, and should be set less than 50000ms",
                "auto-compaction-mode=foo; unknown auto-compaction-mode \"foo\"",
                "auto-compaction-mode=; undefined auto-compaction-mode",
                "auto-compaction-retention=x; error parsing CompactionRetention: time: invalid duration \"x\"",
                "auto-compaction-retention=1w;"
                        + "error parsing CompactionRetention: time: unknown unit \"w\" in duration \"1w\"",
                "auto-compaction-retention=-1;"
                        + "error parsing CompactionRetention: time: missing unit in duration \"-1\"",
                "auto-compaction-retention=1.5;"
                        + "error parsing CompactionRetention: time: missing unit in duration \"1.5\"",
                "auto-compaction-retention=-1h; --auto-compaction-retention must not be negative (set to -1h)",
                "auto-compaction-retention=2562048; --auto-compaction-retention is too long (set to 2562048)",
                "log-format=xml; unknown log format: xml, supported values json, console",
                "log-level=loud; unrecognized level: \"loud\"",
                "initial-cluster=a; 'error setting up initial cluster: URL scheme must be http, https, unix, or unixs: '",
                "nope=1; flag provided but not defined: -nope",
            })
    void invalid_settings_are_rejected_with_etcd_error_texts(String flags, String message) {
        assertThatThrownBy(() -> config(flags))
                .isInstanceOf(ConfigException.class)
                .hasMessage(message);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "listen-peer-urls=http://[::1]:1",
                "listen-peer-urls=http://[fe80::1%eth0]:1",
                "listen-peer-urls=http://0.0.0.0:0",
                "listen-peer-urls=unix://localhost:20000",
                "election-timeout=500",
                "election-timeout=50000",
                "max-request-bytes=2146959359",
                "log-level=DEBUG",
            })
    void boundary_values_are_accepted(String flags) throws ConfigException {
        assertThat(config(flags)).isNotNull();
    }

    @Test
    void log_outputs_are_deduplicated_and_journal_is_exclusive() throws ConfigException {
        assertThat(ServerConfig.of(Map.of("log-outputs", "default,stderr,/tmp/x"))
                        .log()
                        .outputs())
                .containsExactly("/tmp/x", "stderr");
        assertThatThrownBy(() -> ServerConfig.of(Map.of("log-outputs", "systemd/journal,stderr")))
                .hasMessageStartingWith("running with systemd/journal but other '--log-outputs' values");
    }

    private static ServerConfig config(String flags) throws ConfigException {
        Map<String, String> map = new HashMap<>();
        int equals = flags.indexOf('=');
        map.put(flags.substring(0, equals), flags.substring(equals + 1));
        return ServerConfig.of(map);
    }

    @Test
    void max_throttle_delay_has_a_default_and_may_be_zero_but_not_negative() throws ConfigException {
        assertThat(ServerConfig.of(Map.of()).maxThrottleDelay()).isEqualTo(Throttle.DEFAULT_MAX_DELAY);
        assertThat(ServerConfig.of(Map.of("max-throttle-delay", "0")).maxThrottleDelay())
                .isZero();
        assertThat(ServerConfig.of(Map.of("max-throttle-delay", "20ms")).maxThrottleDelay())
                .hasMillis(20);
        assertThatThrownBy(() -> ServerConfig.of(Map.of("max-throttle-delay", "-1ms")))
                .isInstanceOf(ConfigException.class)
                .hasMessage("--max-throttle-delay must not be negative (set to -1ms)");
    }
}
