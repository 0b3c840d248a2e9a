/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Event;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Lease;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Phaser;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
abstract class WatchContract {
    static final String SLOW_WATCHERS = "etcd_debugging_mvcc_slow_watcher_total";

    final Backend server;
    final Store store;

    WatchContract(Backend.Kind kind) {
        server = new Backend(kind, "watch-progress-notify-interval=100ms");
        store = server.store();
    }

    @AfterEach
    void close() {
        server.close();
    }

    @Test
    void subscriber_that_runs_out_of_memory_gets_an_error() {
        Error fullHeap = new OutOfMemoryError("Java heap space");
        CompletableFuture<Throwable> error = new CompletableFuture<>();
        store.watch(Watch.prefix("full-heap")).subscribe(new Flow.Subscriber<>() {
            @Override
            public void onSubscribe(Flow.Subscription subscription) {
                subscription.request(1);
            }

            @Override
            public void onNext(WatchBatch batch) {
                throw fullHeap;
            }

            @Override
            public void onError(Throwable cause) {
                error.complete(cause.getCause());
            }

            @Override
            public void onComplete() {}
        });

        store.put("full-heap", "1");

        assertThat(error).succeedsWithin(Duration.ofSeconds(30)).isSameAs(fullHeap);
    }

    @Test
    void delivers_the_writes_after_subscribe_with_a_transaction_in_one_batch() throws Exception {
        store.put("k/a", "0");
        KeyValue before = store.get("k/a").orElseThrow();
        Recorder watch = Recorder.subscribe(store, Watch.prefix("k/").withPrevious());
        store.txn(Op.when().then(Op.put("k/b", "1"), Op.put("other", "1"), Op.delete("k/a")));

        assertThat(watch.request(1).batches.take())
                .isEqualTo(new WatchBatch(
                        3,
                        List.of(
                                new Event(Event.Type.PUT, store.get("k/b").orElseThrow(), Optional.empty()),
                                new Event(
                                        Event.Type.DELETE,
                                        new KeyValue(Bytes.of("k/a"), Bytes.EMPTY, 0, 3, 0, 0),
                                        Optional.of(before)))));
    }

    @Test
    void replays_history_and_filters() throws Exception {
        store.put("a", "1");
        store.delete("a");
        store.put("a", "2");
        Watch history = Watch.key("a").withStartRevision(1);
        assertThat(Recorder.subscribe(store, history.withOnly(Event.Type.PUT))
                        .request(9)
                        .take(2))
                .extracting(Event::revision)
                .containsExactly(2L, 4L);
        assertThat(Recorder.subscribe(store, history.withOnly(Event.Type.DELETE))
                        .request(9)
                        .take(1))
                .extracting(Event::revision)
                .containsExactly(3L);
    }

    @Test
    void idle_watch_receives_requested_progress_notifications() throws Exception {
        Recorder watch =
                Recorder.subscribe(store, Watch.key("a").withProgress()).request(1);
        assertThat(watch.batches.take()).isEqualTo(new WatchBatch(1, List.of()));
    }

    @Test
    void huge_revision_arrives_in_one_batch() throws Exception {
        for (int i = 0; i < 24; i++) {
            store.put("k" + i, "x".repeat(1_000_000));
        }
        Watch watch = Watch.prefix("k").withPrevious();
        Recorder live = Recorder.subscribe(store, watch);
        store.delete(KeyRange.all());
        long last = store.put("k", "after").revision();

        assertDeletionIsNotSplit(live);
        assertDeletionIsNotSplit(Recorder.subscribe(store, watch.withStartRevision(last - 1)));
    }

    /** A watcher that catches up may receive the next revision in the same batch. */
    private static void assertDeletionIsNotSplit(Recorder watch) throws InterruptedException {
        List<Event> events = new ArrayList<>(watch.request(2).batches.take().events());
        assertThat(events)
                .filteredOn(event -> event.type() == Event.Type.DELETE)
                .extracting(event -> event.previous().orElseThrow().value().size())
                .hasSize(24)
                .containsOnly(1_000_000);
        events.addAll(watch.take(25 - events.size()));
        assertThat(events).hasSize(25).last().extracting(Event::value).hasToString("after");
    }

    @Test
    void listener_runs_on_a_callback_thread_and_may_use_the_store() throws Exception {
        CompletableFuture<String> thread = new CompletableFuture<>();
        store.watch(Watch.key("ping"), batch -> {
            store.put("pong", "1");
            thread.complete(Thread.currentThread().getName());
        });
        store.put("ping", "1");
        assertThat(thread.get()).startsWith("nightjar-callback-");
        assertThat(store.get("pong")).isPresent();
    }

    @Test
    void listener_that_throws_ends_only_its_own_watch() throws Exception {
        CompletableFuture<NightjarException> error = new CompletableFuture<>();
        store.watch(Watch.key("a"), new WatchListener() {
            @Override
            public void onEvents(WatchBatch batch) {
                throw new AssertionError("expected by the test");
            }

            @Override
            public void onError(NightjarException failure) {
                error.complete(failure);
            }
        });
        Recorder other = Recorder.subscribe(store, Watch.key("a")).request(9);
        store.put("a", "1");
        assertThat(error.get()).hasRootCauseMessage("expected by the test");
        store.put("a", "2");
        assertThat(other.take(2)).hasSize(2);
        server.awaitWatchers(1);
    }

    @Test
    void cancelling_removes_the_watcher() throws Exception {
        Recorder watch = Recorder.subscribe(store, Watch.key("a")).request(9);
        WatchListener.Registration registration = store.watch(Watch.key("b"), batch -> {});
        server.awaitWatchers(2);
        watch.cancel();
        registration.close();
        registration.close();
        server.awaitWatchers(0);
        store.put("a", "1");
        server.close();
        assertThat(watch.batches).isEmpty();
        assertThat(watch.error).isNotDone();
    }

    @Test
    void errors_are_delivered_without_demand() throws Exception {
        store.put("a", "1");
        store.compact(store.put("a", "2").revision());
        assertThat(Recorder.subscribe(store, Watch.key("a").withStartRevision(2))
                        .error
                        .get())
                .isInstanceOf(CompactedException.class);
        assertThat(Recorder.subscribe(store, Watch.key("a")).request(0).error.get())
                .isInstanceOf(IllegalArgumentException.class);
        Watch backwards = Watch.of(new KeyRange(Bytes.of("b"), Bytes.of("a")));
        assertThat(Recorder.subscribe(store, backwards).error.get()).isInstanceOf(InvalidRequestException.class);
        assertThatThrownBy(() -> store.watch(backwards, batch -> {})).isInstanceOf(InvalidRequestException.class);
    }

    @Test
    void closing_the_server_fails_its_watches() {
        Recorder watch = Recorder.subscribe(store, Watch.key("a"));
        server.close();
        assertThat(watch.error.getNow(new Error("still open"))).isInstanceOf(UnavailableException.class);
        assertThat(Recorder.subscribe(store, Watch.key("a")).error.join()).isInstanceOf(UnavailableException.class);
    }

    @Test
    @Tag("full")
    void listener_may_close_the_server() throws Exception {
        CountDownLatch closed = new CountDownLatch(2);
        Phaser both = new Phaser(2);
        for (int i = 0; i < 2; i++) {
            store.watch(Watch.key("a").withOnly(Event.Type.DELETE), batch -> {
                both.arriveAndAwaitAdvance();
                server.close();
                closed.countDown();
            });
        }
        Lease lease = store.grantLease(Duration.ofSeconds(5)); // the expiry fires while the test has no call open
        store.put(Op.put("a", "1").withLease(lease.id()));
        closed.await();
        assertThatThrownBy(() -> store.get("a")).isInstanceOf(UnavailableException.class);
    }

    @Test
    void many_watchers_of_one_key_all_get_every_event() throws Exception {
        try (Backend quiet = withoutFrequentProgress()) {
            List<Recorder> watches = LongStream.range(0, 2000)
                    .mapToObj(i ->
                            Recorder.subscribe(quiet.store(), Watch.key("a")).request(Long.MAX_VALUE))
                    .toList();
            for (int i = 0; i < 5; i++) {
                quiet.store().put("a", "1");
            }
            for (Recorder watch : watches) {
                assertThat(watch.take(5)).extracting(Event::revision).containsExactly(2L, 3L, 4L, 5L, 6L);
            }
        }
    }

    /** Progress notifications for a thousand watchers every 100 ms saturate etcd 3.4. */
    private Backend withoutFrequentProgress() {
        return new Backend(server.kind());
    }

    @Test
    @Tag("java-client")
    void slow_listeners_take_few_threads_and_do_not_delay_a_quick_one() throws Exception {
        try (Backend quiet = withoutFrequentProgress()) {
            int count = 1000;
            BlockingQueue<WatchBatch> quick = new LinkedBlockingQueue<>();
            quiet.store().watch(Watch.key("quick"), quick::add);
            for (int i = 0; i < 3; i++) {
                quiet.store().put("quick", "before");
                quick.take();
            }
            AtomicInteger running = new AtomicInteger();
            AtomicInteger peak = new AtomicInteger();
            CountDownLatch done = new CountDownLatch(count);
            for (int i = 0; i < count; i++) {
                quiet.store().watch(Watch.key("slow"), _ -> {
                    peak.accumulateAndGet(running.incrementAndGet(), Math::max);
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(300));
                    running.decrementAndGet();
                    done.countDown();
                });
            }

            quiet.store().put("slow", "value");
            quiet.store().put("quick", "after");
            quick.take();

            assertThat(done.getCount()).isPositive();
            done.await();
            assertThat(peak).hasValueLessThan(count / 4);
        }
    }

    @Test
    void watch_from_a_future_revision_skips_earlier_events() throws Exception {
        Recorder watch =
                Recorder.subscribe(store, Watch.key("a").withStartRevision(4)).request(9);
        IntStream.range(0, 3).forEach(_ -> store.put("a", "value"));

        assertThat(watch.take(1)).extracting(Event::revision).containsExactly(4L);
    }

    @Test
    void stalled_subscriber_delays_nobody_and_catches_up() throws Exception {
        Recorder stalled = Recorder.subscribe(store, Watch.key("a"));
        Recorder eager = Recorder.subscribe(store, Watch.key("a")).request(Long.MAX_VALUE);
        for (int i = 0; i < 100; i++) {
            store.put("a", "x".repeat(50_000));
        }
        assertThat(eager.take(100).size()).isEqualTo(100);
        assertThat(stalled.request(Long.MAX_VALUE).take(100))
                .extracting(Event::revision)
                .containsExactlyElementsOf(LongStream.range(2, 102).boxed().toList());
    }
}
