/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Compares {@link Flags} with the flags of etcd 3.7. */
class EtcdFlagsTest {
    /** Columns: name, default, file key. etcd has {@code *} as the default of cors and host-whitelist. */
    private static final String ETCD_FLAGS = """
            name | default | name
            data-dir |  | data-dir
            wal-dir |  | wal-dir
            listen-peer-urls | http://localhost:2380 | listen-peer-urls
            listen-client-urls | http://localhost:2379 | listen-client-urls
            listen-client-http-urls |  | listen-client-http-urls
            listen-metrics-urls |  | listen-metrics-urls
            snapshot-count | 10000 | snapshot-count
            snapshot-catchup-entries | 5000 | snapshot-catchup-entries
            max-snapshots | 5 | max-snapshots
            max-wals | 5 | max-wals
            heartbeat-interval | 100 | heartbeat-interval
            election-timeout | 1000 | election-timeout
            initial-election-tick-advance | true | initial-election-tick-advance
            quota-backend-bytes | 0 | quota-backend-bytes
            backend-bbolt-freelist-type |  | backend-bbolt-freelist-type
            backend-batch-interval | 0 | backend-batch-interval
            backend-batch-limit | 0 | backend-batch-limit
            max-txn-ops | 128 | max-txn-ops
            max-request-bytes | 1572864 | max-request-bytes
            grpc-keepalive-min-time | 5s | grpc-keepalive-min-time
            grpc-keepalive-interval | 2h | grpc-keepalive-interval
            grpc-keepalive-timeout | 20s | grpc-keepalive-timeout
            max-concurrent-streams | 4294967295 | max-concurrent-streams
            socket-reuse-port | false | socket-options.reuse-port
            socket-reuse-address | false | socket-options.reuse-address
            raft-read-timeout | 5s |
            raft-write-timeout | 5s |
            initial-advertise-peer-urls | http://localhost:2380 | initial-advertise-peer-urls
            advertise-client-urls | http://localhost:2379 | advertise-client-urls
            initial-cluster |  | initial-cluster
            initial-cluster-state | new | initial-cluster-state
            initial-cluster-token | etcd-cluster | initial-cluster-token
            discovery-endpoints |  | discovery-config.client.endpoints
            discovery-token |  | discovery-config.token
            discovery-dial-timeout | 2s | discovery-config.client.dial-timeout
            discovery-request-timeout | 5s | discovery-config.client.request-timeout
            discovery-keepalive-time | 2s | discovery-config.client.keepalive-time
            discovery-keepalive-timeout | 6s | discovery-config.client.keepalive-timeout
            discovery-insecure-transport | true | discovery-config.client.secure.insecure-transport
            discovery-insecure-skip-tls-verify | false | discovery-config.client.secure.insecure-skip-tls-verify
            discovery-cert |  | discovery-config.client.secure.cert
            discovery-key |  | discovery-config.client.secure.key
            discovery-cacert |  | discovery-config.client.secure.cacert
            discovery-user |  | discovery-config.client.auth.username
            discovery-password |  | discovery-config.client.auth.password
            discovery-srv |  | discovery-srv
            discovery-srv-name |  | discovery-srv-name
            discovery-fallback | exit |
            strict-reconfig-check | true | strict-reconfig-check
            pre-vote | true | pre-vote
            force-new-cluster | false | force-new-cluster
            cert-file |  | client-transport-security.cert-file
            key-file |  | client-transport-security.key-file
            client-cert-file |  | client-transport-security.client-cert-file
            client-key-file |  | client-transport-security.client-key-file
            client-cert-auth | false | client-transport-security.client-cert-auth
            client-crl-file |  |
            client-cert-allowed-hostname |  | client-transport-security.allowed-hostname
            trusted-ca-file |  | client-transport-security.trusted-ca-file
            auto-tls | false | client-transport-security.auto-tls
            peer-cert-file |  | peer-transport-security.cert-file
            peer-key-file |  | peer-transport-security.key-file
            peer-client-cert-file |  | peer-transport-security.client-cert-file
            peer-client-key-file |  | peer-transport-security.client-key-file
            peer-client-cert-auth | false | peer-transport-security.client-cert-auth
            peer-trusted-ca-file |  | peer-transport-security.trusted-ca-file
            peer-cert-allowed-cn |  | peer-transport-security.allowed-cn
            peer-cert-allowed-hostname |  | peer-transport-security.allowed-hostname
            peer-auto-tls | false | peer-transport-security.auto-tls
            peer-crl-file |  |
            peer-skip-client-san-verification | false | peer-transport-security.skip-client-san-verification
            self-signed-cert-validity | 1 | self-signed-cert-validity
            cipher-suites |  | cipher-suites
            tls-min-version | TLS1.2 | tls-min-version
            tls-max-version |  | tls-max-version
            cors | none | cors
            host-whitelist |  | host-whitelist
            auth-token | simple | auth-token
            auth-token-ttl | 300 | auth-token-ttl
            bcrypt-cost | 10 | bcrypt-cost
            logger | zap | logger
            log-outputs | default | log-outputs
            log-level | info | log-level
            log-format | json | log-format
            enable-log-rotation | false | enable-log-rotation
            log-rotation-config-json | {"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false} | log-rotation-config-json
            enable-pprof | false | enable-pprof
            metrics | basic | metrics
            enable-distributed-tracing | false | enable-distributed-tracing
            distributed-tracing-address | localhost:4317 | distributed-tracing-address
            distributed-tracing-service-name | etcd | distributed-tracing-service-name
            distributed-tracing-instance-id |  | distributed-tracing-instance-id
            distributed-tracing-sampling-rate | 0 | distributed-tracing-sampling-rate
            auto-compaction-mode | periodic | auto-compaction-mode
            auto-compaction-retention | 0 | auto-compaction-retention
            compaction-batch-limit | 0 | compaction-batch-limit
            compaction-sleep-interval | 0 | compaction-sleep-interval
            watch-progress-notify-interval | 0 | watch-progress-notify-interval
            corrupt-check-time | 0 | corrupt-check-time
            compact-hash-check-time | 1m | compact-hash-check-time
            downgrade-check-time | 5s | downgrade-check-time
            warning-apply-duration | 100ms | warning-apply-duration
            warning-unary-request-duration | 300ms | warning-unary-request-duration
            max-learners | 1 | max-learners
            memory-mlock | false | memory-mlock
            bootstrap-defrag-threshold-megabytes | 0 | bootstrap-defrag-threshold-megabytes
            unsafe-no-fsync | false | unsafe-no-fsync
            enable-grpc-gateway | true | enable-grpc-gateway
            feature-gates |  | feature-gates
            config-file |  |
            version | false |
            v2-deprecation | write-only | v2-deprecation
            """;

    private static final List<String> NIGHTJAR_FLAGS = List.of(
            "max-unread-bytes",
            "memory-budget-bytes",
            "event-loops",
            "enable-console",
            "enable-grpc-reflection",
            "scrub-interval",
            "max-throttle-delay",
            "audit-log",
            "root-password-file",
            "reset-root-password",
            "backup-url",
            "backup-interval",
            "backup-base-interval",
            "backup-retention",
            "backup-key-file",
            "backup-old-key-files",
            "backup-shutdown-timeout",
            "backup-restore",
            "backup-restore-history",
            "backup-restore-bump-revision",
            "bump-revision",
            "set-aside",
            "standby-of",
            "standby-cacert",
            "standby-cert",
            "standby-key",
            "standby-user",
            "standby-password-file",
            "auto-disarm-nospace",
            "read-replica",
            "max-read-replicas",
            "tls-provider",
            "client-cert-allowed-cn");

    @Test
    void every_etcd_flag_exists_with_the_same_default_and_file_key() throws ConfigException {
        List<String> names = new ArrayList<>(NIGHTJAR_FLAGS);
        for (String line : ETCD_FLAGS.lines().toList()) {
            String[] parts = line.split("\\|", -1);
            String name = parts[0].strip();
            Flag<?> flag = Objects.requireNonNull(Flags.BY_NAME.get(name), name);
            assertThat(flag.type().parse(flag.defaultText()))
                    .as(name)
                    .isEqualTo(flag.type().parse(parts[1].strip()));
            assertThat(flag.key()).as(name).isEqualTo(parts[2].strip());
            names.add(name);
        }
        assertThat(Flags.BY_NAME.keySet()).containsExactlyInAnyOrderElementsOf(names);
    }

    @Test
    void variable_name_is_derived_from_the_flag_name() {
        assertThat(Flags.INITIAL_ADVERTISE_PEER_URLS.variable("ETCD_")).isEqualTo("ETCD_INITIAL_ADVERTISE_PEER_URLS");
        assertThat(Flags.PEER_SKIP_CLIENT_SAN_VERIFICATION.variable("NIGHTJAR_"))
                .isEqualTo("NIGHTJAR_PEER_SKIP_CLIENT_SAN_VERIFICATION");
    }
}
