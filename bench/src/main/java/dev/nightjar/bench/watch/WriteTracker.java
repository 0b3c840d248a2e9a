/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.zip.CRC32C;

/**
 * Writes to a data set and summarizes the acknowledged writes, so that events and stored keys can be checked without
 * keeping them. For each watched range, the summary is the number of writes and the sum of their checksums, which does
 * not depend on the order of the acknowledgements. Every value starts with the time at which it was sent. Thread-safe.
 */
public final class WriteTracker {
    private static final int PAGE_KEYS = 500;
    private static final int FILL_CLIENTS = 16;

    private final Dataset data;
    private final boolean watchedByPrefix;
    private final AtomicLongArray counts;
    private final AtomicLongArray checksums;

    private WriteTracker(Dataset data, boolean watchedByPrefix, int ranges) {
        this.data = data;
        this.watchedByPrefix = watchedByPrefix;
        counts = new AtomicLongArray(ranges);
        checksums = new AtomicLongArray(ranges);
    }

    /** Returns a tracker whose watchers all watch the whole data set. */
    public static WriteTracker byPrefix(Dataset data) {
        return new WriteTracker(data, true, 1);
    }

    /** Returns a tracker for the first {@code keys} keys, in which watcher {@code w} watches key {@code w % keys}. */
    public static WriteTracker byKey(Dataset data, int keys) {
        return new WriteTracker(data, false, keys);
    }

    /** Returns a key with a new value, which is to be sent at once. */
    public KeyValue newValue(long number) {
        return newValue(number, data.valueBytes());
    }

    KeyValue newValue(long number, int valueBytes) {
        byte[] value = new byte[valueBytes];
        ThreadLocalRandom.current().nextBytes(value);
        ByteBuffer.wrap(value).putLong(System.nanoTime());
        return KeyValue.newBuilder()
                .setKey(data.key(number))
                .setValue(UnsafeByteOperations.unsafeWrap(value))
                .build();
    }

    /** Returns the {@link System#nanoTime} at which a value was created. */
    static long sentNanos(KeyValue written) {
        Check.atLeast("size of a value", Long.BYTES, written.getValue().size());
        return written.getValue().asReadOnlyByteBuffer().getLong();
    }

    /** Puts a new value. The future completes when the acknowledgement is recorded. */
    public CompletableFuture<?> put(Client client, long number) {
        KeyValue write = newValue(number);
        return client.put(write.getKey(), write.getValue())
                .thenAccept(response ->
                        acknowledged(number, write, response.getHeader().getRevision()));
    }

    /** Writes the first {@code keys} keys, which must be a multiple of {@code keysPerTxn}. */
    public void fill(Client client, int keys, int keysPerTxn) throws InterruptedException {
        Load.closedLoop(FILL_CLIENTS, (_, batch) -> putAll(client, batch * keysPerTxn, keysPerTxn))
                .run(keys / keysPerTxn);
    }

    private CompletableFuture<?> putAll(Client client, long first, int count) {
        List<KeyValue> writes =
                LongStream.range(first, first + count).mapToObj(this::newValue).toList();
        return client.putAll(writes).thenAccept(response -> {
            for (int i = 0; i < count; i++) {
                acknowledged(first + i, writes.get(i), response.getHeader().getRevision());
            }
        });
    }

    /** Records a write that the caller has sent. */
    public void acknowledged(long number, KeyValue write, long revision) {
        acknowledged(
                number,
                Event.newBuilder()
                        .setKv(write.toBuilder().setModRevision(revision))
                        .build());
    }

    /** Records a write as the event that watchers must receive for it. */
    void acknowledged(long number, Event event) {
        counts.incrementAndGet(range(number));
        checksums.addAndGet(range(number), checksum(event));
    }

    /**
     * Checks that a member stores exactly the acknowledged writes. The tracker must be {@link #byPrefix}, no key may
     * have been written twice, and no write may be in flight.
     */
    public void checkStored(Client client) throws InterruptedException {
        LongSummaryStatistics stored = new LongSummaryStatistics();
        list(client, kv -> stored.accept(checksum(Event.newBuilder().setKv(kv).build())));
        Check.equal("number of stored keys", count(0), stored.getCount());
        Check.that(stored.getSum() == checksum(0), "stored keys, values and revisions must be the acknowledged ones");
    }

    /** Reads the data set in pages, all at the revision of the first. */
    void list(Client client, Consumer<KeyValue> consumer) throws InterruptedException {
        RangeRequest.Builder request = RangeRequest.newBuilder()
                .setKey(data.prefix())
                .setRangeEnd(Cluster.prefixEnd(data.prefix()))
                .setLimit(PAGE_KEYS);
        while (true) {
            RangeResponse page = Client.await(client.range(request.build()));
            page.getKvsList().forEach(consumer);
            if (!page.getMore()) {
                return;
            }
            if (request.getRevision() == 0) {
                request.setRevision(page.getHeader().getRevision());
            }
            request.setKey(page.getKvsList().getLast().getKey().concat(ByteString.copyFrom(new byte[1])));
        }
    }

    /** Returns a request for the range of a watcher. */
    WatchCreateRequest.Builder request(int watcher) {
        return watchedByPrefix
                ? WatchCreateRequest.newBuilder().setKey(data.prefix()).setRangeEnd(Cluster.prefixEnd(data.prefix()))
                : WatchCreateRequest.newBuilder().setKey(data.key(range(watcher)));
    }

    /** Returns the number of acknowledged writes in the range of a watcher. */
    long count(int watcher) {
        return counts.get(range(watcher));
    }

    /** Returns the sum of the checksums of the acknowledged writes in the range of a watcher. */
    long checksum(int watcher) {
        return checksums.get(range(watcher));
    }

    /** Covers type, key, value, lease and revision, also of the previous value if the event has one. */
    static long checksum(Event event) {
        long previous = event.hasPrevKv() ? checksum(event.getPrevKv()) : 0;
        // The generator mixes the bits. Without that, values that are swapped between revisions would keep their sum.
        return new SplittableRandom(checksum(event.getKv()) + 31 * previous + event.getTypeValue()).nextLong();
    }

    private static long checksum(KeyValue kv) {
        CRC32C crc = new CRC32C();
        crc.update(kv.getKey().toByteArray());
        crc.update(kv.getValue().toByteArray());
        return (kv.getModRevision() << Integer.SIZE | crc.getValue()) ^ kv.getLease();
    }

    private int range(long number) {
        return (int) (number % counts.length());
    }
}
