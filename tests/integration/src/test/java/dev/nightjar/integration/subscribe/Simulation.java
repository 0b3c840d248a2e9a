/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.subscribe.StreamChecker.Phase;
import dev.nightjar.integration.support.check.KeyRange;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/**
 * One seed of {@link SubscribeModelTest}. A single thread interleaves writes, compactions, reads and cuts of several
 * {@link Subscriber}s at random. In between, it runs each of a list of episodes once. An episode forces a rare
 * {@link Situation} or a fault, which the other subscribers also experience. Not thread-safe.
 */
final class Simulation implements AutoCloseable {

    private static final int SUBSCRIBERS = 4;
    private static final int MAX_RANGES = 128;
    private static final int MAX_STEPS_BETWEEN_EPISODES = 30;

    private static final Duration POLL_TIMEOUT = Duration.ofMillis(2);
    private static final Duration TIMEOUT = Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS);

    private final LocalCluster cluster;
    private final LocalMember replica;
    private final RandomGenerator random;
    private final RandomKeys keys;
    private final Map<LocalMember, ApiClient> clients = new HashMap<>();
    private final Set<LocalMember> isolated = new HashSet<>();
    private final List<Subscriber> subscribers = new ArrayList<>();
    private final Set<Situation> situations = EnumSet.noneOf(Situation.class);
    private final ModelWriter writer;
    private final StoreModel model;

    /** @param replica the only member that is not a voter */
    Simulation(LocalCluster cluster, LocalMember replica, long seed) {
        this.cluster = cluster;
        this.replica = replica;
        this.random = Seeds.generator(seed, 0);
        this.keys = new RandomKeys(random);
        // Retries depend on timing, so they must not consume the numbers that select the steps.
        RandomGenerator routing = Seeds.generator(seed, 1);
        this.writer = new ModelWriter(() -> client(healthyMember(routing)), Seeds.generator(seed, 2));
        this.model = writer.model();
    }

    /** Runs the simulation and returns the cases that occurred. */
    Set<Situation> run() throws StartupException {
        for (int i = 0; i < SUBSCRIBERS; i++) {
            subscribers.add(newRandomSubscriber());
        }
        List<Episode> episodes = new ArrayList<>(List.of(
                this::cutSnapshot,
                this::cutTransaction,
                this::receiveLargeValue,
                this::resumeAroundCompaction,
                this::compactDuringSnapshot,
                this::compactSlowReader,
                this::resumeAnotherRequest,
                this::resumeOnLaggingMember,
                this::catchUpByRaftSnapshot,
                this::restartMember,
                this::killLeader));
        Collections.shuffle(episodes, random);
        for (Episode episode : episodes) {
            randomSteps(random.nextInt(MAX_STEPS_BETWEEN_EPISODES));
            List<KeyRange> ranges = new ArrayList<>(keys.ranges(MAX_RANGES - 1));
            ranges.add(random.nextInt(ranges.size()), ModelWriter.BULK);
            try (Subscriber subscriber = newSubscriber(ranges)) {
                episode.run(subscriber);
                catchUp(subscriber);
                writer.deleteBulk();
                catchUp(subscriber);
            }
        }
        subscribers.forEach(this::catchUp);
        return situations;
    }

    /**
     * Stops reading in a snapshot until the server gives up its revision for a compaction. Returns the cases that
     * occurred.
     */
    Set<Situation> stallSnapshot() {
        try (Subscriber subscriber = newSubscriber(List.of(ModelWriter.BULK), request -> request.setKeysOnly(false))) {
            overfillBuffers();
            subscriber.connect(address(replica));
            subscriber.readUntil(Phase.SNAPSHOT);
            writer.deleteBulk();
            CompactionRequest request =
                    CompactionRequest.newBuilder().setRevision(model.revision()).build();
            long pinnedBytes = bytesInUse();
            var _ = client(replica).kv().compact(request);
            Await.until("the compaction", Duration.ofMinutes(1), () -> bytesInUse() < pinnedBytes / 2);
            model.compact(model.revision());
            catchUp(subscriber);
        }
        return situations;
    }

    private long bytesInUse() {
        return client(replica)
                .maintenance()
                .status(StatusRequest.getDefaultInstance())
                .getDbSizeInUse();
    }

    @FunctionalInterface
    private interface Episode {
        /** @param subscriber has no call yet, and its ranges include {@link ModelWriter#BULK} */
        void run(Subscriber subscriber) throws StartupException;
    }

    private void randomSteps(int count) {
        for (int i = 0; i < count; i++) {
            int index = random.nextInt(SUBSCRIBERS);
            Subscriber subscriber = subscribers.get(index);
            switch (random.nextInt(32)) {
                case 0 -> writer.putLargeValues();
                case 1 -> writer.revokeLease();
                case 2 -> writer.compact(random.nextLong(model.compactedRevision(), model.revision() + 1));
                case 3 ->
                    writer.compact(Math.min(model.revision(), subscriber.copy().resumeAfter() + random.nextInt(3)));
                case 4, 5, 6 -> subscriber.connect(address(healthyMember(random)));
                case 7 -> {
                    subscriber.close();
                    subscribers.set(index, newRandomSubscriber());
                }
                case 8, 9 -> catchUp(subscriber);
                case 10, 11, 12, 13, 14, 15, 16, 17 -> poll(subscriber, 1 << random.nextInt(7));
                default -> writer.writeSmall();
            }
        }
    }

    private void cutSnapshot(Subscriber subscriber) {
        writer.putBulk();
        awaitApplied();
        subscriber.readUntil(Phase.SNAPSHOT);
        for (int chunks = random.nextInt(3); chunks > 0; chunks--) {
            subscriber.read(TIMEOUT);
        }
        subscriber.close();
    }

    private void cutTransaction(Subscriber subscriber) {
        catchUp(subscriber);
        writer.putBulk();
        subscriber.readUntil(Phase.TRANSACTION);
        subscriber.close();
        writer.writeSmall();
        subscriber.readUntil(Phase.TRANSACTION);
    }

    /** Also covers overlapping and disjoint ranges in one transaction. */
    private void receiveLargeValue(Subscriber subscriber) {
        ByteString a = ByteString.copyFromUtf8("a");
        ByteString c = ByteString.copyFromUtf8("c");
        try (Subscriber withValues = newSubscriber(
                List.of(RandomKeys.prefix(a), RandomKeys.prefix(c), new KeyRange(a, ByteString.EMPTY)),
                request -> request.setKeysOnly(false))) {
            catchUp(subscriber);
            catchUp(withValues);
            writer.putValues(List.of(c, a), 2);
            catchUp(withValues);
            writer.putValues(List.of(a), ModelWriter.BULK_BYTES);
            catchUp(withValues);
        }
    }

    /** Compacts at the resume revision, which needs no reset, at the next one, which may, and at the one after that. */
    private void resumeAroundCompaction(Subscriber subscriber) {
        for (int distance = 0; distance <= 2; distance++) {
            catchUp(subscriber);
            subscriber.close();
            long resumeAfter = model.revision();
            while (model.revision() < resumeAfter + 3) {
                writer.writeSmall();
            }
            writer.compact(resumeAfter + distance);
            awaitApplied();
        }
    }

    private void compactDuringSnapshot(Subscriber subscriber) {
        writer.putBulk();
        awaitApplied();
        subscriber.readUntil(Phase.SNAPSHOT);
        subscriber.read(TIMEOUT);
        deleteBulkAndCompact();
    }

    /** The server would retain the history of a slow reader until it takes too much disk space. */
    private void compactSlowReader(Subscriber subscriber) {
        try (Subscriber withPrevKv = newSubscriber(
                List.of(ModelWriter.BULK), request -> request.setPrevKv(true).setKeysOnly(false))) {
            catchUp(subscriber);
            catchUp(withPrevKv);
            for (Subscriber other : subscribers) {
                catchUp(other);
                other.connect(address(
                        healthyMember(random))); // the pin of an earlier snapshot could keep the history available
            }
            overfillBuffers();
            deleteBulkAndCompact();
            for (LocalMember member : cluster.members()) {
                NightjarServer server = member.server();
                if (server != null) {
                    server.faultHooks().dropRetainedHistory().join();
                }
            }
            catchUp(withPrevKv);
        }
    }

    private void resumeAnotherRequest(Subscriber subscriber) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder().setBookmarkIntervalMs(10);
        request.addRangesBuilder().setKey(ByteString.copyFromUtf8("another key"));
        try (Subscriber other = newSubscriber(request.build(), subscriber.copy())) {
            catchUp(other);
        }
    }

    /** Resumes after a revision that the member has not applied, which it must not mistake for divergence. */
    private void resumeOnLaggingMember(Subscriber subscriber) {
        LocalMember lagging = replicaOrFollower();
        isolate(lagging);
        writer.putValues(List.of(ModelWriter.BULK.key()), 1);
        catchUp(subscriber);
        subscriber.connect(address(lagging));
        subscriber.read(Duration.ofMillis(100)); // gives the member time to respond wrongly
        randomSteps(random.nextInt(10));
        heal();
    }

    /** Keeps a subscription open on a member that then replaces its store. */
    private void catchUpByRaftSnapshot(Subscriber subscriber) {
        LocalMember lagging = replicaOrFollower();
        subscriber.connect(address(lagging));
        catchUp(subscriber);
        double received = Replicas.snapshotsReceived(address(lagging));
        isolate(lagging);
        for (int i = 0; i < 5; i++) {
            writer.writeSmall();
        }
        writer.compact(Math.min(model.revision(), subscriber.copy().resumeAfter() + random.nextInt(3)));
        Replicas.awaitLogTruncation(cluster.members().stream()
                .filter(member -> !member.equals(lagging) && !member.equals(replica))
                .map(Simulation::address)
                .toList());
        heal();
        awaitApplied();
        assertThat(Replicas.snapshotsReceived(address(lagging)))
                .as("Raft snapshots received")
                .isGreaterThan(received);
    }

    private void restartMember(Subscriber subscriber) throws StartupException {
        restart(subscriber, healthyMember(random), random.nextBoolean() ? LocalMember::stop : LocalMember::kill);
    }

    private void killLeader(Subscriber subscriber) throws StartupException {
        restart(subscriber, cluster.member(cluster.leader()), LocalMember::kill);
    }

    private void restart(Subscriber subscriber, LocalMember member, Consumer<LocalMember> stop)
            throws StartupException {
        subscriber.connect(address(member));
        catchUp(subscriber);
        writer.writeSmall();
        stop.accept(member);
        Optional.ofNullable(clients.remove(member)).ifPresent(ApiClient::close); // it would delay its reconnect
        writer.putValues(List.of(ModelWriter.BULK.key()), 1);
        randomSteps(random.nextInt(MAX_STEPS_BETWEEN_EPISODES));
        catchUp(subscriber);
        member.start();
        subscriber.connect(address(member));
    }

    /** Writes more than the server and the connection buffer for a subscriber that receives values. */
    private void overfillBuffers() {
        writer.putBulk();
        writer.putValues(List.of(ModelWriter.BULK.key()), ModelWriter.BULK_BYTES);
        writer.putValues(List.of(ModelWriter.BULK.key()), ModelWriter.BULK_BYTES);
    }

    private void deleteBulkAndCompact() {
        writer.deleteBulk();
        writer.compact(model.revision());
        awaitApplied();
    }

    private Subscriber newRandomSubscriber() {
        List<ByteString> patterns = keys.patterns();
        List<KeyRange> ranges =
                patterns.isEmpty() || random.nextBoolean() ? keys.ranges(MAX_RANGES - patterns.size()) : List.of();
        return newSubscriber(ranges, request -> {
            patterns.forEach(pattern -> request.addRangesBuilder().setPattern(pattern));
            return request;
        });
    }

    private Subscriber newSubscriber(List<KeyRange> ranges) {
        return newSubscriber(ranges, UnaryOperator.identity());
    }

    /** @param options overrides the random options of the request */
    private Subscriber newSubscriber(List<KeyRange> ranges, UnaryOperator<SubscribeRequest.Builder> options) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder()
                .setKeysOnly(random.nextBoolean())
                .setPrevKv(random.nextBoolean())
                .setBookmarkIntervalMs(10 + random.nextInt(10));
        ranges.forEach(range -> request.addRangesBuilder().setKey(range.key()).setRangeEnd(range.end()));
        ClientCopy copy = new ClientCopy(random.nextBoolean() ? ClientCopy.Mode.STAGING : ClientCopy.Mode.CLEARING);
        return newSubscriber(options.apply(request).build(), copy);
    }

    private Subscriber newSubscriber(SubscribeRequest request, ClientCopy copy) {
        RandomGenerator routing = Seeds.generator(random.nextInt(), 0);
        return new Subscriber(
                request,
                copy,
                resumed -> new StreamChecker(resumed, model, situations),
                () -> address(healthyMember(routing)),
                situations);
    }

    private static void poll(Subscriber subscriber, int maxResponses) {
        int responses = 0;
        while (responses < maxResponses && subscriber.read(POLL_TIMEOUT)) {
            responses++;
        }
    }

    private void catchUp(Subscriber subscriber) {
        if (isolated.stream().anyMatch(member -> subscriber.isConnectedTo(address(member)))) {
            subscriber.close();
        }
        subscriber.readUntil(model.revision());
    }

    /** Waits until all members have applied every acknowledged write and compaction. */
    private void awaitApplied() {
        cluster.members()
                .forEach(member ->
                        Await.untilSuccess("a linearizable read on " + member, TIMEOUT, client(member)::revision));
    }

    private LocalMember replicaOrFollower() {
        int leader = cluster.leader();
        LocalMember other = pick(
                cluster.members().stream()
                        .filter(member -> member.index() != leader)
                        .toList(),
                random);
        return random.nextInt(4) == 0 ? replica : other;
    }

    private void isolate(LocalMember member) {
        isolated.add(member);
        cluster.firewall().isolate(member.index());
    }

    private void heal() {
        cluster.firewall().heal();
        isolated.clear();
    }

    private LocalMember healthyMember(RandomGenerator generator) {
        return pick(
                cluster.members().stream()
                        .filter(member -> member.isRunning() && !isolated.contains(member))
                        .toList(),
                generator);
    }

    private static LocalMember pick(List<LocalMember> members, RandomGenerator generator) {
        return members.get(generator.nextInt(members.size()));
    }

    private ApiClient client(LocalMember member) {
        return clients.computeIfAbsent(member, _ -> new ApiClient(address(member)));
    }

    private static String address(LocalMember member) {
        return URI.create(member.endpoint()).getAuthority();
    }

    @Override
    public void close() {
        subscribers.forEach(Subscriber::close);
        clients.values().forEach(ApiClient::close);
    }
}
