/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.Linearizability;
import dev.nightjar.integration.support.check.RegisterCall;
import dev.nightjar.integration.support.check.RevisionOrder;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.faults.RegisterClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Runs several clients on a few keys while the server is repeatedly killed, and checks that their history is
 * linearizable. This detects lost writes, duplicated writes and stale reads.
 */
@OnEveryServer
@Tag("faults")
class LinearizableTest {
    private static final int ROUNDS = 6;
    private static final int CLIENTS = 8;
    private static final List<String> KEYS = List.of("k0", "k1", "k2", "k3");
    /** Upper bound on the random number of calls before a kill, across all clients. */
    private static final int MAX_CALLS = 600;

    @RegisterExtension
    final FreshServer fresh;

    private final long seed = Seeds.seed();
    private final RandomGenerator random = Seeds.generator(seed, -1);
    private final Map<String, List<RegisterCall>> calls = new TreeMap<>();
    private final List<RevisionOrder.CompletedCall> responses = new ArrayList<>();

    LinearizableTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    @Test
    @Timeout(value = 10, unit = TimeUnit.MINUTES)
    void history_is_linearizable_across_kills() throws Exception {
        try {
            for (int round = 0; round < ROUNDS; round++) {
                callAndKill(round);
                fresh.server().start();
            }
            probeFinalState();
            assertThat(responses).hasSizeGreaterThan(ROUNDS * CLIENTS);
            assertThat(RevisionOrder.violations(responses)).isEmpty();
            calls.forEach((key, history) -> assertThat(Linearizability.isLinearizable(history))
                    .as("%d calls on %s: %s", history.size(), key, history)
                    .isTrue());
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError(Seeds.replayCommand(LinearizableTest.class, seed), e);
        }
    }

    private void callAndKill(int round) throws InterruptedException, ExecutionException {
        int callsBeforeKill = CLIENTS + random.nextInt(MAX_CALLS);
        CountDownLatch remainingCalls = new CountDownLatch(callsBeforeKill);
        List<Future<RegisterClient>> running = new ArrayList<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
            for (int i = 0; i < CLIENTS; i++) {
                RandomGenerator clientRandom = Seeds.generator(seed, round * 100L + i);
                String name = "c%d.%d.".formatted(round, i);
                running.add(threads.submit(() -> callUntilKilled(clientRandom, name, remainingCalls)));
            }
            assertThat(remainingCalls.await(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS))
                    .as("%d calls", callsBeforeKill)
                    .isTrue();
            fresh.server().kill();
            for (Future<RegisterClient> client : running) {
                collectCalls(client.get());
            }
        }
    }

    private RegisterClient callUntilKilled(RandomGenerator clientRandom, String name, CountDownLatch remainingCalls) {
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            RegisterClient client = new RegisterClient(api, clientRandom, name, KEYS);
            while (client.step()) {
                remainingCalls.countDown();
            }
            return client;
        }
    }

    /** Makes more calls after the last restart, so that the final state is checked too. */
    private void probeFinalState() {
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            RegisterClient client = new RegisterClient(api, random, "last", KEYS);
            for (int i = 0; i < KEYS.size() * 20; i++) {
                assertThat(client.step()).isTrue();
            }
            collectCalls(client);
        }
    }

    private void collectCalls(RegisterClient client) {
        client.calls()
                .forEach((key, keyCalls) ->
                        calls.computeIfAbsent(key, _ -> new ArrayList<>()).addAll(keyCalls));
        responses.addAll(client.responses());
    }
}
