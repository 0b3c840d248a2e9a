/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Ordinary load from etcd's Go client, which retries no rejected call, within the memory in which etcd serves it. */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("overload")
class HonestLoadTest {
    private final Path directory;
    private @Nullable LimitedServer limited;

    HonestLoadTest(@TempDir Path directory) {
        this.directory = directory;
    }

    private ServerUnderTest start(int limitMib, List<String> flags) throws IOException {
        limited = new LimitedServer(directory, limitMib, flags);
        limited.server.start();
        return limited.server;
    }

    @AfterEach
    void assertMemorySufficed() throws IOException {
        try (LimitedServer started = limited) {
            if (started != null) {
                assertThat(started.server.isAlive())
                        .as(started.server.output().tail())
                        .isTrue();
                assertThat(started.server.output().lines()).noneMatch(line -> line.contains("OutOf"));
            }
        }
    }

    /** The clients hold no leases and connect 64 at a time, so only the memory decides whether they fit. */
    @Test
    void fleet_with_client_certificates_stays_connected() throws IOException {
        assertFleetStaysConnected(SecurityMode.CERTIFICATE, 1000);
    }

    @Test
    void two_thousand_tls_clients_fit_in_512_mib() throws IOException {
        assertFleetStaysConnected(SecurityMode.TLS, 2000);
    }

    private void assertFleetStaysConnected(SecurityMode mode, int clients) throws IOException {
        CertificateFiles files = new CertificateFiles(directory.resolve("tls"));
        var _ = files.certificate("agent");
        ServerUnderTest server = start(512, mode.flags(files));

        String load = "-tls=%s -certificate=agent fleet %d 2".formatted(files.directory(), clients);

        assertThat(GoLoad.run(server, load)).isEqualTo(Map.of("joined", clients, "notified", clients));
    }

    @Test
    void full_server_keeps_its_clients_and_serves_its_operator() throws IOException {
        ServerUnderTest server = start(192, List.of("--bcrypt-cost=4"));
        try (ApiClient api = new ApiClient(server.endpoint())) {
            Accounts.addUser(Accounts.enable(api), "agent", Accounts.ROOT);
        }

        var fleet = GoLoad.start(server, "-user=agent -ttl=10 -timeout=10s -arrivals=1000 fleet 2000 12");
        Await.until(
                "a client is refused",
                Duration.ofMinutes(1),
                () -> ServerHttp.metricSum(server.endpoint(), "nightjar_resource_rejections_total") > 0);
        try (ApiClient api = new ApiClient(server.endpoint())) {
            ApiClient root = Accounts.logIn(api, Accounts.ROOT);
            long revision = root.maintenance()
                    .status(StatusRequest.getDefaultInstance())
                    .getHeader()
                    .getRevision();
            var _ = root.kv()
                    .compact(
                            CompactionRequest.newBuilder().setRevision(revision).build());
            var _ = root.maintenance().defragment(DefragmentRequest.getDefaultInstance());
        }
        assertThat(ServerHttp.get(server, "/health").statusCode()).isEqualTo(200);

        Map<String, Integer> outcomes = fleet.join();
        assertThat(outcomes.get("joined"))
                .as("%s", outcomes)
                .isBetween(500, 1999)
                .isEqualTo(outcomes.get("notified"));
        assertThat(outcomes).doesNotContainKeys("disconnected", "lost lease");
    }

    @Test
    void quarter_of_a_million_keys_with_a_lease_each_are_stored() throws IOException {
        assertThat(GoLoad.run(start(512, List.of()), "leases 250000 1"))
                .isEqualTo(Map.of("lease", 250_000, "key", 250_000));
    }

    @Test
    void leases_of_a_user_without_a_role_stop_only_the_leases_of_users() throws IOException {
        ServerUnderTest server = start(192, List.of("--bcrypt-cost=4"));
        try (ApiClient api = new ApiClient(server.endpoint())) {
            ApiClient root = Accounts.enable(api);
            Accounts.addUser(root, "nobody");

            Map<String, Integer> outcomes = GoLoad.run(server, "-user=nobody leases 220000 0");

            assertThat(outcomes).hasSize(2).containsKey("lease");
            assertThat(outcomes.keySet()).anyMatch(outcome -> outcome.matches(".*ResourceExhausted.*memory.*"));
            root.put("key", "value");
            assertThat(root.grant(60)).isNotZero();
            assertThat(root.maintenance()
                            .alarm(AlarmRequest.getDefaultInstance())
                            .getAlarmsList())
                    .isEmpty();
        }
    }

    /** The connection also renews a lease of 5 s. */
    @Test
    void simultaneous_puts_that_exceed_the_memory_succeed() throws IOException {
        assertThat(GoLoad.run(start(192, List.of()), "puts 1 300 1000000")).isEqualTo(Map.of("put", 300));
    }

    /**
     * A renewal arrives behind all puts that its connection has sent. A JVM that has just started may need longer than 5 s to
     * read these, so the first burst has a longer lease.
     */
    @Test
    void twenty_thousand_simultaneous_puts_succeed_on_one_connection() throws IOException {
        ServerUnderTest server = start(512, List.of());

        assertThat(GoLoad.run(server, "-ttl=60 puts 1 20000 100")).isEqualTo(Map.of("put", 20_000));
        assertThat(GoLoad.run(server, "-ttl=5 puts 1 20000 100")).isEqualTo(Map.of("put", 20_000));
    }

    /** The responses are sent in chunks, and the requests of a few seconds exceed the heap. */
    @Test
    void finished_calls_do_not_retain_their_requests() throws IOException {
        assertThat(GoLoad.run(start(192, List.of()), "-timeout=10s updates 150 1200000"))
                .isEqualTo(Map.of("update", 150));
    }

    @Test
    void all_loads_are_served_together() throws IOException {
        ServerUnderTest server = start(512, List.of("--bcrypt-cost=6"));
        try (ApiClient api = new ApiClient(server.endpoint())) {
            var _ = Accounts.enable(api);
        }

        var fleet = GoLoad.start(server, "-user=root -ttl=10 fleet 1000 30");
        var leases = GoLoad.start(server, "-user=root leases 100000 1");
        // These clients send a renewal only after a frame of each put, which takes seconds if the CPU is this busy.
        var largePuts = GoLoad.start(server, "-user=root -ttl=60 puts 64 3 1000000");
        var smallPuts = GoLoad.start(server, "-user=root -ttl=60 puts 1 1000 20000");
        var logins = GoLoad.start(server, "-user=root logins 250");
        var hashes = GoLoad.start(server, "-user=root hashes 100");

        assertThat(List.of(
                        fleet.join(), leases.join(), largePuts.join(), smallPuts.join(), logins.join(), hashes.join()))
                .containsExactly(
                        Map.of("joined", 1000, "notified", 1000),
                        Map.of("lease", 100_000, "key", 100_000),
                        Map.of("put", 192),
                        Map.of("put", 1000),
                        Map.of("login", 250),
                        Map.of("hash", 100));
    }
}
