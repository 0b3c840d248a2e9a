/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.check.Linearizability;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.integration.support.check.RegisterCall;
import dev.nightjar.integration.support.check.RevisionOrder;
import dev.nightjar.integration.support.check.StreamLog;
import dev.nightjar.integration.support.check.WatchChecks;
import dev.nightjar.integration.support.check.WatchLog;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.v1.LogEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntSupplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One round of fault injection. Clients on all members write, read, watch, renew leases, acquire a lock and change
 * users while one or two {@link Fault}s are injected and then healed. The round fails unless
 *
 * <ul>
 *   <li>the calls are linearizable and no acknowledged write is lost;
 *   <li>all members have the same times and authors, and times never decrease, although clocks jump by years;
 *   <li>no watch has a gap, a duplicate or a reordering;
 *   <li>no lease expires early, no two clients hold the lock, and abandoned leases expire ({@link LeaseWorkload});
 *   <li>acknowledged auth, membership and alarm changes are visible immediately ({@link AuthChangeClient},
 *       {@link Operator});
 *   <li>writes and lease expiry resume while a majority is healthy, and all members end with the same hash
 *       ({@link Recovery}).
 * </ul>
 *
 * <p>Not thread-safe. Each client runs on its own thread.
 */
public final class ClusterRound {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterRound.class);

    private static final int CLIENTS_PER_MEMBER = 2;

    /** Upper bound on the random number of responses to wait for before the faults and after recovery. */
    private static final int MAX_RESPONSES = 200;

    private static final int MAX_PACED_RESPONSES = 30;

    /**
     * The number of responses to wait for during a fault is log-uniform up to 2^12, so that faults end at every stage.
     */
    private static final int MAX_RESPONSES_DURING_FAULT_LOG2 = 12;

    /** The election timeout. Raise it with the system property on a busy machine. */
    public static final int ELECTION_TIMEOUT_MILLIS = Integer.getInteger("nightjar.election.millis", 1000);

    /** Bounds the wait for responses, since a fault may block all clients. Long enough for an election. */
    private static final long MAX_WAIT_MILLIS = 3L * ELECTION_TIMEOUT_MILLIS;

    /**
     * Clients switch to new keys after this many failed calls. Each call with an unknown outcome multiplies the search
     * space of the linearizability checker.
     */
    private static final int FAILURES_PER_KEY_ROTATION = 8;

    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS);

    /** Interval between progress requests; etcd ignores them while a watcher is unsynced. */
    private static final Duration PROGRESS_INTERVAL = Duration.ofMillis(200);

    private final Class<?> test;
    private final TestedCluster cluster;
    private final History history;
    private final long seed;
    private final RandomGenerator random;
    private final String prefix;
    /** The keys currently in use; see {@link #FAILURES_PER_KEY_ROTATION}. */
    private final List<String> keys;

    /** The members that were running at the start of the round. Each gets clients. */
    private final List<Integer> members;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> clients = new ArrayList<>();
    private final WriteLedger ledger = new WriteLedger();
    private final Semaphore completedCalls = new Semaphore(0);
    private final AtomicInteger failedCalls = new AtomicInteger();
    private volatile boolean stopped;

    /** The pause between the steps of a client. Set before the clients start. */
    private Duration thinkTime = Duration.ZERO;

    /** Also the lock that guards itself and {@link #responses}. */
    private final Map<String, List<RegisterCall>> calls = new TreeMap<>();

    private final List<RevisionOrder.CompletedCall> responses = new ArrayList<>();

    /**
     * @param test the test class to name in the replay instructions
     * @param history the cluster's history so far, which this round extends
     */
    public ClusterRound(Class<?> test, TestedCluster cluster, History history, long seed) {
        this.test = test;
        this.cluster = cluster;
        this.history = history;
        this.seed = seed;
        this.random = Seeds.generator(seed, -1);
        this.prefix = "r" + seed + "/";
        this.members = cluster.running();
        this.keys = new CopyOnWriteArrayList<>(List.of(prefix + "a", prefix + "b", prefix + "c", prefix + "d"));
    }

    /** Injects the seed's faults under load, recovers, and fails on any violation. */
    public void run() {
        List<Fault> faults = Fault.forRound(seed, cluster.supportedFaults());
        run(faults.toString(), () -> inject(faults, this::pickVictim));
    }

    /** Like {@link #run()}, with a given fault and victim. */
    public void run(Fault fault, int victim) {
        run(fault + " of member " + victim, () -> inject(List.of(fault), () -> victim));
    }

    /** Like {@link #run()}, but partitions a member from all others until it needs a Raft snapshot to catch up. */
    public void runCatchUp(int victim) {
        run("catch-up of member " + victim, () -> {
            double received = Replicas.snapshotsReceived(cluster.endpoint(victim));
            Set<Integer> _ = Fault.ISOLATED.inject(cluster, victim, random);
            Replicas.awaitLogTruncation(
                    cluster.otherVoters(victim).stream().map(cluster::endpoint).toList());
            heal();
            assertThat(Replicas.snapshotsReceived(cluster.endpoint(victim)))
                    .as("Raft snapshots received")
                    .isGreaterThan(received);
        });
    }

    /** Like {@link #run()}, with the caller's faults and with clients that pause between their steps. */
    public void runPaced(String faults, Duration thinkTime, Disturbance disturbance) {
        this.thinkTime = thinkTime;
        run(faults, disturbance);
    }

    /** Injects faults and heals them while the clients run. */
    @FunctionalInterface
    public interface Disturbance {
        void run() throws InterruptedException;
    }

    private void run(String faults, Disturbance disturbance) {
        long startNanos = System.nanoTime();
        history.trim();
        try (LeaseWorkload leases = new LeaseWorkload(cluster, seed)) {
            run(disturbance, leases);
            long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
            LOG.info("seed {}: {}, {} ms, revision {}, {}", seed, faults, millis, history.revision(), leases.summary());
        } catch (InterruptedException | ExecutionException | RuntimeException | AssertionError e) {
            throw new AssertionError(faults + ", " + Seeds.replayCommand(test, seed), e);
        }
    }

    private void run(Disturbance disturbance, LeaseWorkload leases) throws InterruptedException, ExecutionException {
        List<WatchClient> watchers = new ArrayList<>();
        List<Future<?>> watches = new ArrayList<>();
        try (threads) {
            for (int member : members) {
                for (int i = 0; i < CLIENTS_PER_MEMBER; i++) {
                    startRegisterClient(member);
                }
                clients.add(threads.submit(() -> runLeaseClient(member)));
                WatchClient watcher = watcher(member);
                watchers.add(watcher);
                watches.add(threads.submit(watcher));
            }
            clients.add(threads.submit(this::runAuthClient));
            try {
                assertClientsProgress("before the faults");
                disturbance.run();
                stopped = true;
                for (Future<?> client : clients) {
                    client.get();
                }
                leases.verify();
                long revision = new Recovery(cluster).awaitAgreement();
                watchers.forEach(watcher -> watcher.finish(revision));
                for (Future<?> watch : watches) {
                    watch.get();
                }
                check(revision, watchers);
            } finally {
                stopped = true;
                watchers.forEach(WatchClient::abort);
            }
        }
    }

    private void inject(List<Fault> faults, IntSupplier victims) throws InterruptedException {
        Set<Integer> unhealthy = new HashSet<>();
        RandomGenerator clocks = Seeds.generator(seed, -3);
        for (Fault fault : faults) {
            if (cluster.running().isEmpty()) {
                break;
            }
            members.forEach(member -> cluster.setClockOffset(member, Duration.ofDays(365L * clocks.nextInt(-1, 2))));
            unhealthy.addAll(fault.inject(cluster, victims.getAsInt(), random));
            completedCalls.drainPermits();
            awaitResponses(random.nextInt(2 << random.nextInt(MAX_RESPONSES_DURING_FAULT_LOG2)));
            // New clients check that a paused or partitioned member does not serve stale reads.
            members.forEach(this::startRegisterClient);
        }
        // In the remaining rounds, the faults are healed at a random stage of the failover.
        if (unhealthy.size() == 1 && random.nextBoolean()) {
            new Recovery(cluster)
                    .awaitProgressOfMajority(cluster.others(unhealthy.iterator().next()));
            awaitResponses(random.nextInt(MAX_RESPONSES));
        }
        heal();
    }

    private void heal() throws InterruptedException {
        members.forEach(member -> cluster.setClockOffset(member, Duration.ZERO));
        cluster.recover();
        new Recovery(cluster).awaitWrites();
        completedCalls.drainPermits();
        assertClientsProgress("after recovery");
    }

    private void assertClientsProgress(String when) throws InterruptedException {
        assertThat(completedCalls.tryAcquire(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS))
                .as("a response " + when)
                .isTrue();
        awaitResponses(random.nextInt(thinkTime.isZero() ? MAX_RESPONSES : MAX_PACED_RESPONSES));
    }

    private void awaitResponses(int responses) throws InterruptedException {
        boolean _ = completedCalls.tryAcquire(responses, MAX_WAIT_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Picks a running member: a read replica half of the time if there is one, otherwise usually the leader. */
    private int pickVictim() {
        List<Integer> running = cluster.running();
        List<Integer> replicas =
                running.stream().filter(cluster.replicas()::contains).toList();
        if (!replicas.isEmpty() && random.nextBoolean()) {
            return replicas.get(random.nextInt(replicas.size()));
        }
        int any = running.get(random.nextInt(running.size()));
        return random.nextInt(3) == 0 ? any : cluster.leader().orElse(any);
    }

    /**
     * Starts another {@link RegisterClient}. After a failed call it reconnects and resumes once the member is
     * available.
     */
    private void startRegisterClient(int member) {
        int number = clients.size();
        RandomGenerator clientRandom = Seeds.generator(seed, number);
        clients.add(threads.submit(() -> {
            for (int connection = 0; !stopped; connection++) {
                try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
                    if (connection == 0 || Calls.isAvailable(api)) {
                        RegisterClient client = new RegisterClient(
                                        api, clientRandom, "%d.%d.".formatted(number, connection), keys)
                                .withLedger(ledger);
                        while (!stopped && client.step()) {
                            completedCalls.release();
                            think();
                        }
                        collectCalls(client);
                        maybeRotateKeys();
                    }
                }
            }
        }));
    }

    private void think() {
        LockSupport.parkNanos(thinkTime.toNanos());
    }

    private void maybeRotateKeys() {
        if (failedCalls.incrementAndGet() % FAILURES_PER_KEY_ROTATION == 0) {
            keys.replaceAll(key -> key + "'");
        }
    }

    private void collectCalls(RegisterClient client) {
        synchronized (calls) {
            client.calls()
                    .forEach((key, keyCalls) ->
                            calls.computeIfAbsent(key, _ -> new ArrayList<>()).addAll(keyCalls));
            responses.addAll(client.responses());
        }
    }

    private void runLeaseClient(int member) {
        for (int connection = 0; !stopped; connection++) {
            try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
                LeaseClient client = new LeaseClient(api, "%d.%d.%d.".formatted(seed, member, connection));
                while (!stopped && Calls.isAvailable(api) && client.step()) {
                    think();
                }
            }
        }
    }

    private void runAuthClient() {
        List<String> endpoints = members.stream().map(cluster::endpoint).toList();
        try (AuthChangeClient client = new AuthChangeClient(endpoints, Seeds.generator(seed, 4000))) {
            for (int step = 0; !stopped; step++) {
                client.step(seed + "." + step);
                think();
            }
        }
    }

    /**
     * Creates a client that watches the round's prefix and a single key, and resumes on any member when its stream
     * ends. The client of a read replica stays with that replica.
     */
    private WatchClient watcher(int member) {
        List<WatchCreateRequest> watches = List.of(
                WatchCall.prefix(prefix).setPrevKv(true).setProgressNotify(true).build(),
                WatchCall.key(prefix + "a").setProgressNotify(true).build());
        List<Integer> candidates = cluster.replicas().contains(member) ? List.of(member) : members;
        List<String> endpoints = candidates.stream().map(cluster::endpoint).toList();
        WatchClient watcher = new WatchClient(endpoints, Seeds.generator(seed, 1000 + member), watches);
        return cluster.supportsProgressRequests() ? watcher.withProgressRequests() : watcher;
    }

    private void check(long revision, List<WatchClient> watchers) {
        if (cluster.recordsTimes()) {
            checkStamps(history.revision() + 1, revision);
        }
        try (ApiClient api = new ApiClient(cluster.endpoint(cluster.running().getFirst()))) {
            extendHistory(api, revision);
        }
        WatchChecks.ALL.assertNoViolations(
                watchers.stream().flatMap(watcher -> watcher.streams().stream()).toList(), history);
        synchronized (calls) {
            assertThat(RevisionOrder.violations(responses)).isEmpty();
            calls.forEach((key, keyCalls) -> assertThat(Linearizability.isLinearizable(keyCalls))
                    .as("%d calls on %s: %s", keyCalls.size(), key, keyCalls)
                    .isTrue());
        }
    }

    private void checkStamps(long first, long last) {
        List<LogEntry> expected = null;
        for (int member : cluster.running()) {
            try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
                List<LogEntry> log = api.log(first).stream()
                        .filter(entry -> entry.getRevision() <= last)
                        .toList();
                expected = expected == null ? log : expected;
                assertThat(log).as("the log of member %d", member).isEqualTo(expected);
            }
        }
        assertThat(expected)
                .isNotEmpty()
                .allMatch(entry -> entry.getTimeMs() > 0 && entry.hasAuthor())
                .isSortedAccordingTo(Comparator.comparingLong(LogEntry::getTimeMs));
    }

    /** Extends the history with the events that a member replays, and checks them against the clients' writes. */
    private void extendHistory(ApiClient api, long revision) {
        long first = history.revision() + 1;
        WatchLog everything = replay(api, WatchCall.allKeys().setStartRevision(first), revision)
                .watches()
                .getFirst();
        Map<Long, List<Event>> observed = WatchLog.eventsByRevision(List.of(everything).stream());
        observed.forEach((eventRevision, events) -> {
            if (events.stream().noneMatch(event -> isRegisterKey(event.getKv().getKey()))) {
                ledger.recordAcknowledged(
                        eventRevision,
                        events.stream().map(ClusterRound::operation).toList());
            }
        });
        ledger.applyTo(history, revision, eventRevision -> observed.getOrDefault(eventRevision, List.of()));
        WatchCreateRequest.Builder prefixWatch =
                WatchCall.prefix(prefix).setStartRevision(first).setPrevKv(true);
        WatchChecks.ALL.assertNoViolations(List.of(replay(api, prefixWatch, revision)), history);
    }

    private boolean isRegisterKey(ByteString key) {
        return key.toStringUtf8().startsWith(prefix);
    }

    private static Operation operation(Event event) {
        String key = event.getKv().getKey().toStringUtf8();
        return event.getType() == Event.EventType.DELETE
                ? Operation.delete(key)
                : Operation.put(key, event.getKv().getValue().toStringUtf8());
    }

    private static StreamLog replay(ApiClient api, WatchCreateRequest.Builder watch, long revision) {
        StreamLog log = new StreamLog();
        try (WatchCall call = WatchCall.open(api)) {
            log.onCreateRequest(watch.build());
            call.create(watch);
            log.accept(call.next());
            WatchLog watchLog = log.watches().getFirst();
            Await.until("events up to revision " + revision, RESPONSE_TIMEOUT, () -> {
                call.requestProgress();
                call.poll(PROGRESS_INTERVAL).ifPresent(log::accept);
                return watchLog.lastKnownRevision() >= revision;
            });
        }
        return log;
    }
}
