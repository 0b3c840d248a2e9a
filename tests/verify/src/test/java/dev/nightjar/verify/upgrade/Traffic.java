/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.mvccpb.Event;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.WatchCall;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A writer of unique keys and a resuming watcher on each member, which keep running while members restart. */
final class Traffic implements AutoCloseable {
    private static final String PREFIX = "traffic/";
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final long PAUSE_MILLIS = 100;

    private final ScheduledExecutorService executor;
    private final List<Future<?>> writers = new ArrayList<>();
    private final List<MemberClient> clients = new ArrayList<>();
    private final AtomicLong nextKey = new AtomicLong();

    Traffic(Cluster cluster) {
        executor = Executors.newScheduledThreadPool(2 * cluster.size());
        for (int member = 0; member < cluster.size(); member++) {
            MemberClient client = new MemberClient(cluster.api(member));
            clients.add(client);
            writers.add(repeat(() -> client.write(PREFIX + nextKey.incrementAndGet())));
            var _ = repeat(client::watch); // a watcher that dies fails the next wait for its events
        }
    }

    private Future<?> repeat(Runnable task) {
        return executor.scheduleWithFixedDelay(task, 0, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Waits until each member has acknowledged further writes and delivered their events. */
    void awaitProgress() {
        for (MemberClient client : clients) {
            int target = client.acknowledged.size() + 5;
            Await.until("acknowledged writes", TIMEOUT, () -> client.acknowledged.size() >= target);
            client.awaitEvent(client.acknowledged.getLast().getModRevision());
        }
    }

    /** Stops writing. Asserts that each member has every acknowledged write, and has delivered each key once, in order. */
    void assertNothingLost() {
        writers.forEach(writer -> writer.cancel(false));
        List<KeyValue> acknowledged =
                clients.stream().flatMap(client -> client.acknowledged.stream()).toList();
        ByteString prefix = ByteString.copyFromUtf8(PREFIX);
        RangeRequest request = RangeRequest.newBuilder()
                .setKey(prefix)
                .setRangeEnd(ApiClient.prefixEnd(prefix))
                .setSortTarget(RangeRequest.SortTarget.MOD)
                .setSortOrder(RangeRequest.SortOrder.ASCEND)
                .build();
        for (MemberClient client : clients) {
            List<KeyValue> stored = new ArrayList<>();
            Await.untilSuccess(
                    "a range",
                    TIMEOUT,
                    () -> stored.addAll(client.api.kv().range(request).getKvsList()));
            Set<KeyValue> present = Set.copyOf(stored);
            assertThat(acknowledged).isNotEmpty().allMatch(present::contains, "stored");
            client.awaitEvent(stored.getLast().getModRevision());
            assertThat(client.watched.stream().limit(stored.size()).toList()).isEqualTo(stored);
        }
    }

    @Override
    public void close() {
        executor.shutdownNow();
        executor.close();
    }

    private static final class MemberClient {
        final ApiClient api;
        final List<KeyValue> acknowledged = new CopyOnWriteArrayList<>();
        final List<KeyValue> watched = new CopyOnWriteArrayList<>();

        MemberClient(ApiClient api) {
            this.api = api;
        }

        void write(String text) {
            ByteString key = ByteString.copyFromUtf8(text);
            long revision;
            try {
                revision = api.put(key, key);
            } catch (StatusRuntimeException e) {
                return; // the member or its leader is restarting; the key may or may not exist
            }
            acknowledged.add(KeyValue.newBuilder()
                    .setKey(key)
                    .setValue(key)
                    .setCreateRevision(revision)
                    .setModRevision(revision)
                    .setVersion(1)
                    .build());
        }

        /** Watches from the last event until the call ends. */
        void watch() {
            try (WatchCall call = WatchCall.open(api)) {
                call.create(WatchCall.prefix(PREFIX).setStartRevision(watchedRevision() + 1));
                while (!call.hasEnded()) {
                    call.poll(TIMEOUT)
                            .ifPresent(response -> watched.addAll(response.getEventsList().stream()
                                    .map(Event::getKv)
                                    .toList()));
                }
            }
        }

        long watchedRevision() {
            return watched.isEmpty() ? 0 : watched.getLast().getModRevision();
        }

        void awaitEvent(long revision) {
            Await.until("the event of revision " + revision, TIMEOUT, () -> watchedRevision() >= revision);
        }
    }
}
