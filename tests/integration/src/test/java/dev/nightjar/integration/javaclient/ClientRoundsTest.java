/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static dev.nightjar.integration.javaclient.ClientFixture.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.KeyRange;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.integration.javaclient.ClientFixture.Fault;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Injects one fault per round while three clients write, follow the writes and compete for a lock. One client starts on
 * the faulty member, one on another member, and one knows only the faulty member. The first two must recover while the
 * fault lasts, and the third after it.
 */
@Tag("java-client")
class ClientRoundsTest extends OnBothClusters {
    private static final Logger LOG = LoggerFactory.getLogger(ClientRoundsTest.class);
    private static final Duration MAX_THINK_TIME = Duration.ofMillis(150);

    /** Shorter than a failover, so that writes expire in each of its phases. */
    private static final Duration SHORT_TIMEOUT = Duration.ofMillis(400);

    private static final List<Target> TARGETS = List.of(
            new Target(Fault.KILL, true),
            new Target(Fault.TERMINATE, false),
            new Target(Fault.PAUSE, true),
            new Target(Fault.ISOLATE, true),
            new Target(Fault.ISOLATE, false),
            new Target(Fault.RESET_CONNECTIONS, true),
            new Target(Fault.DROP_RESPONSES, false),
            new Target(Fault.RESTART_ALL, true));

    record Target(Fault fault, boolean leader) {}

    record Round(int number, Target target) {}

    private final WriteLog writes = new WriteLog();
    private final LockLog locks = new LockLog();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> workers = new ArrayList<>();
    private volatile boolean stopped;

    /** Returns the fixed targets and then, in a longer run, random ones. */
    static Stream<Round> rounds() {
        RandomGenerator random = Seeds.generator(Seeds.seed(), 0);
        Fault[] faults = Fault.values();
        return IntStream.range(0, Integer.getInteger("nightjar.rounds", TARGETS.size()))
                .mapToObj(i -> new Round(
                        i,
                        i < TARGETS.size()
                                ? TARGETS.get(i)
                                : new Target(faults[random.nextInt(faults.length)], random.nextBoolean())));
    }

    @AfterEach
    void stopWorkers() {
        stopped = true;
        threads.shutdownNow();
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("rounds")
    void guarantees_hold_during_a_fault(Round round) throws Exception {
        Fault fault = round.target().fault();
        int victim = round.target().leader() ? cluster.members().leader() : cluster.follower();
        String namespace = round.number() + "/";
        Store moving = cluster.connectTo(victim, cluster.settings().namespace(namespace))
                .store();
        Store bystander = cluster.connectTo(
                        ClientFixture.next(victim), cluster.settings().namespace(namespace))
                .store();
        Store stranded =
                cluster.connect(cluster.settings(victim).namespace(namespace)).store();
        List<StreamCopy> copies = new ArrayList<>(StreamCopy.ofEachKind(moving));
        copies.addAll(StreamCopy.ofEachKind(bystander));
        List<StreamCopy> strandedCopies = StreamCopy.ofEachKind(stranded);
        holdLock(stranded);
        for (Store store : List.of(moving, bystander)) {
            repeat(round, _ -> locks.tryHold(store, () -> false));
        }
        for (Store store :
                List.of(moving, moving.withTimeout(SHORT_TIMEOUT), bystander, stranded.withTimeout(SHORT_TIMEOUT))) {
            repeat(round, random -> writes.writeRandom(store, random));
        }
        awaitDelivery(moving, copies);

        cluster.inject(fault, victim);
        long start = System.nanoTime();
        awaitDelivery(moving, copies);
        awaitDelivery(bystander, copies);
        long recoveryMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
        if (fault.blocksRenewals()) {
            awaitLock(moving); // the stranded owner has to lose it
        }
        if (kind.isEtcd() && fault == Fault.PAUSE) {
            // A leader of etcd that wakes up may revoke leases that its successor has renewed.
            cluster.inject(Fault.KILL, victim);
        }
        cluster.heal();
        copies.addAll(strandedCopies);
        awaitDelivery(stranded, copies);

        stopped = true;
        awaitLock(stranded);
        for (Future<?> worker : workers) {
            worker.get();
        }
        awaitDelivery(moving, copies);
        LOG.info("{} {}: recovered in {} ms, writes {}", kind, round.target(), recoveryMillis, writes.counts());
        Result.Range stored = bystander.range(KeyRange.all());
        List<String> violations = new ArrayList<>(writes.violations(stored.entries()));
        copies.forEach(copy -> violations.addAll(copy.violations(stored)));
        violations.addAll(locks.violations(stored.entries()));
        assertThat(violations).as(Seeds.replayCommand(getClass(), Seeds.seed())).isEmpty();
    }

    /** Acquires the lock, and keeps it until it is lost or the round ends. */
    private void holdLock(Store store) {
        CompletableFuture<Boolean> acquired = new CompletableFuture<>();
        workers.add(threads.submit(() -> {
            while (!acquired.isDone() && !stopped) {
                locks.tryHold(store, () -> {
                    acquired.complete(true);
                    return !stopped;
                });
            }
        }));
        assertThat(acquired).succeedsWithin(TIMEOUT);
    }

    private void awaitLock(Store store) {
        Await.until("the lock", TIMEOUT, () -> locks.tryHold(store, () -> false));
    }

    private void awaitDelivery(Store writer, List<StreamCopy> copies) {
        long revision = writes.writeAcknowledged(writer);
        copies.forEach(copy -> copy.awaitRevision(revision));
    }

    private void repeat(Round round, Consumer<RandomGenerator> step) {
        RandomGenerator random = Seeds.generator(Seeds.seed(), 100L * round.number() + workers.size());
        workers.add(threads.submit(() -> {
            while (!stopped) {
                step.accept(random);
                LockSupport.parkNanos(random.nextLong(MAX_THINK_TIME.toNanos()));
            }
        }));
    }
}
