/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Assertions;

/** Checks that members serve writes, linearizable reads and lease renewals, and what their health checks report. */
public final class Liveness {
    private static final List<String> HEALTH_PATHS = List.of("/health", "/readyz");
    private static final long LEASE_ID = 1;
    private static final long LEASE_TTL_SECONDS = 3600;

    private Liveness() {}

    public static String endpoint(LocalMember member) {
        return URI.create(member.endpoint()).getAuthority();
    }

    /** Grants the lease that {@link #awaitService} renews. */
    public static void prepare(LocalMember member) {
        try (ApiClient api = new ApiClient(endpoint(member))) {
            Await.untilSuccess("a lease", Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS), () -> {
                if (api.timeToLive(LEASE_ID) < 0) {
                    var _ = api.lease()
                            .leaseGrant(LeaseGrantRequest.newBuilder()
                                    .setID(LEASE_ID)
                                    .setTTL(LEASE_TTL_SECONDS)
                                    .build());
                }
            });
        }
    }

    /** Fails unless each member serves each kind of request and passes its health checks within the bound. */
    public static void awaitService(List<LocalMember> members, Duration bound) {
        Map<String, Consumer<ApiClient>> requests = Map.of(
                "a write", api -> api.put("liveness", ""),
                "a linearizable read",
                        api -> api.kv()
                                .range(RangeRequest.newBuilder()
                                        .setKey(ApiClient.ZERO)
                                        .build()),
                "a lease renewal", api -> renew(api, LEASE_ID));
        List<Runnable> checks = new ArrayList<>();
        for (LocalMember member : members) {
            requests.forEach((name, request) -> checks.add(() -> awaitResponse(member, name, bound, request)));
            HEALTH_PATHS.forEach(path -> checks.add(() -> awaitHealthStatus(member, path, 200, bound)));
        }
        runConcurrently(checks);
    }

    /** Fails unless each member fails its health checks within the bound. */
    public static void awaitUnhealthy(List<LocalMember> members, Duration bound) {
        List<Runnable> checks = new ArrayList<>();
        for (LocalMember member : members) {
            HEALTH_PATHS.forEach(path -> checks.add(() -> awaitHealthStatus(member, path, 503, bound)));
        }
        runConcurrently(checks);
    }

    /** Retries a request until it succeeds, and fails unless the response arrives within the bound. */
    static void awaitResponse(LocalMember member, String name, Duration bound, Consumer<ApiClient> request) {
        String description = name + " on " + member;
        long startNanos = System.nanoTime();
        try (ApiClient api = new ApiClient(endpoint(member))) {
            Await.untilSuccess(description, bound, () -> request.accept(api));
            assertThat(Duration.ofNanos(System.nanoTime() - startNanos))
                    .as("time until " + description)
                    .isLessThan(bound);
        }
    }

    /** Fails if the lease has expired. */
    public static void renew(ApiClient api, long lease) {
        try (KeepAliveCall call = KeepAliveCall.open(api)) {
            assertThat(call.renew(lease)).as("TTL of the renewed lease").isPositive();
        }
    }

    private static void awaitHealthStatus(LocalMember member, String path, int status, Duration bound) {
        Await.until(
                "status %d from %s on %s".formatted(status, path, member),
                bound,
                () -> ServerHttp.send(endpoint(member), "GET", path, "").statusCode() == status);
    }

    /** Runs all checks to their end, and reports every failure. */
    public static void runConcurrently(List<Runnable> checks) {
        // Virtual threads would stall PeerLinks, by pinning its carrier threads during class initialization.
        List<CompletableFuture<Void>> results = checks.stream()
                .map(check -> CompletableFuture.runAsync(check, Thread.ofPlatform()::start))
                .toList();
        Assertions.assertAll(results.stream().map(result -> result::join));
    }

    /** Returns the current leader's term. Each election raises it, whether or not it succeeds. */
    public static long term(LocalCluster cluster) {
        try (ApiClient api = new ApiClient(endpoint(cluster.member(cluster.leader())))) {
            return api.maintenance().status(StatusRequest.getDefaultInstance()).getRaftTerm();
        }
    }
}
