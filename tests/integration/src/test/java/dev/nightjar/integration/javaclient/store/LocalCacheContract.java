/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.LocalCache.Snapshot;
import dev.nightjar.LocalCache.State;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.stream.LongStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
abstract class LocalCacheContract {
    private static final Bytes A = Bytes.of("k/a");
    private static final Bytes B = Bytes.of("k/b");

    final Backend server;
    final Store store;

    LocalCacheContract(Backend.Kind kind) {
        server = new Backend(kind);
        store = server.store();
    }

    @AfterEach
    void close() {
        server.close();
    }

    @Test
    void views_follow_the_store_and_snapshots_do_not() {
        store.put("k/a", "1");
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        Snapshot first = cache.snapshot();
        NavigableMap<Bytes, KeyValue> tail = cache.asMap().tailMap(B, true);
        Set<Bytes> keys = cache.asMap().keySet();
        Collection<KeyValue> values = cache.asMap().values();
        Iterator<Bytes> started = keys.iterator();
        assertThat(tail.firstEntry()).isNull();
        assertThat(tail.lastEntry()).isNull();

        long revision = store.txn(Op.when().then(Op.delete("k/a"), Op.put("k/b", "2"), Op.put("other", "3")))
                .revision();
        assertThat(cache.awaitRevision(revision).revision()).isEqualTo(3);

        assertThat(cache.get("k/b")).isEqualTo(store.get("k/b"));
        assertThat(cache.get("other")).isEmpty();
        assertThat(tail).containsOnlyKeys(B);
        assertThat(keys).containsExactly(B);
        assertThat(values).containsExactly(store.get(B).orElseThrow());
        assertThat(started).toIterable().containsExactly(A);
        assertThat(first.revision()).isEqualTo(2);
        assertThat(first.entries()).containsOnlyKeys(A);
        assertThat(cache.state()).isEqualTo(State.CONNECTED);
    }

    @Test
    void snapshot_ranges_match_those_of_the_store() {
        List.of("a", "b", "b/1", "b/2", "c").forEach(key -> store.put(key, "1"));
        Snapshot snapshot = store.cache(Subscription.prefix("").withKeysOnly()).snapshot();
        for (KeyRange range : List.of(
                KeyRange.of("b"),
                KeyRange.of("missing"),
                KeyRange.prefix("b/"),
                KeyRange.between("a", "b/2"),
                KeyRange.from(Bytes.of("b/2")),
                KeyRange.all(),
                new KeyRange(Bytes.of("c"), Bytes.of("a")))) {
            assertThat(snapshot.range(range).values())
                    .as("%s", range)
                    .containsExactlyElementsOf(
                            store.range(Op.range(range).withKeysOnly()).entries());
        }
    }

    @Test
    void every_mutator_of_every_view_throws() {
        store.put("k/a", "1");
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        KeyValue entry = cache.get(A).orElseThrow();
        for (NavigableMap<Bytes, KeyValue> root :
                List.of(cache.asMap(), cache.snapshot().entries())) {
            for (var map : List.of(root, root.descendingMap(), root.headMap(B, true), root.tailMap(A, true))) {
                List<ThrowingCallable> mutators = List.of(
                        () -> map.put(A, entry),
                        () -> map.remove(B),
                        () -> map.remove(B, entry),
                        () -> map.computeIfAbsent(A, key -> entry),
                        map::clear,
                        map::pollFirstEntry,
                        () -> map.firstEntry().setValue(entry),
                        () -> map.entrySet().iterator().next().setValue(entry),
                        () -> map.entrySet().removeIf(any -> false),
                        () -> map.values().iterator().remove(),
                        () -> map.keySet().remove(B),
                        () -> map.descendingKeySet().pollLast());
                assertThat(mutators)
                        .allSatisfy(mutator ->
                                assertThatThrownBy(mutator).isInstanceOf(UnsupportedOperationException.class));
            }
        }
    }

    @Test
    void listener_gets_the_contents_and_then_changes_with_previous_entries() throws Exception {
        store.put("k/a", "1");
        KeyValue first = store.get(A).orElseThrow();
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        Calls calls = new Calls();
        cache.addListener(calls);
        store.put("k/a", "2");

        assertThat(calls.events.take()).containsExactly(new Event(Event.Type.PUT, first, Optional.empty()));
        assertThat(calls.events.take())
                .containsExactly(new Event(Event.Type.PUT, store.get(A).orElseThrow(), Optional.of(first)));
    }

    @Test
    void listener_may_write_and_await_its_write() throws Exception {
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        CompletableFuture<Snapshot> seen = new CompletableFuture<>();
        cache.addListener((snapshot, events) -> {
            if (events.isEmpty()) {
                seen.complete(cache.awaitRevision(store.put("k/a", "1").revision()));
            }
        });
        assertThat(seen.get().get(A)).isPresent();
    }

    @Test
    void blocked_listener_delays_nobody_and_gets_a_difference_after_an_overflow() throws Exception {
        store.put("k/a", "1");
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        Semaphore gate = new Semaphore(0);
        Calls slow = new Calls();
        cache.addListener((snapshot, events) -> {
            slow.onChange(snapshot, events);
            gate.acquireUninterruptibly();
        });
        assertThat(slow.events.take()).hasSize(1);
        store.delete("k/a");
        for (int i = 0; i < 12; i++) {
            cache.awaitRevision(store.put("k/b", "x".repeat(1_000_000)).revision());
        }

        gate.release(100);
        List<Event> difference = slow.events.take();
        assertThat(difference).extracting(Event::key).containsExactly(B, A);
        assertThat(difference).extracting(Event::type).containsExactly(Event.Type.PUT, Event.Type.DELETE);
        assertThat(difference.get(0).entry().version()).isGreaterThan(1);
    }

    @Test
    void listener_that_throws_or_is_removed_gets_no_further_calls() throws Exception {
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        Calls failing = new Calls() {
            @Override
            public void onChange(Snapshot snapshot, List<Event> changes) {
                super.onChange(snapshot, changes);
                throw new AssertionError("expected by the test");
            }
        };
        Calls removed = new Calls();
        cache.addListener(failing);
        WatchListener.Registration registration = cache.addListener(removed);
        assertThat(removed.events.take()).isEmpty();
        registration.close();
        assertThat(failing.error.get()).hasRootCauseMessage("expected by the test");

        assertThat(cache.awaitRevision(store.put("k/a", "1").revision()).get(A)).isPresent();
        server.close();
        assertThat(failing.events).hasSize(1);
        assertThat(removed.events).isEmpty();
        assertThat(removed.error).isNotDone();
    }

    @Test
    void wait_ends_on_timeout_interrupt_and_close_and_leaves_no_watcher() throws Exception {
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        assertThatThrownBy(() -> cache.awaitRevision(99, Duration.ofMillis(30)))
                .isInstanceOf(UnavailableException.class)
                .hasMessageContaining("is at revision 1 and did not reach 99");
        server.awaitWatchers(1);

        Thread.currentThread().interrupt();
        assertThatThrownBy(() -> cache.awaitRevision(99)).hasMessageContaining("interrupted");
        assertThat(Thread.interrupted()).isTrue();

        Future<?> waiter = startWaiter(cache);
        cache.close();
        assertThatThrownBy(waiter::get).hasRootCauseMessage("the cache is closed");
        assertThat(cache.state()).isEqualTo(State.CLOSED);
        assertThatThrownBy(() -> cache.addListener(new Calls())).isInstanceOf(IllegalStateException.class);
        server.awaitWatchers(0);
    }

    @Test
    void closing_the_server_fails_the_cache_and_ends_its_threads() throws Exception {
        store.put("k/a", "1");
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        CompletableFuture<Thread> thread = new CompletableFuture<>();
        Calls calls = new Calls() {
            @Override
            public void onError(NightjarException failure) {
                thread.complete(Thread.currentThread());
            }
        };
        cache.addListener(calls);
        Future<?> waiter = startWaiter(cache);
        server.close();

        assertThat(cache.state()).isEqualTo(State.FAILED);
        assertThat(thread).isCompletedWithValueMatching(callback -> !callback.isAlive());
        assertThatThrownBy(waiter::get).hasCauseInstanceOf(UnavailableException.class);
        assertThat(cache.get(A)).isPresent();
        assertThatThrownBy(() -> store.cache(Subscription.key("a")))
                .hasMessageFindingMatch("server stopped|client is closed");

        Calls late = new Calls();
        cache.addListener(late);
        assertThat(late.error.get()).isInstanceOf(UnavailableException.class);
        assertThat(late.events).hasSize(1);
    }

    @Test
    void bad_subscriptions_are_rejected() {
        assertThatThrownBy(() -> store.cache(Subscription.key(""))).isInstanceOf(InvalidRequestException.class);
        assertThatThrownBy(() -> store.cache(Subscription.key("a").withResumeToken("token")))
                .isInstanceOf(IllegalArgumentException.class);
    }

    /** Returns once the waiter's probe has joined the watcher of the cache, if the server allows one. */
    private Future<?> startWaiter(LocalCache cache) throws Exception {
        FutureTask<Snapshot> waiter = new FutureTask<>(() -> cache.awaitRevision(99, Duration.ofDays(1)));
        new Thread(waiter).start();
        server.awaitWatchers(server.reportsProgress() ? 2 : 1);
        return waiter;
    }

    static class Calls implements LocalCache.Listener {
        final BlockingQueue<List<Event>> events = new LinkedBlockingQueue<>();
        final CompletableFuture<NightjarException> error = new CompletableFuture<>();

        @Override
        public void onChange(Snapshot snapshot, List<Event> changes) {
            events.add(changes);
        }

        @Override
        public void onError(NightjarException failure) {
            error.complete(failure);
        }
    }

    @Test
    void transaction_across_separate_ranges_is_one_change() throws Exception {
        LocalCache cache = store.cache(Subscription.of(KeyRange.of("a"), KeyRange.prefix("idle/"), KeyRange.of("z")));
        Calls calls = new Calls();
        cache.addListener(calls);
        for (int i = 0; i < 100; i++) {
            store.txn(Op.when().then(Op.put("a", "" + i), Op.put("m", "outside"), Op.put("z", "" + i)));
        }

        List<Long> revisions = new ArrayList<>();
        while (revisions.size() < 200) {
            calls.events.take().forEach(event -> revisions.add(event.revision()));
            assertThat(revisions.size()).isEven();
        }
        assertThat(revisions)
                .isEqualTo(LongStream.range(4, 204).mapToObj(i -> i / 2).toList());
    }
}
