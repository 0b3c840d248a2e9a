/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.mvccpb.Event;
import dev.nightjar.verify.check.History;
import dev.nightjar.verify.check.Linearizability;
import dev.nightjar.verify.check.Operation;
import dev.nightjar.verify.check.RegisterCall;
import dev.nightjar.verify.check.RevisionOrder;
import dev.nightjar.verify.check.StreamLog;
import dev.nightjar.verify.check.WatchChecks;
import dev.nightjar.verify.check.WatchLog;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Seeds;
import dev.nightjar.verify.driver.WatchCall;
import java.time.Duration;
import java.util.ArrayList;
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
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One round of fault injection. Clients on all members write, read, watch, renew leases, take a lock and change users
 * while one or two {@link Fault}s are injected and then ended. The round fails unless
 *
 * <ul>
 *   <li>the calls are linearizable and no acknowledged write is lost;
 *   <li>no watch has a gap, a duplicate or a reordering;
 *   <li>no lease ends early, no two clients hold the lock, and abandoned leases expire ({@link LeaseWorkload});
 *   <li>acknowledged auth, membership and alarm changes are visible at once ({@link AuthChangeClient}, {@link Operator});
 *   <li>writes and lease expiry resume while a majority is healthy, and all members end with the same hash ({@link Recovery}).
 * </ul>
 *
 * <p>Used by one thread; the clients have their own.
 */
final class ClusterRound {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterRound.class);

    private static final int CLIENTS_PER_MEMBER = 2;

    /** Answers to all clients before trouble, and after it. */
    private static final int MOST_ANSWERS = 200;

    /** Those while it lasts: up to two to the power of this, few as often as many, so that it ends at any stage. */
    private static final int MOST_ANSWERS_IN_TROUBLE_LOG2 = 12;

    /** How long members wait for a leader; by system property longer, for a machine that is busy with other things. */
    static final int ELECTION_MILLIS = Integer.getInteger("nightjar.election.millis", 1000);

    /** It takes no longer, though trouble may keep everybody from an answer; a new leader is elected in less. */
    private static final long MOST_MILLIS = 3L * ELECTION_MILLIS;

    /**
     * Calls without an answer after which all clients take other keys: of each nobody knows whether it has happened, so
     * there would be too many stories to tell.
     */
    private static final int MOST_LOSSES = 8;

    private static final Duration ANSWER = Duration.ofSeconds(ApiClient.ANSWER_SECONDS);

    /** After which progress is asked for again, as etcd does not answer while a watch is behind. */
    private static final Duration PATIENCE = Duration.ofMillis(200);

    private final Class<?> test;
    private final TestedCluster cluster;
    private final History history;
    private final long seed;
    private final RandomGenerator random;
    private final String prefix;
    /** Those in use; others take their places. */
    private final List<String> keys;

    /** Those that run at the beginning, and have clients. */
    private final List<Integer> members;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> clients = new ArrayList<>();
    private final Ledger ledger = new Ledger();
    private final Semaphore answered = new Semaphore(0);
    private final AtomicInteger losses = new AtomicInteger();
    private volatile boolean over;

    /** Guarded by itself, as is {@link #answers}. */
    private final Map<String, List<RegisterCall>> calls = new TreeMap<>();

    private final List<RevisionOrder.Answer> answers = new ArrayList<>();

    /**
     * @param test the class that replays the seed
     * @param history of the cluster so far; goes on with what happens here
     */
    ClusterRound(Class<?> test, TestedCluster cluster, History history, long seed) {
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
    void run() {
        List<Fault> faults = Fault.ofRound(seed, cluster.faults());
        long begin = System.nanoTime();
        history.forget();
        try (LeaseWorkload leases = new LeaseWorkload(cluster, seed)) {
            run(faults, leases);
            long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begin);
            LOG.info("seed {}: {}, {} ms, revision {}, {}", seed, faults, millis, history.revision(), leases.summary());
        } catch (InterruptedException | ExecutionException | RuntimeException | AssertionError e) {
            throw new AssertionError(faults + ", " + Seeds.replay(test, seed), e);
        }
    }

    private void run(List<Fault> faults, LeaseWorkload leases) throws InterruptedException, ExecutionException {
        List<WatchClient> watchers = new ArrayList<>();
        List<Future<?>> watches = new ArrayList<>();
        try (threads) {
            for (int member : members) {
                for (int i = 0; i < CLIENTS_PER_MEMBER; i++) {
                    useRegisters(member);
                }
                clients.add(threads.submit(() -> useLeases(member)));
                WatchClient watcher = watcher(member);
                watchers.add(watcher);
                watches.add(threads.submit(watcher));
            }
            clients.add(threads.submit(this::changeUsers));
            try {
                inject(faults);
                over = true;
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
                over = true;
                watchers.forEach(WatchClient::abandon);
            }
        }
    }

    private void inject(List<Fault> faults) throws InterruptedException {
        awaitAnswers("before anything has happened");
        Set<Integer> unhealthy = new HashSet<>();
        for (Fault fault : faults) {
            if (cluster.running().isEmpty()) {
                break;
            }
            unhealthy.addAll(fault.inject(cluster, victim(), random));
            answered.drainPermits();
            goOnFor(random.nextInt(2 << random.nextInt(MOST_ANSWERS_IN_TROUBLE_LOG2)));
            // Who asks a member only now must not be told what was true when it halted.
            members.forEach(this::useRegisters);
        }
        // The other rounds end their faults at a random stage of the failover.
        if (unhealthy.size() == 1 && random.nextBoolean()) {
            new Recovery(cluster)
                    .awaitProgressOfMajority(cluster.others(unhealthy.iterator().next()));
            goOnFor(random.nextInt(MOST_ANSWERS));
        }
        cluster.recover();
        new Recovery(cluster).awaitWrites();
        answered.drainPermits();
        awaitAnswers("after all is well again");
    }

    private void awaitAnswers(String when) throws InterruptedException {
        assertThat(answered.tryAcquire(ApiClient.ANSWER_SECONDS, TimeUnit.SECONDS))
                .as("an answer " + when)
                .isTrue();
        goOnFor(random.nextInt(MOST_ANSWERS));
    }

    private void goOnFor(int answers) throws InterruptedException {
        boolean _ = answered.tryAcquire(answers, MOST_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Mostly the leader, as that matters most. */
    private int victim() {
        List<Integer> running = cluster.running();
        int any = running.get(random.nextInt(running.size()));
        return random.nextInt(3) == 0 ? any : cluster.leader().orElse(any);
    }

    /** Has one more client read and write; after a call without an answer it goes on as soon as its member answers. */
    private void useRegisters(int member) {
        int number = clients.size();
        RandomGenerator own = Seeds.generator(seed, number);
        clients.add(threads.submit(() -> {
            for (int life = 0; !over; life++) {
                try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
                    if (life == 0 || Calls.isAvailable(api)) {
                        RegisterClient client =
                                new RegisterClient(api, own, "%d.%d.".formatted(number, life), keys).telling(ledger);
                        while (!over && client.step()) {
                            answered.release();
                        }
                        take(client);
                        renewKeysAfterSomeLosses();
                    }
                }
            }
        }));
    }

    private void renewKeysAfterSomeLosses() {
        if (losses.incrementAndGet() % MOST_LOSSES == 0) {
            keys.replaceAll(key -> key + "'");
        }
    }

    private void take(RegisterClient client) {
        synchronized (calls) {
            client.calls()
                    .forEach((key, made) ->
                            calls.computeIfAbsent(key, _ -> new ArrayList<>()).addAll(made));
            answers.addAll(client.answers());
        }
    }

    private void useLeases(int member) {
        for (int life = 0; !over; life++) {
            try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
                LeaseClient client = new LeaseClient(api, "%d.%d.%d.".formatted(seed, member, life));
                while (!over && Calls.isAvailable(api) && client.step()) {
                    // goes on
                }
            }
        }
    }

    private void changeUsers() {
        List<String> endpoints = members.stream().map(cluster::endpoint).toList();
        try (AuthChangeClient client = new AuthChangeClient(endpoints, Seeds.generator(seed, 4000))) {
            for (int step = 0; !over; step++) {
                client.step(seed + "." + step);
            }
        }
    }

    /** Watches all keys and one, on any member: where one stream has ended, the next goes on. */
    private WatchClient watcher(int member) {
        List<WatchCreateRequest> watches = List.of(
                WatchCall.prefix(prefix).setPrevKv(true).setProgressNotify(true).build(),
                WatchCall.key(prefix + "a").setProgressNotify(true).build());
        List<String> endpoints = members.stream().map(cluster::endpoint).toList();
        WatchClient watcher = new WatchClient(endpoints, Seeds.generator(seed, 1000 + member), watches);
        return cluster.answersProgressRequests() ? watcher.asking() : watcher;
    }

    private void check(long revision, List<WatchClient> watchers) {
        try (ApiClient api = new ApiClient(cluster.endpoint(cluster.running().getFirst()))) {
            tellHistory(api, revision);
        }
        WatchChecks.ALL.assertKept(
                watchers.stream().flatMap(watcher -> watcher.streams().stream()).toList(), history);
        synchronized (calls) {
            assertThat(RevisionOrder.violations(answers)).isEmpty();
            calls.forEach((key, made) -> assertThat(Linearizability.holds(made))
                    .as("%d calls on %s: %s", made.size(), key, made)
                    .isTrue());
        }
    }

    /** Goes on with the history as a member tells it, which has to be what the clients have written. */
    private void tellHistory(ApiClient api, long revision) {
        long first = history.revision() + 1;
        WatchLog everything = replay(api, WatchCall.everything().setStartRevision(first), revision)
                .watches()
                .getFirst();
        Map<Long, List<Event>> seen = WatchLog.eventsByRevision(List.of(everything).stream());
        seen.forEach((at, events) -> {
            if (events.stream().noneMatch(event -> isOfRegister(event.getKv().getKey()))) {
                ledger.acknowledged(
                        at, events.stream().map(ClusterRound::operation).toList());
            }
        });
        ledger.tell(history, revision, at -> seen.getOrDefault(at, List.of()));
        WatchCreateRequest.Builder again =
                WatchCall.prefix(prefix).setStartRevision(first).setPrevKv(true);
        WatchChecks.ALL.assertKept(List.of(replay(api, again, revision)), history);
    }

    private boolean isOfRegister(ByteString key) {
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
            log.asked(watch.build());
            call.create(watch);
            log.accept(call.next());
            WatchLog told = log.watches().getFirst();
            Await.until("all up to revision " + revision, ANSWER, () -> {
                call.requestProgress();
                call.poll(PATIENCE).ifPresent(log::accept);
                return told.lastKnownRevision() >= revision;
            });
        }
        return log;
    }
}
