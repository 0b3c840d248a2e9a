/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;

/**
 * Numbered keys that sort by number. The value of a key follows from its number, so any read can be checked.
 *
 * @param prefix the start of all keys
 */
public record Dataset(ByteString prefix, int valueBytes) {
    private static final int DEFAULT_VALUE_BYTES = 256;

    private static final int DIGITS = 8;

    /** The default of {@code --max-txn-ops}. */
    private static final int KEYS_PER_TXN = 128;

    private static final int FILL_CLIENTS = 8;

    public Dataset(ByteString prefix) {
        this(prefix, DEFAULT_VALUE_BYTES);
    }

    /** Returns a number below {@code bound}. Any {@code bound} consecutive sequence numbers yield each number once. */
    public static long scatter(long sequence, long bound) {
        return sequence % bound * 2_147_483_647L % bound; // a prime above any bound
    }

    public ByteString key(long number) {
        byte[] key = Arrays.copyOf(prefix.toByteArray(), prefix.size() + DIGITS);
        long rest = number;
        for (int i = key.length - 1; i >= prefix.size(); i--, rest /= 10) {
            key[i] = (byte) ('0' + rest % 10);
        }
        return UnsafeByteOperations.unsafeWrap(key);
    }

    /** Returns incompressible bytes that depend only on the number. */
    public ByteString value(long number) {
        byte[] value = new byte[valueBytes];
        new SplittableRandom(number).nextBytes(value);
        return UnsafeByteOperations.unsafeWrap(value);
    }

    /** Writes the keys from {@code from}, inclusive, to {@code to}, exclusive, in large transactions. */
    public void fill(Client client, long from, long to) throws InterruptedException {
        Load.closedLoop(FILL_CLIENTS, (_, batch) -> {
                    long first = from + batch * KEYS_PER_TXN;
                    List<KeyValue> writes = LongStream.range(first, Math.min(to, first + KEYS_PER_TXN))
                            .mapToObj(number -> KeyValue.newBuilder()
                                    .setKey(key(number))
                                    .setValue(value(number))
                                    .build())
                            .toList();
                    return client.putAll(writes)
                            .thenAccept(response -> Check.equal(
                                    "number of put responses", writes.size(), response.getResponsesCount()));
                })
                .run(Math.ceilDiv(to - from, KEYS_PER_TXN));
    }

    /** Checks that the server has exactly {@code expected} keys of this data set. */
    public void checkCount(Client client, long expected) throws InterruptedException {
        RangeRequest count = RangeRequest.newBuilder()
                .setKey(prefix)
                .setRangeEnd(Cluster.prefixEnd(prefix))
                .setCountOnly(true)
                .build();
        Check.equal(
                "number of keys", expected, Client.await(client.range(count)).getCount());
    }

    /** Reads {@code count} consecutive keys linearizably, and checks them. */
    public CompletableFuture<RangeResponse> read(Client client, long first, int count) {
        RangeRequest.Builder request = RangeRequest.newBuilder().setKey(key(first));
        if (count > 1) {
            request.setRangeEnd(key(first + count));
        }
        return client.range(request.build()).thenApply(response -> {
            Check.equal("count of a range", count, response.getCount());
            Check.equal("number of keys in a range", count, response.getKvsCount());
            for (int i = 0; i < count; i++) {
                Check.equal("key", key(first + i), response.getKvs(i).getKey());
                Check.equal("value", value(first + i), response.getKvs(i).getValue());
            }
            return response;
        });
    }
}
