/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.EventHistory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Runs a writer, two event loops and a history reader on real threads, with a very small in-memory history. */
class WatchThreadsTest {
    private static final long REVISIONS = 120_000;
    private static final int HISTORY_BYTES = 12_000;

    private final ExecutorService reader = Executors.newSingleThreadExecutor();
    private final List<ExecutorService> loops =
            List.of(Executors.newSingleThreadExecutor(), Executors.newSingleThreadExecutor());
    private final Queue<Throwable> failures = new ConcurrentLinkedQueue<>();
    private final SequenceStore store = new SequenceStore();

    @AfterEach
    void stop() {
        loops.forEach(ExecutorService::shutdownNow);
        reader.shutdownNow();
    }

    /** How soon a blocked client reads again. A stopped one waits until the writer has finished. */
    private enum Speed {
        FAST,
        SLOW,
        STOPPED
    }

    /** Records task failures and releases the latch, so that the test fails without a timeout. */
    private Executor guarded(Executor executor, CountDownLatch done) {
        return task -> executor.execute(() -> {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                failures.add(e);
                while (done.getCount() > 0) {
                    done.countDown();
                }
            }
        });
    }

    /**
     * Checks each watcher's event sequence, stalls at random, and recreates compacted watchers. Confined to its event
     * loop.
     */
    private final class Client implements WatchSink {
        private final Executor loop;
        private final Random random;
        private final Speed speed;
        private final CountDownLatch done;
        private final Map<Long, Long> nextRevisions = new HashMap<>();
        private final Set<Long> live = new HashSet<>();
        private final WatchStream stream;
        private int capacity = 10;
        private boolean stalled;
        private int cancels;
        private long chunkedWatchId;

        Client(WatchShard shard, Executor loop, Random random, Speed speed, CountDownLatch done) {
            this.loop = loop;
            this.random = random;
            this.speed = speed;
            this.done = done;
            stream = shard.openStream(this, WatcherMemory.UNMETERED);
        }

        void watch(long key) {
            long start = key + SequenceStore.KEYS; // the key's first revision above 1
            nextRevisions.put(key, start);
            create(key, start);
        }

        private void create(long key, long start) {
            stream.create(new WatchCreate(
                    SequenceStore.key(key),
                    new byte[0],
                    start,
                    key,
                    new WatchOptions(false, false, false, true, false)));
        }

        @Override
        public boolean isWritable() {
            if (capacity > 0) {
                return true;
            }
            if (!stalled) {
                stalled = true;
                loop.execute(this::resume);
            }
            return false;
        }

        private void resume() {
            boolean stays = switch (speed) {
                case FAST -> false;
                case SLOW -> random.nextInt(50) != 0;
                case STOPPED -> true;
            };
            if (stays && store.publishedRevision() < REVISIONS) {
                loop.execute(this::resume);
                return;
            }
            stalled = false;
            capacity = 1 + random.nextInt(100);
            stream.onWritable();
        }

        @Override
        public int headerBytes(long revision) {
            return 0;
        }

        @Override
        public void created(long watchId, long revision) {
            assertThat(live.add(watchId)).isTrue();
        }

        @Override
        public void rejected(String reason, long revision) {
            throw new AssertionError(reason);
        }

        @Override
        public void canceled(long watchId, long revision) {
            throw new AssertionError("unexpected cancel of " + watchId);
        }

        @Override
        public void compacted(long watchId, long compactRevision) {
            cancels++;
            assertThat(live.remove(watchId)).isTrue();
            long next = nextRevisions.getOrDefault(watchId, 0L);
            assertThat(next - SequenceStore.KEYS).isLessThan(compactRevision);
            long behind = Math.floorMod(watchId - compactRevision, SequenceStore.KEYS);
            nextRevisions.put(watchId, compactRevision + behind);
            loop.execute(() -> create(watchId, compactRevision));
        }

        @Override
        public void progress(long watchId, long revision) {
            nextRevisions.forEach((id, next) -> {
                if (id == watchId || (watchId == WatchStream.NO_WATCHER && live.contains(id))) {
                    assertThat(next).as("next of watcher %d", id).isGreaterThan(revision);
                }
            });
        }

        @Override
        public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
            capacity--;
            long next = nextRevisions.getOrDefault(watchId, 0L);
            for (int i = 0; i < batch.size(); i++) {
                Change change = batch.change(i);
                assertThat(change.revision()).as("watcher %d", watchId).isEqualTo(next);
                byte[] previous = batch.prevKv(i);
                if (previous != null) {
                    assertThat(previous).isEqualTo(SequenceStore.value(next - SequenceStore.KEYS));
                }
                next += SequenceStore.KEYS;
            }
            nextRevisions.put(watchId, next);
            if (next > REVISIONS) {
                done.countDown();
            }
        }

        @Override
        public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
            chunkedWatchId = watchId;
        }

        @Override
        public boolean acceptsChunk() {
            return isWritable();
        }

        /** A revision has one change, so a response has one chunk. */
        @Override
        public void chunk(EventBatch batch, boolean last) {
            assertThat(last).isTrue();
            events(chunkedWatchId, batch.lastRevision(), batch, false);
        }

        @Override
        public void flush() {
            // Occasional requests check that progress never overtakes events.
            if (random.nextInt(100) == 0) {
                loop.execute(stream::requestProgress);
            }
        }

        @Override
        public void fail(Throwable cause) {
            throw new AssertionError(cause);
        }
    }

    @Test
    void every_watcher_gets_its_whole_sequence_with_real_threads() throws InterruptedException {
        long seed = Seeds.some(1)[0];
        int perShard = Speed.values().length;
        CountDownLatch done = new CountDownLatch(loops.size() * perShard * (SequenceStore.KEYS - 1));
        WatchableStore watchable = new WatchableStore(
                store, WatchLimits.DEFAULT, WatchObserver.NONE, new EventHistory(HISTORY_BYTES, HISTORY_BYTES / 8, 1));
        List<Client> clients = new ArrayList<>();
        List<Runnable> evictions = new ArrayList<>();
        CountDownLatch ready = new CountDownLatch(loops.size());
        for (ExecutorService thread : loops) {
            Executor loop = guarded(thread, done);
            WatchEnvironment.Timer timer =
                    (task, delay) -> CompletableFuture.delayedExecutor(delay, TimeUnit.NANOSECONDS, loop)
                            .execute(task);
            WatchShard shard = watchable.openShard(
                    new WatchEnvironment(loop, guarded(reader, done), timer, System::nanoTime, new Random(seed)));
            evictions.add(() -> loop.execute(shard::evictRetainedHistory));
            loop.execute(() -> {
                for (int i = 0; i < perShard; i++) {
                    Client client = new Client(shard, loop, new Random(seed + i), Speed.values()[i], done);
                    for (int key = 1; key < SequenceStore.KEYS; key++) {
                        client.watch(key);
                    }
                    synchronized (clients) {
                        clients.add(client);
                    }
                }
                ready.countDown();
            });
        }
        assertThat(ready.await(60, TimeUnit.SECONDS)).isTrue();
        for (long revision = 2; revision <= REVISIONS; revision++) {
            watchable.append(SequenceStore.changes(revision));
            store.publish(revision);
            watchable.wake();
            if (revision % 8_000 == 0) {
                watchable.beforeCompaction(revision - 5000);
                store.compact(revision - 5000);
                evictions.forEach(Runnable::run);
            }
        }
        assertThat(done.await(500, TimeUnit.SECONDS)).as("seed %d", seed).isTrue();
        for (Throwable failure : failures) {
            throw Seeds.failed(seed, "WatchThreadsTest", failure);
        }
        synchronized (clients) {
            assertThat(clients)
                    .filteredOn(client -> client.speed == Speed.STOPPED)
                    .allMatch(client -> client.cancels > 0);
        }
    }
}
