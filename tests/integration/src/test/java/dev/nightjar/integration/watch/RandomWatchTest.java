/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.integration.support.check.StreamLog;
import dev.nightjar.integration.support.check.WatchLog;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.integration.support.faults.WatchClient;
import dev.nightjar.integration.support.faults.WriteLedger;
import dev.nightjar.integration.support.faults.WriteWorkload;
import dev.nightjar.integration.support.memory.HeapLeakDetector;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest.FilterType;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the watch guarantees under random writes, compactions, kills and graceful restarts, with fast and slow clients
 * that cancel and resume their watches.
 */
@OnEveryServer
@Tag("fuzz")
class RandomWatchTest {
    private static final Logger LOG = LoggerFactory.getLogger(RandomWatchTest.class);

    /**
     * System property for the duration of a soak run. The second half runs without restarts, to detect memory leaks.
     */
    private static final String MINUTES_PROPERTY = "nightjar.minutes";

    private static final Duration DURATION = Duration.ofMinutes(Integer.getInteger(MINUTES_PROPERTY, 0));

    private static final int PHASES = DURATION.isZero() ? 3 : 6;
    private static final int CLIENTS = 4;
    private static final int WATCHES_PER_CLIENT = 6;

    /** Upper bound on the acknowledged writes between two random actions. */
    private static final int MAX_WRITES = DURATION.isZero() ? 200 : 1_000;

    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS);

    @RegisterExtension
    final FreshServer fresh;

    private final long seed = Seeds.seed();
    private final RandomGenerator random = Seeds.generator(seed, -1);
    private final History history = new History();
    private final WriteLedger ledger = new WriteLedger();
    private final List<WatchClient> clients = new ArrayList<>();
    private long compactRevision;

    RandomWatchTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--watch-progress-notify-interval=200ms");
    }

    @Test
    void watch_guarantees_hold_under_random_load_and_restarts() throws InterruptedException {
        LOG.info("{}", Seeds.replayCommand(RandomWatchTest.class, seed));
        long startNanos = System.nanoTime();
        long durationNanos = DURATION.toNanos();
        HeapLeakDetector leakDetector = new HeapLeakDetector();
        try {
            int round = 0;
            do {
                runRound(round++, true);
            } while (System.nanoTime() - startNanos < durationNanos / 2);
            if (fresh.kind().isNightjar()) {
                while (!leakDetector.hasEnoughSamples() || System.nanoTime() - startNanos < durationNanos) {
                    runRound(round++, false);
                    leakDetector.sample(fresh.server());
                }
                leakDetector.assertNoLeak();
            }
        } catch (ExecutionException | AssertionError | RuntimeException e) {
            throw new AssertionError(Seeds.replayCommand(RandomWatchTest.class, seed), e);
        }
    }

    /** Runs several phases of load with new watch clients, then verifies everything that they received. */
    private void runRound(int round, boolean restarts) throws InterruptedException, ExecutionException {
        String endpoint = fresh.server().endpoint();
        WatchClient witness = new WatchClient(
                        List.of(endpoint), random, List.of(WatchCall.allKeys().build()))
                .asWitness();
        clients.clear();
        clients.add(witness);
        for (int i = 0; i < CLIENTS; i++) {
            RandomGenerator clientRandom = Seeds.generator(seed, -2 - (round * CLIENTS + i));
            clients.add(client(endpoint, clientRandom));
        }
        try (ExecutorService threads = Executors.newFixedThreadPool(clients.size())) {
            try {
                List<Future<?>> running = new ArrayList<>();
                clients.forEach(client -> running.add(threads.submit(client)));
                // A round without restarts is short, so that there are many samples of the heap.
                for (int phase = restarts ? 1 : PHASES; phase <= PHASES; phase++) {
                    runPhase(witness, round * PHASES + phase, phase < PHASES);
                }
                long last = putEndMarker();
                clients.forEach(client -> client.finish(last));
                for (Future<?> client : running) {
                    client.get();
                }
                verify(witness, last, restarts);
            } finally {
                clients.forEach(WatchClient::abort);
            }
        }
    }

    /**
     * Creates a watch client. On Nightjar it sends progress requests. On etcd it relies on periodic notifications only,
     * because created responses bypass etcd's event queue: a stream-wide progress response can follow the creation of a
     * watch that it does not cover.
     */
    private WatchClient client(String endpoint, RandomGenerator random) {
        List<WatchCreateRequest> watches = watches(random);
        return fresh.kind().isNightjar()
                ? new WatchClient(List.of(endpoint), random, watches).withProgressRequests()
                : new WatchClient(
                        List.of(endpoint),
                        random,
                        watches.stream()
                                .map(watch -> watch.toBuilder()
                                        .setProgressNotify(true)
                                        .build())
                                .toList());
    }

    private static List<WatchCreateRequest> watches(RandomGenerator random) {
        List<WatchCreateRequest> watches = new ArrayList<>();
        for (int i = 0; i < WATCHES_PER_CLIENT; i++) {
            String prefix = WriteWorkload.PREFIXES.get(random.nextInt(WriteWorkload.PREFIXES.size()));
            WatchCreateRequest.Builder watch = switch (random.nextInt(4)) {
                case 0 -> WatchCall.allKeys();
                case 1 -> WatchCall.key(prefix + random.nextInt(12));
                case 2 -> WatchCall.key("b/").setRangeEnd(WatchCall.key("d/5").getKey());
                default -> WatchCall.prefix(prefix);
            };
            watch.setPrevKv(random.nextBoolean())
                    .setFragment(random.nextBoolean())
                    .setProgressNotify(random.nextBoolean());
            switch (random.nextInt(6)) {
                case 0 -> watch.addFilters(FilterType.NOPUT);
                case 1 -> watch.addFilters(FilterType.NODELETE);
                default -> {}
            }
            watches.add(watch.build());
        }
        return watches;
    }

    /**
     * Writes for a while with occasional compactions. If {@code restarts} is set, ends with a kill in odd phases and
     * a graceful restart in even ones.
     */
    private void runPhase(WatchClient witness, int phase, boolean restarts) {
        try (WriteWorkload _ = new WriteWorkload(fresh.server().endpoint(), ledger, 4, seed, phase)) {
            int steps = 4 + random.nextInt(6);
            for (int step = 0; step < steps; step++) {
                ledger.awaitAcknowledgements(1 + random.nextInt(MAX_WRITES), RESPONSE_TIMEOUT);
                if (random.nextInt(3) == 0) {
                    compact(witness);
                }
            }
            if (restarts) {
                clients.forEach(client -> client.setServerUp(false));
                if (phase % 2 == 1) {
                    fresh.server().kill();
                } else {
                    var _ = fresh.server().terminate();
                }
            }
        }
        if (restarts) {
            fresh.server().start();
            clients.forEach(client -> client.setServerUp(true));
        }
    }

    /** Compacts no further than the witness has read, so that at least one watch observes every revision. */
    private void compact(WatchClient witness) {
        long revision = witness.knownRevision() - random.nextInt(100);
        if (revision > compactRevision) {
            compactRevision = revision;
            try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
                api.compact(revision);
            }
        }
    }

    private long putEndMarker() {
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            return api.put("z/end", "");
        }
    }

    private void verify(WatchClient witness, long last, boolean restarts) {
        long first = history.revision();
        ledger.recordAcknowledged(last, List.of(Operation.put("z/end", "")));
        Map<Long, List<Event>> observed =
                WatchLog.eventsByRevision(witness.streams().stream().flatMap(stream -> stream.watches().stream()));
        ledger.applyTo(history, last, revision -> observed.getOrDefault(revision, List.of()));
        history.recordCompaction(compactRevision);
        List<StreamLog> streams =
                clients.stream().flatMap(client -> client.streams().stream()).toList();
        fresh.kind().watchChecks().assertNoViolations(streams, history);
        List<WatchLog> watches =
                streams.stream().flatMap(stream -> stream.watches().stream()).toList();
        long events = watches.stream().mapToLong(watch -> watch.events().size()).sum();
        long cancelled = watches.stream().filter(WatchLog::isCanceled).count();
        LOG.info(
                "{} revisions, compacted at {}, {} streams, {} watches ({} cancelled), {} events",
                last,
                compactRevision,
                streams.size(),
                watches.size(),
                cancelled,
                events);
        assertThat(watches).hasSizeGreaterThan(CLIENTS * WATCHES_PER_CLIENT * (restarts ? 2 : 1));
        assertThat(events).isGreaterThan(last - first);
        history.trim();
    }
}
