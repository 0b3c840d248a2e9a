/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Nightjar;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.integration.support.check.Delivery;
import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.integration.support.check.WatchChecks;
import dev.nightjar.integration.support.check.WatchLog;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest.FilterType;
import dev.nightjar.proto.mvccpb.Event.EventType;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** Checks in-process watches against the same rules as network watches. */
class InProcessWatchTest {
    private static final int WRITERS = 4;
    private static final int WRITES = 600;
    private static final int STEPS = 600;
    private static final int GROUPS = 3;
    private static final int KEYS = 8;

    private final long seed = Seeds.seed();
    private final Map<Long, List<Operation>> writes = new ConcurrentSkipListMap<>();
    private final List<Observer> observers = new ArrayList<>();
    private final History history = new History();

    @Test
    void random_watches_satisfy_all_guarantees_under_writes_backpressure_and_compaction() throws Exception {
        LoggerFactory.getLogger(getClass()).info(Seeds.replayCommand(getClass(), seed));
        try (Nightjar server = Nightjar.builder()
                        .withoutClientPort()
                        .fsync(false)
                        .flag("watch-progress-notify-interval", "100ms")
                        .start();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            Store store = server.store();
            RandomGenerator random = Seeds.generator(seed, 0);
            for (int i = 0; i < 20; i++) {
                subscribe(store, randomWatch(random));
            }
            List<Future<?>> writers = new ArrayList<>();
            for (int i = 1; i <= WRITERS; i++) {
                RandomGenerator writerRandom = Seeds.generator(seed, i);
                writers.add(threads.submit(() -> write(store, writerRandom)));
            }
            for (int i = 0; i < STEPS; i++) {
                randomStep(store, random);
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
            writes.forEach(history::apply);
            for (Observer observer : observers) {
                observer.drainTo(history.revision()).get();
            }
        }
        List<WatchLog> logs = observers.stream().map(observer -> observer.log).toList();
        for (WatchLog log : logs) {
            assertThat(WatchChecks.ALL.violations(log, history))
                    .as("%s; %s", log.request(), Seeds.replayCommand(getClass(), seed))
                    .isEmpty();
        }
        assertThat(logs.stream().mapToInt(log -> log.events().size()).sum()).isGreaterThan(WRITERS * WRITES);
        assertThat(logs).anyMatch(WatchLog::isCanceled);
    }

    /**
     * Writes random transactions that together overflow the event cache. Each includes a put, so each creates a
     * revision.
     */
    private void write(Store store, RandomGenerator random) {
        for (int i = 0; i < WRITES; i++) {
            List<Op> ops = new ArrayList<>();
            List<Operation> model = new ArrayList<>();
            int first = random.nextInt(GROUPS * KEYS);
            for (int n = 0, count = 1 + random.nextInt(3); n < count; n++) {
                String key = key((first + n * 5) % (GROUPS * KEYS));
                String value = i + "x".repeat(random.nextInt(10) == 0 ? 150_000 : random.nextInt(100));
                boolean put = n == 0 || random.nextBoolean();
                ops.add(put ? Op.put(key, value) : Op.delete(key));
                model.add(put ? Operation.put(key, value) : Operation.delete(key));
            }
            writes.put(store.txn(new Op.Txn(List.of(), ops, List.of())).revision(), model);
        }
    }

    private static String key(int number) {
        return number / KEYS + "/" + number % KEYS;
    }

    /**
     * Subscribes, compacts or requests batches at random. The initial write spreads the steps over the duration of the
     * writers' run.
     */
    private void randomStep(Store store, RandomGenerator random) {
        long revision = store.put("step", "").revision();
        writes.put(revision, List.of(Operation.put("step", "")));
        int choice = random.nextInt(100);
        if (choice < 10) {
            subscribe(store, randomWatch(random).withStartRevision(1 + random.nextLong(revision)));
        } else if (choice < 12) {
            long target = random.nextLong(history.compactedRevision() + 1, revision + 1);
            store.compact(target);
            history.recordCompaction(target);
            subscribe(store, randomWatch(random).withStartRevision(Math.max(1, target - random.nextInt(3))));
        } else {
            long count = choice < 20 ? Long.MAX_VALUE : 1 + random.nextInt(5);
            observers.get(random.nextInt(observers.size())).request(count);
        }
    }

    private static Watch randomWatch(RandomGenerator random) {
        Watch watch = switch (random.nextInt(3)) {
            case 0 -> Watch.key(key(random.nextInt(GROUPS * KEYS)));
            case 1 -> Watch.prefix(random.nextInt(GROUPS) + "/");
            default -> Watch.of(KeyRange.between("0/" + random.nextInt(KEYS), "1/" + random.nextInt(KEYS)));
        };
        watch = random.nextInt(4) == 0 ? watch.withPrevious() : watch;
        Event.Type only = random.nextBoolean() ? Event.Type.PUT : Event.Type.DELETE;
        watch = random.nextInt(4) == 0 ? watch.withOnly(only) : watch;
        return watch.withProgress();
    }

    private void subscribe(Store store, Watch watch) {
        Observer observer = new Observer(watch);
        store.watch(watch).subscribe(observer);
        observers.add(observer);
    }

    /** Records a subscription as a {@link WatchLog}, converting its events to protobuf. */
    private static final class Observer implements Flow.Subscriber<WatchBatch> {
        final WatchLog log;
        private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
        private final CompletableFuture<Void> done = new CompletableFuture<>();
        private long demand;
        private long target = Long.MAX_VALUE;

        Observer(Watch watch) {
            WatchCreateRequest.Builder request = WatchCreateRequest.newBuilder()
                    .setKey(toProto(watch.range().key()))
                    .setRangeEnd(toProto(watch.range().end()))
                    .setStartRevision(watch.startRevision())
                    .setPrevKv(watch.previous());
            if (watch.types().size() == 1) {
                request.addFilters(watch.types().contains(Event.Type.PUT) ? FilterType.NODELETE : FilterType.NOPUT);
            }
            log = new WatchLog(request.build());
            log.add(new Delivery.Created(1)); // a watch without a start revision is created before the first write
        }

        synchronized void request(long count) {
            demand = Math.min(Integer.MAX_VALUE, demand + Math.min(Integer.MAX_VALUE, count));
            subscription.join().request(count);
        }

        /**
         * Requests all batches. The future completes when {@code revision} is reached or a compaction cancels the
         * watch.
         */
        synchronized CompletableFuture<Void> drainTo(long revision) {
            target = revision;
            request(Long.MAX_VALUE);
            return done;
        }

        @Override
        public void onSubscribe(Flow.Subscription newSubscription) {
            subscription.complete(newSubscription);
        }

        @Override
        public synchronized void onNext(WatchBatch batch) {
            if (--demand < 0) {
                done.completeExceptionally(new AssertionError("received a batch without demand"));
            }
            log.add(
                    batch.events().isEmpty()
                            ? new Delivery.Progress(batch.revision())
                            : new Delivery.Events(
                                    batch.revision(),
                                    batch.events().stream()
                                            .map(Observer::toProto)
                                            .toList()));
            if (batch.revision() >= target) {
                subscription.join().cancel();
                done.complete(null);
            }
        }

        @Override
        public synchronized void onError(Throwable error) {
            if (error instanceof CompactedException compacted) {
                log.add(new Delivery.Canceled(compacted.compactRevision()));
                done.complete(null);
            } else {
                done.completeExceptionally(error);
            }
        }

        @Override
        public void onComplete() {
            done.completeExceptionally(new AssertionError("the watch completed unexpectedly"));
        }

        private static dev.nightjar.proto.mvccpb.Event toProto(Event event) {
            var message = dev.nightjar.proto.mvccpb.Event.newBuilder()
                    .setType(event.type() == Event.Type.PUT ? EventType.PUT : EventType.DELETE)
                    .setKv(toProto(event.entry()));
            event.previous().ifPresent(previous -> message.setPrevKv(toProto(previous)));
            return message.build();
        }

        private static dev.nightjar.proto.mvccpb.KeyValue toProto(KeyValue entry) {
            return dev.nightjar.proto.mvccpb.KeyValue.newBuilder()
                    .setKey(toProto(entry.key()))
                    .setValue(toProto(entry.value()))
                    .setCreateRevision(entry.createRevision())
                    .setModRevision(entry.modRevision())
                    .setVersion(entry.version())
                    .setLease(entry.leaseId())
                    .build();
        }

        private static ByteString toProto(Bytes bytes) {
            return ByteString.copyFrom(bytes.asByteBuffer());
        }
    }
}
