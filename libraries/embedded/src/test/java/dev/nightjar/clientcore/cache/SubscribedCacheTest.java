/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.LocalCache.Snapshot;
import dev.nightjar.Nightjar;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the cache against a real store while its stream is cut, delayed and compacted. */
class SubscribedCacheTest {
    private static final Subscription RANGES =
            Subscription.of(KeyRange.prefix("a/"), KeyRange.between("a/3", "b/5"), KeyRange.prefix("b/"));

    private final Nightjar server =
            Nightjar.builder().withoutClientPort().fsync(false).start();
    private final Store store = server.store();
    private final FaultyLink link = new FaultyLink(store);

    @AfterEach
    void close() {
        server.close();
        link.close();
    }

    @Test
    void write_outside_the_ranges_is_awaited_without_the_bookmarks_of_the_cache() {
        LocalCache cache = link.cache(RANGES);
        for (int i = 0; i < 3; i++) {
            store.put("a/1", "inside " + i);
            long revision = store.put("other", "outside").revision();
            assertThat(cache.awaitRevision(revision).get("a/1")).isEqualTo(store.get("a/1"));
            assertThat(cache.revision()).isEqualTo(revision);
        }
    }

    @Test
    void waiting_does_not_advance_the_cache_past_a_change_that_it_lacks() {
        LocalCache cache = link.cache(RANGES);
        link.cut = message -> true;
        store.put("a/1", "inside");
        long revision = store.put("other", "outside").revision();
        assertThatThrownBy(() -> cache.awaitRevision(revision, Duration.ofMillis(200)))
                .hasMessageContaining("is at revision 1");

        link.cut = message -> false;
        assertThat(cache.awaitRevision(revision).get("a/1")).isPresent();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void cache_follows_another_history_with_a_lower_equal_or_higher_revision(int writes) throws Exception {
        store.put("a/primary", "db2");
        store.put("a/lost", "1");
        try (Nightjar rebuilt =
                        Nightjar.builder().withoutClientPort().fsync(false).start();
                LocalCache cache = link.cache(RANGES)) {
            BlockingQueue<List<Event>> calls = new LinkedBlockingQueue<>();
            cache.addListener((snapshot, events) -> calls.add(events));
            assertThat(calls.take()).hasSize(2);
            for (int i = 0; i < writes; i++) {
                rebuilt.store().put("a/primary", "db1");
            }

            link.store = rebuilt.store();
            server.close();

            assertThat(calls.take())
                    .extracting(event -> event.type() + " " + event.key())
                    .containsExactly("PUT a/primary", "DELETE a/lost");
            assertThat(cache.get("a/primary")).isEqualTo(rebuilt.store().get("a/primary"));
            assertThat(cache.revision()).isEqualTo(1 + writes);
        }
    }

    @Test
    void load_may_outlast_the_timeout_while_it_makes_progress() {
        CacheContents contents = new CacheContents(link.callbacks);
        AtomicInteger timeouts = new AtomicInteger();
        IntSupplier progress = () -> {
            if (timeouts.incrementAndGet() == 3) {
                contents.publish(new Snapshot(1, new TreeMap<>()), null);
            }
            return timeouts.get();
        };
        assertThat(contents.awaitLoad(progress, () -> 0, 1)).isTrue();
    }

    @Test
    void load_that_keeps_starting_over_times_out() {
        store.put("a/1", "1");
        link.cut = message -> message instanceof SubscriptionMessage.Synced;
        assertThatThrownBy(() -> link.cache(RANGES, Duration.ofMillis(200))).hasMessageContaining("no progress");
    }

    @Test
    void reload_is_invisible_until_it_is_complete_and_listeners_get_the_difference() throws Exception {
        List.of("a/deleted", "a/kept", "a/updated").forEach(key -> store.put(key, "old"));
        LocalCache cache = link.cache(RANGES);
        Snapshot before = cache.snapshot();
        BlockingQueue<List<Event>> calls = new LinkedBlockingQueue<>();
        cache.addListener((snapshot, events) -> calls.add(events));
        assertThat(calls.take()).hasSize(3);

        CountDownLatch cutBeforeSynced = new CountDownLatch(1);
        link.cut = message -> {
            if (message instanceof SubscriptionMessage.Synced) {
                cutBeforeSynced.countDown();
                return true;
            }
            return message instanceof SubscriptionMessage.Changes;
        };
        store.put("a/updated", "new");
        store.delete("a/deleted");
        store.put("a/added", "new");
        long revision = store.put("other", "new").revision();
        store.compact(revision);
        cutBeforeSynced.await();
        assertThat(cache.snapshot()).isEqualTo(before);

        link.cut = message -> false;
        assertThat(calls.take())
                .extracting(event -> event.type() + " " + event.key() + " "
                        + event.previous().isPresent())
                .containsExactly("PUT a/updated true", "PUT a/added false", "DELETE a/deleted true");
        assertThat(cache.revision()).isEqualTo(revision);
        assertThat(cache.state()).isEqualTo(LocalCache.State.CONNECTED);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2})
    @Tag("full")
    void cache_and_listeners_equal_the_store_at_every_revision_that_they_report(long seed) throws Exception {
        Random random = new Random(seed);
        Random faults = new Random(seed);
        Map<Long, List<String>> model = new HashMap<>(Map.of(1L, List.of()));
        Queue<Observation> observations = new ConcurrentLinkedQueue<>();
        List<Replica> replicas = new ArrayList<>();
        LocalCache cache = link.cache(RANGES);
        link.cut = message -> {
            observations.add(Observation.of(cache.snapshot()));
            return faults.nextInt(12) == 0;
        };

        for (int step = 0; step < 300; step++) {
            if (step % 75 == 0) {
                Replica replica = new Replica(observations, step % 2 == 1);
                replicas.add(replica);
                cache.addListener(replica);
            }
            long revision = write(random, model);
            if (step % 50 == 25) {
                compactDuringOutage(cache, random, model);
            } else if (random.nextInt(5) == 0) {
                observations.add(Observation.of(cache.awaitRevision(revision)));
            }
            replicas.forEach(replica -> replica.permits.release(random.nextInt(20) / 19));
        }

        long last = record(store.put("a/last", "").revision(), model);
        for (Replica replica : replicas) {
            replica.permits.release(1_000_000);
            assertThat(replica.finished.get()).isEqualTo(last);
        }
        assertThat(link.resets).as("the first load and one for each outage").hasValueGreaterThanOrEqualTo(7);
        for (Observation seen : observations) {
            assertThat(seen.entries()).as("revision %d", seen.revision()).isEqualTo(model.get(seen.revision()));
        }
    }

    private void compactDuringOutage(LocalCache cache, Random random, Map<Long, List<String>> model)
            throws InterruptedException {
        Predicate<SubscriptionMessage> faults = link.cut;
        CountDownLatch outage = new CountDownLatch(1);
        link.outage = outage;
        link.cut = message -> true;
        long revision = record(store.put("a/0", "missed").revision(), model);
        for (long first = revision; revision < first + 5; ) {
            revision = write(random, model);
        }
        store.compact(revision);
        outage.await();
        assertThat(cache.state()).isEqualTo(LocalCache.State.RECONNECTING);
        link.cut = faults;
        link.outage = null;
        cache.awaitRevision(revision);
    }

    /** Some transactions and snapshots exceed 1 MiB, so that they span several messages. */
    private long write(Random random, Map<Long, List<String>> model) {
        if (random.nextInt(15) == 0) {
            return record(
                    store.delete(KeyRange.between("a/" + random.nextInt(8), "b/4"))
                            .revision(),
                    model);
        }
        String padding = random.nextInt(30) == 0 ? "x".repeat(400_000) : "";
        List<Op> operations = new ArrayList<>();
        for (String prefix : List.of("a/", "b/", "b/x", "outside/")) {
            String key = prefix + random.nextInt(8);
            if (!padding.isEmpty()) {
                operations.add(Op.put(key, prefix.startsWith("outside") ? "" : padding));
            } else if (random.nextBoolean()) {
                operations.add(random.nextInt(3) == 0 ? Op.delete(key) : Op.put(key, "v" + random.nextInt()));
            }
        }
        return record(store.txn(Op.when().then(operations.toArray(Op[]::new))).revision(), model);
    }

    private long record(long revision, Map<Long, List<String>> model) {
        model.put(revision, describe(store.range(KeyRange.between("a/", "c")).entries()));
        return revision;
    }

    /** Abbreviates values to their length; the revision identifies them. */
    private static List<String> describe(Collection<KeyValue> entries) {
        return entries.stream()
                .map(entry -> entry.key() + "@" + entry.modRevision() + ":"
                        + entry.value().size())
                .toList();
    }

    private record Observation(long revision, List<String> entries) {
        static Observation of(Snapshot snapshot) {
            return new Observation(
                    snapshot.revision(), describe(snapshot.entries().values()));
        }
    }

    /** Rebuilds the contents from events alone. A slow one needs a permit for each call. */
    private static final class Replica implements LocalCache.Listener {
        final Semaphore permits;
        final CompletableFuture<Long> finished = new CompletableFuture<>();
        private final Queue<Observation> observations;
        private final Map<Bytes, KeyValue> entries = new TreeMap<>();

        Replica(Queue<Observation> observations, boolean slow) {
            this.observations = observations;
            this.permits = new Semaphore(slow ? 0 : 1_000_000);
        }

        @Override
        public void onChange(Snapshot snapshot, List<Event> events) {
            permits.acquireUninterruptibly();
            assertThat(events.stream().map(Event::revision).toList()).isSorted();
            for (Event event : events) {
                KeyValue replaced = event.type() == Event.Type.PUT
                        ? entries.put(event.key(), event.entry())
                        : entries.remove(event.key());
                assertThat(event.previous()).isEqualTo(Optional.ofNullable(replaced));
                assertThat(event.entry()).isNotEqualTo(replaced);
            }
            observations.add(Observation.of(snapshot));
            observations.add(new Observation(snapshot.revision(), describe(entries.values())));
            if (snapshot.get("a/last").isPresent()) {
                finished.complete(snapshot.revision());
            }
        }

        @Override
        public void onError(NightjarException error) {
            finished.completeExceptionally(error);
        }
    }
}
