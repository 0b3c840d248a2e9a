/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.memory.HeapLeakDetector;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fuzzes the API with random bytes and random well-formed messages, as an anonymous client, a user and root, with and
 * without authentication. No response may indicate a server bug, and the state must survive a kill. Does not run
 * against etcd, which crashes on an alarm request with an unknown action.
 */
@Tag("fuzz")
class RandomCallsTest {
    private static final Logger LOG = LoggerFactory.getLogger(RandomCallsTest.class);

    /**
     * System property for the duration of a soak run. The second half runs without restarts, to detect memory leaks.
     */
    private static final String MINUTES_PROPERTY = "nightjar.minutes";

    private static final int MIN_ROUNDS = 2;
    private static final int CLIENTS = 4;
    private static final int CALLS_PER_CLIENT = 800;

    /** Rounds with a restart are short by default. The others need their size for a leak to exceed the tolerance. */
    private static final int CALLS_BEFORE_RESTART =
            Integer.getInteger(MINUTES_PROPERTY, 0) > 0 ? CALLS_PER_CLIENT : 300;

    /** Rejections that etcd also logs at error level. */
    private static final List<String> EXPECTED_ERRORS =
            List.of("cannot delete 'root' user", "cannot delete 'root' role", "'root' user cannot revoke 'root' role");

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR, "--bcrypt-cost=4");

    private final long seed = Seeds.seed();

    @Test
    void random_requests_cause_no_internal_errors_or_state_loss() throws InterruptedException, IOException {
        LOG.info("{}", Seeds.replayCommand(RandomCallsTest.class, seed));
        long startNanos = System.nanoTime();
        long durationNanos =
                Duration.ofMinutes(Integer.getInteger(MINUTES_PROPERTY, 0)).toNanos();
        HeapLeakDetector leakDetector = new HeapLeakDetector();
        try {
            int round = 0;
            while (round < MIN_ROUNDS || System.nanoTime() - startNanos < durationNanos / 2) {
                runRound(round++, true);
            }
            while (!leakDetector.hasEnoughSamples() || System.nanoTime() - startNanos < durationNanos) {
                runRound(round++, false);
                leakDetector.sample(fresh.server());
            }
            leakDetector.assertNoLeak();
            assertNoErrorsLogged();
        } catch (ExecutionException | AssertionError | RuntimeException e) {
            throw new AssertionError(Seeds.replayCommand(RandomCallsTest.class, seed), e);
        }
    }

    private void runRound(int round, boolean restarts) throws InterruptedException, ExecutionException {
        boolean authEnabled = round % 2 == 1;
        List<String> state;
        try (AdminClient admin = new AdminClient(fresh.server().endpoint())) {
            admin.addUsers();
            if (authEnabled) {
                admin.enableAuth();
            }
            runClients(admin, round, restarts ? CALLS_BEFORE_RESTART : CALLS_PER_CLIENT);
            if (!restarts) {
                admin.reset();
                return;
            }
            admin.quiesce();
            state = admin.state();
        }
        fresh.server().kill();
        fresh.server().start();
        try (AdminClient admin = new AdminClient(fresh.server().endpoint())) {
            if (authEnabled) {
                admin.logIn();
            }
            assertThat(admin.state()).isEqualTo(state);
            admin.reset();
        }
    }

    private void runClients(AdminClient admin, int round, int calls) throws InterruptedException, ExecutionException {
        ManagedChannel channel = NettyChannelBuilder.forTarget(fresh.server().endpoint())
                .usePlaintext()
                .maxInboundMessageSize(Integer.MAX_VALUE)
                .build();
        try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
            List<Future<Void>> running = new ArrayList<>();
            for (int i = 0; i < CLIENTS; i++) {
                running.add(threads.submit(
                        new RandomCalls(channel, admin, Seeds.generator(seed, (long) round * CLIENTS + i), calls)));
            }
            for (Future<Void> client : running) {
                client.get();
            }
        } finally {
            channel.shutdownNow();
        }
    }

    private void assertNoErrorsLogged() throws IOException {
        try (Stream<String> lines = Files.lines(fresh.server().logFile())) {
            assertThat(lines.filter(line -> line.contains("\"level\":\"error\"")
                            && EXPECTED_ERRORS.stream().noneMatch(line::contains)))
                    .isEmpty();
        }
    }
}
