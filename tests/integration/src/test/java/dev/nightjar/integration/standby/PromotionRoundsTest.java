/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.apis;
import static dev.nightjar.integration.standby.StandbyFixture.restart;
import static dev.nightjar.integration.standby.StandbyFixture.servers;
import static dev.nightjar.integration.standby.StandbyFixture.standbyOf;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.alarms;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.awaitState;
import static dev.nightjar.integration.standby.Standbys.awaitStatus;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.leasedPut;
import static dev.nightjar.integration.standby.Standbys.promote;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Interrupts promotions of a standby of three members, while clients read and write on it and on three members of etcd. The
 * steps of a promotion are its requests to the source, which a proxy holds back while the fault is injected.
 */
@Tag("standby")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class PromotionRoundsTest {
    private static final int MEMBERS = 3;

    /** A request of a promotion, identified by its method and by how often that has been called since the fence. */
    private enum Step {
        FIRST_HASH("HashKV", 0),
        FENCE("Alarm", 1),
        FIRST_PROBE("LeaseRevoke", 1),
        CHECK_OF_ALARMS("Status", 1),
        LEASES("LeaseLeases", 1),
        LAST_HASH("HashKV", 1),
        LAST_PROBE("LeaseRevoke", 2),
        /** The promotion is complete, but its caller may not know. */
        FIRST_GUARD_PROBE("LeaseRevoke", 3);

        final String method;
        final int count;

        Step(String method, int count) {
            this.method = method;
            this.count = count;
        }
    }

    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    private final RegisterHistory history = new RegisterHistory();
    private final AtomicReference<@Nullable Breakpoint> breakpoint = new AtomicReference<>();
    private Cluster source;
    private Cluster standby;
    private Loops clients;

    /** Holds back the request of a step until it is closed. Thread-safe. */
    private static final class Breakpoint implements AutoCloseable {
        private final CompletableFuture<Boolean> reached = new CompletableFuture<>();
        private final CompletableFuture<Boolean> released = new CompletableFuture<>();
        private final AtomicInteger count = new AtomicInteger();
        private final Step step;
        private volatile boolean fenced;

        Breakpoint(Step step) {
            this.step = step;
        }

        void onRequest(String method, byte[] request) {
            if (isFence(method, request)) {
                count.set(0);
                fenced = true;
            }
            if (method.endsWith("/" + step.method) && (fenced ? count.incrementAndGet() : 0) == step.count) {
                reached.complete(true);
                released.join();
            }
        }

        /** Repeats a promotion until it reaches the step. The result completes when that call has succeeded or failed. */
        CompletableFuture<?> promoteVia(ApiClient api) {
            List<CompletableFuture<?>> calls = new ArrayList<>();
            Await.until("the step " + step, TIMEOUT, () -> {
                calls.add(CompletableFuture.runAsync(() -> promote(api), Thread::startVirtualThread)
                        .exceptionally(_ -> null));
                CompletableFuture.anyOf(reached, calls.getLast()).join();
                return reached.isDone();
            });
            return calls.getLast();
        }

        private static boolean isFence(String method, byte[] request) {
            try {
                return method.endsWith("/Alarm")
                        && AlarmRequest.parseFrom(request).getAction() == AlarmRequest.AlarmAction.ACTIVATE;
            } catch (InvalidProtocolBufferException e) {
                throw new AssertionError(e);
            }
        }

        @Override
        public void close() {
            released.complete(true);
        }
    }

    @BeforeEach
    void start() throws IOException {
        source = fixture.own(Cluster.start(ServerKind.ETCD, fixture.path("source"), MEMBERS));
        source.api(0).kv().put(leasedPut("leased", source.api(0).grant(3600)));
        List<String> endpoints = new ArrayList<>();
        for (ApiClient api : apis(source)) {
            endpoints.add(fixture.own(new SourceProxy(api, this::onRequest)).endpoint());
        }
        standby = fixture.startStandby(MEMBERS, standbyOf(endpoints));
        clients = fixture.own(new Loops());
        clients.add(new RandomWrites(apis(source), Seeds.generator(Seeds.seed(), -1))::step);
        for (int i = 0; i < 2 * MEMBERS; i++) {
            boolean onSource = i < MEMBERS;
            ApiClient api = (onSource ? source : standby).api(i % MEMBERS);
            RandomGenerator random = Seeds.generator(Seeds.seed(), i);
            clients.add(() -> history.step(api, onSource, random));
        }
    }

    private void onRequest(String method, byte[] request) {
        Breakpoint current = breakpoint.get();
        if (current != null) {
            current.onRequest(method, request);
        }
    }

    private Breakpoint breakAt(Step step) {
        history.awaitWrites(true);
        Breakpoint added = new Breakpoint(step);
        breakpoint.set(added);
        return added;
    }

    @Test
    void promotion_is_undone_or_complete_after_a_kill_of_the_leader_at_each_step() {
        for (Step step : Step.values()) {
            try (Breakpoint held = breakAt(step)) {
                CompletableFuture<?> promotion = held.promoteVia(standby.api((standby.leader() + 1) % MEMBERS));
                standby.server(standby.leader()).kill();
                promotion.join();
            }
            if (step != Step.FIRST_GUARD_PROBE) {
                awaitUndone(standby.api(standby.leader()));
            }
            restart(standby);
        }
        finishAndCheck();
    }

    /** The paused leader's request reaches the source after its successor has undone the promotion. */
    @Test
    void deposed_leader_neither_leaves_its_fence_nor_completes_its_promotion() {
        for (Step step : List.of(Step.FENCE, Step.LAST_PROBE)) {
            int leader;
            CompletableFuture<?> promotion;
            try (Breakpoint held = breakAt(step)) {
                promotion = held.promoteVia(standby.api(standby.leader()));
                leader = standby.leader();
                standby.server(leader).pause();
                awaitUndone(standby.api((leader + 1) % MEMBERS));
            }
            standby.server(leader).resume();
            promotion.join();
            apis(standby).forEach(this::awaitUndone);
        }
        finishAndCheck();
    }

    @Test
    void fence_is_lifted_when_a_source_that_died_behind_it_returns() {
        try (Breakpoint held = breakAt(Step.LAST_PROBE)) {
            CompletableFuture<?> promotion = held.promoteVia(standby.api(0));
            servers(source).forEach(ServerUnderTest::kill);
            promotion.join();
        }
        awaitState(standby.api(0), State.FOLLOWING);

        restart(source);
        awaitUndone(standby.api(0));
        finishAndCheck();
    }

    private void awaitUndone(ApiClient api) {
        awaitFollowing(api);
        eventually(() -> assertThat(alarms(source.api(0))).isEmpty());
        history.awaitWrites(true);
    }

    private static List<LeaseStatus> leases(ApiClient api) {
        return api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList();
    }

    private void finishAndCheck() {
        eventually(() -> promote(standby.api(0)));
        history.awaitWrites(false);
        clients.close();

        StandbyStatus status = awaitStatus(standby.api(0), current -> current.getState() == State.PROMOTED);
        assertThat(status.getConflict()).isEmpty();
        apis(source).forEach(Standbys::assertFenced);
        assertThat(source.api(0).revision()).isEqualTo(status.getPromotedRevision());
        history.check(status.getPromotedRevision());
        assertThat(leases(standby.api(0))).containsExactlyInAnyOrderElementsOf(leases(source.api(0)));
        standby.awaitConvergence();
        HashKVRequest request = HashKVRequest.newBuilder()
                .setRevision(status.getPromotedRevision())
                .build();
        assertThat(standby.api(0).maintenance().hashKV(request).getHash())
                .isEqualTo(source.api(0).maintenance().hashKV(request).getHash());
    }
}
