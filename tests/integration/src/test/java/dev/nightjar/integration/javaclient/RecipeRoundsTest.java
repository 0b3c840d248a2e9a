/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static dev.nightjar.integration.javaclient.ClientFixture.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.javaclient.ClientFixture.Fault;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.Counter;
import dev.nightjar.recipes.Job;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Partition;
import dev.nightjar.recipes.PartitionGroup;
import dev.nightjar.recipes.ReadWriteLock;
import dev.nightjar.recipes.Semaphore;
import dev.nightjar.recipes.SessionLostException;
import dev.nightjar.recipes.SessionSupplier;
import dev.nightjar.recipes.TypedMap;
import dev.nightjar.recipes.WorkQueue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BinaryOperator;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Three clients use every recipe while a member is killed, paused or cut off. One client knows only that member, so it loses
 * its sessions. The histories are checked afterwards.
 */
@Tag("java-client")
class RecipeRoundsTest extends OnBothClusters {
    private static final Logger LOG = LoggerFactory.getLogger(RecipeRoundsTest.class);
    private static final Duration TTL = Duration.ofSeconds(3);
    private static final int PARTITIONS = 7;
    private static final int PERMITS = 2;
    private static final String SEMAPHORE = "semaphore";
    private static final String READ = "read";
    private static final String WRITE = "write";

    /** A time during which a client believed that it held something. Both ends are within the true interval. */
    private record Hold(String what, long token, long fromNanos, long untilNanos) {
        boolean covers(long nanos) {
            return nanos - fromNanos >= 0 && untilNanos - nanos >= 0;
        }
    }

    private interface Attempt {
        void run() throws InterruptedException;
    }

    private final Queue<Hold> holds = new ConcurrentLinkedQueue<>();
    private final Set<String> added = ConcurrentHashMap.newKeySet();
    private final Queue<Long> counted = new ConcurrentLinkedQueue<>();
    private final AtomicLong unknownCounts = new AtomicLong();
    private final AtomicLong updates = new AtomicLong();
    private final AtomicLong unknownUpdates = new AtomicLong();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> loops = new ArrayList<>();
    private final List<Client> clients = new ArrayList<>();
    private volatile boolean stopped;

    private final class Client implements PartitionGroup.Listener {
        final Map<Partition, Long> assignedAt = new ConcurrentHashMap<>();
        final AtomicLong acquisitions = new AtomicLong();
        final AtomicLong jobs = new AtomicLong();
        final List<AutoCloseable> resources = new ArrayList<>();
        final Store store;
        final WorkQueue<String> queue;
        final TypedMap<Long> map;

        Client(Store store) {
            this.store = store;
            var sessions = new SessionSupplier(store, TTL);
            queue = new WorkQueue<>(store, "queue", Codec.STRING, TTL);
            map = TypedMap.open(store, "map", Codec.LONG);
            resources.addAll(List.of(
                    sessions,
                    map,
                    queue.work(2, this::handle),
                    new PartitionGroup(store, "group", PARTITIONS, TTL).join("member", this)));
            Duration patience = Duration.ofSeconds(1);
            for (int i = 0; i < 2; i++) {
                repeat(() -> hold(SEMAPHORE, new Semaphore(sessions.get(), "permits", PERMITS).tryAcquire(patience)));
                repeat(() -> hold(
                        READ, new ReadWriteLock(sessions.get(), "rw").readLock().tryLock(patience)));
            }
            repeat(() -> hold(
                    WRITE, new ReadWriteLock(sessions.get(), "rw").writeLock().tryLock(patience)));
            Counter counter = new Counter(store, "counter");
            for (int i = 0; i < 2; i++) {
                repeat(countUnknown(unknownCounts, () -> counted.add(counter.incrementAndGet())));
            }
            repeat(countUnknown(unknownUpdates, () -> {
                map.update("n", old -> old.orElse(0L) + 1);
                updates.incrementAndGet();
            }));
            repeat(() -> added.add(queue.add("item")));
            repeat(this::samplePartitions);
        }

        private void hold(String what, Optional<Ownership> acquired) {
            acquired.ifPresent(ownership -> {
                try (ownership) {
                    observe(what, ownership.token(), ownership::isHeld);
                    acquisitions.incrementAndGet();
                }
            });
        }

        private void handle(Job<String> job) {
            observe("job " + job.id(), job.token(), job::isHeld);
            job.complete(Op.put("done/" + job.id(), ""));
            jobs.incrementAndGet();
        }

        private void samplePartitions() {
            assignedAt.forEach((partition, from) -> {
                long now = System.nanoTime();
                if (partition.isHeld()) {
                    holds.add(new Hold("partition " + partition.index(), partition.token(), from, now));
                }
            });
        }

        @Override
        public void onAssigned(Partition partition) {
            assignedAt.put(partition, System.nanoTime());
        }

        @Override
        public void onRevoked(Partition partition) {
            assignedAt.remove(partition);
        }
    }

    /** Holds something for a moment, and records for how much of it that was valid. */
    private void observe(String what, long token, BooleanSupplier isHeld) {
        long from = System.nanoTime();
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        long until = System.nanoTime();
        if (isHeld.getAsBoolean()) {
            holds.add(new Hold(what, token, from, until));
        }
    }

    private static Attempt countUnknown(AtomicLong count, Attempt write) {
        return () -> {
            try {
                write.run();
            } catch (OutcomeUnknownException e) {
                count.incrementAndGet();
            }
        };
    }

    private void repeat(Attempt attempt) {
        RandomGenerator random = Seeds.generator(Seeds.seed(), loops.size());
        loops.add(threads.submit(() -> {
            while (!stopped) {
                try {
                    attempt.run();
                } catch (UnavailableException | SessionLostException e) {
                    LOG.debug("an attempt has failed during the fault", e);
                }
                LockSupport.parkNanos(random.nextLong(TimeUnit.MILLISECONDS.toNanos(150)));
            }
            return true;
        }));
    }

    @AfterEach
    void stopClients() throws Exception {
        stopped = true;
        threads.shutdownNow();
        for (Client client : clients) {
            for (AutoCloseable resource : client.resources) {
                resource.close();
            }
        }
    }

    @ParameterizedTest(name = "{0}, leader: {1}")
    @CsvSource({"KILL, true", "PAUSE, false", "ISOLATE, true", "DROP_RESPONSES, false"})
    void guarantees_hold_during_a_fault(Fault fault, boolean leader) throws Exception {
        int victim = leader ? cluster.members().leader() : cluster.follower();
        String namespace = fault + "/";
        Client stranded = start(cluster.connect(cluster.settings(victim).namespace(namespace)));
        awaitProgress(List.of(stranded)); // it is now the oldest member and the dispatcher
        List<Client> survivors = List.of(
                start(cluster.connectTo(victim, cluster.settings().namespace(namespace))),
                start(cluster.connectTo(
                        ClientFixture.next(victim), cluster.settings().namespace(namespace))));
        awaitProgress(clients);

        cluster.inject(fault, victim);
        awaitProgress(survivors);
        assertThat(stranded.assignedAt.keySet()).noneMatch(Partition::isHeld);
        cluster.heal();
        awaitProgress(clients);

        stopped = true;
        for (Future<?> loop : loops) {
            loop.get();
        }
        assertExclusion();
        assertData(survivors.getLast());
    }

    private Client start(NightjarClient connection) {
        clients.add(new Client(connection.store().withTimeout(TTL)));
        return clients.getLast();
    }

    /** Waits until these clients share all partitions evenly, and each has acquired locks and handled items. */
    private void awaitProgress(List<Client> active) {
        int least = PARTITIONS / active.size();
        Await.until(
                "even shares",
                TIMEOUT,
                () -> active.stream()
                                        .mapToInt(client -> client.assignedAt.size())
                                        .sum()
                                == PARTITIONS
                        && active.stream().allMatch(client -> client.assignedAt.size() >= least));
        for (Client client : active) {
            long acquisitions = client.acquisitions.get();
            long jobs = client.jobs.get();
            Await.until(
                    "progress",
                    TIMEOUT,
                    () -> client.acquisitions.get() > acquisitions + 20 && client.jobs.get() > jobs + 3);
        }
    }

    private void assertExclusion() {
        Map<String, List<Hold>> byName = holds.stream()
                .collect(Collectors.toMap(
                        hold -> List.of(hold.what(), hold.token()),
                        hold -> hold,
                        BinaryOperator.maxBy(Comparator.comparingLong(Hold::untilNanos))))
                .values()
                .stream()
                .collect(Collectors.groupingBy(hold -> hold.what().equals(READ) ? WRITE : hold.what()));
        assertThat(byName).containsKeys(SEMAPHORE, WRITE, "partition 0");
        byName.values()
                .forEach(all -> all.forEach(hold -> {
                    List<Hold> concurrent = all.stream()
                            .filter(other -> other.covers(hold.fromNanos()))
                            .toList();
                    if (!concurrent.stream().allMatch(other -> other.what().equals(READ))) {
                        assertThat(concurrent)
                                .hasSizeLessThanOrEqualTo(hold.what().equals(SEMAPHORE) ? PERMITS : 1);
                    }
                    if (!hold.what().equals(READ) && !hold.what().equals(SEMAPHORE)) {
                        assertThat(all)
                                .allMatch(other ->
                                        (other.token() < hold.token()) == (other.fromNanos() - hold.fromNanos() < 0));
                    }
                }));
    }

    private void assertData(Client client) {
        Store store = client.store.withTimeout(TIMEOUT);
        Await.until(
                "an empty queue",
                TIMEOUT,
                () -> store.range(KeyRange.prefix("queue/items/")).count() == 0);
        List<KeyValue> done = store.range(KeyRange.prefix("done/")).entries();
        assertThat(done).allMatch(result -> result.version() == 1);
        assertThat(done.stream().map(result -> result.key().toString().substring("done/".length())))
                .containsAll(added);

        assertThat(counted).doesNotHaveDuplicates();
        assertThat(new Counter(store, "counter").get() - counted.size()).isBetween(0L, unknownCounts.get());
        long stored = new Counter(store, "map/n").get();
        assertThat(stored - updates.get()).isBetween(0L, unknownUpdates.get());
        Await.until(
                "current maps",
                TIMEOUT,
                () -> clients.stream().allMatch(each -> each.map.get("n").orElseThrow() >= stored));
    }
}
