/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Event;
import dev.nightjar.Op;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Bookmark;
import dev.nightjar.SubscriptionMessage.Changes;
import dev.nightjar.Watch;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** The contract in process, where no network buffers hide the backpressure. */
class EmbeddedStoreTest {
    @Nested
    class Requests extends StoreContract {
        Requests() {
            super(Backend.Kind.EMBEDDED);
        }
    }

    @Nested
    class Watches extends WatchContract {
        Watches() {
            super(Backend.Kind.EMBEDDED);
        }

        @Test
        void subscriber_without_demand_becomes_a_victim_and_catches_up() throws Exception {
            Recorder idle = Recorder.subscribe(store, Watch.key("a"));
            Recorder eager = Recorder.subscribe(store, Watch.key("a")).request(Long.MAX_VALUE);
            for (int i = 0; i < 300; i++) {
                store.put("a", "x".repeat(10_000));
            }
            assertThat(eager.take(300)).hasSize(300);
            server.awaitMetric(SLOW_WATCHERS, 1);
            assertThat(idle.batches).isEmpty();

            long next = 2;
            while (next < 302) {
                for (Event event : idle.request(1).batches.take().events()) {
                    assertThat(event.revision()).isEqualTo(next++);
                }
                assertThat(idle.batches).isEmpty();
            }
            server.awaitMetric(SLOW_WATCHERS, 0);
        }

        @Test
        void nothing_is_buffered_for_a_subscriber_without_demand() throws Exception {
            Recorder idle = Recorder.subscribe(store, Watch.key("a"));
            store.put("a", "1");
            server.awaitMetric(SLOW_WATCHERS, 1);
            assertThat(idle.request(1).take(1)).hasSize(1);
        }

        /** Exceeds the cache of recent events, and asks for previous values, which have no grace period. */
        @Test
        void victim_that_is_overtaken_by_compaction_continues() throws Exception {
            Recorder idle = Recorder.subscribe(store, Watch.key("a").withPrevious());
            for (int i = 0; i < 40; i++) {
                store.put("a", "x".repeat(1 << 20));
            }
            store.compact(41);
            assertThat(idle.request(40).take(40)).hasSize(40);
        }

        @Test
        void blocked_listener_becomes_a_victim_and_delays_no_other_watch() throws Exception {
            Semaphore gate = new Semaphore(0);
            BlockingQueue<Long> revisions = new LinkedBlockingQueue<>();
            store.watch(Watch.key("a"), batch -> {
                gate.acquireUninterruptibly();
                batch.events().forEach(event -> revisions.add(event.revision()));
            });
            Recorder other = Recorder.subscribe(store, Watch.key("a")).request(Long.MAX_VALUE);
            for (int i = 0; i < 100; i++) {
                store.put("a", "x".repeat(10_000));
            }
            assertThat(other.take(100)).hasSize(100);
            server.awaitMetric(SLOW_WATCHERS, 1);

            gate.release(100);
            for (long revision = 2; revision < 102; revision++) {
                assertThat(revisions.take()).isEqualTo(revision);
            }
        }
    }

    @Nested
    class Subscriptions extends SubscriptionContract {
        Subscriptions() {
            super(Backend.Kind.EMBEDDED);
        }

        @Test
        void subscriber_without_demand_becomes_a_slow_watcher_and_catches_up() throws Exception {
            Reader reader = subscribe(fromNow(Subscription.key("a")));
            assertThat(reader.next()).isInstanceOf(Bookmark.class);
            store.put("a", "first");
            assertThat(reader.next().resumeRevision()).hasValue(2);
            for (int i = 0; i < 20; i++) {
                store.put("a", "x".repeat(10_000));
            }
            server.awaitMetric("etcd_debugging_mvcc_slow_watcher_total", 1);
            assertThat(reader.messages).isEmpty();

            long next = 3;
            while (next <= 22) {
                if (reader.next() instanceof Changes changes) {
                    for (Event event : changes.events()) {
                        assertThat(event.revision()).isEqualTo(next++);
                    }
                }
            }
        }

        @Test
        void only_the_last_part_of_a_large_transaction_has_a_resume_revision() throws Exception {
            String value = "x".repeat(600_000);
            Subscription resumed = fromNow(Subscription.prefix(""));
            store.txn(Op.when().then(Op.put("a", value), Op.put("b", value)));
            Reader reader = subscribe(resumed);
            assertThat(List.of(reader.next(), reader.next(), reader.next()))
                    .extracting(SubscriptionMessage::resumeRevision)
                    .containsExactly(OptionalLong.of(1), OptionalLong.empty(), OptionalLong.of(2));
        }
    }

    @Nested
    class Caches extends NightjarCacheContract {
        Caches() {
            super(Backend.Kind.EMBEDDED);
        }
    }
}
