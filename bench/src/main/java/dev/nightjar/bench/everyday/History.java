/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.everyday;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Checks reads and events against the puts to a filled data set. A put changes only the first eight bytes of a value,
 * to its stamp: the time at which it was due. Nothing else writes, so every revision is one put. Thread-safe.
 */
final class History {
    private final Dataset data;
    private final List<ByteString> initialValues;
    private final long initialRevision;
    private final long[] acknowledged;

    /** The stamp of each revision, from its acknowledgement or its first event. One entry for each put of a round. */
    private final Map<Long, Long> stamps = new HashMap<>();

    private long lastAcknowledged;

    History(Dataset data, int keys, long initialRevision) {
        this.data = data;
        this.initialRevision = initialRevision;
        initialValues = IntStream.range(0, keys).mapToObj(data::value).toList();
        acknowledged = new long[keys];
        lastAcknowledged = initialRevision;
    }

    static long stamp(ByteString value) {
        Check.atLeast("size of a value", Long.BYTES, value.size());
        return value.asReadOnlyByteBuffer().getLong();
    }

    ByteString value(int key, long stamp) {
        byte[] value = initialValues.get(key).toByteArray();
        ByteBuffer.wrap(value).putLong(stamp);
        return UnsafeByteOperations.unsafeWrap(value);
    }

    synchronized void acknowledged(int key, long stamp, long revision) {
        checkStamp(revision, stamp);
        acknowledged[key] = Math.max(acknowledged[key], revision);
        lastAcknowledged = Math.max(lastAcknowledged, revision);
    }

    synchronized long lastAcknowledged() {
        return lastAcknowledged;
    }

    /** Returns the lowest revisions that a linearizable read of consecutive keys may return if it starts now. */
    synchronized long[] minRevisions(int first, int count) {
        return Arrays.copyOfRange(acknowledged, first, first + count);
    }

    void checkRead(int first, long[] minRevisions, RangeResponse response) {
        Check.equal("number of keys in a range", minRevisions.length, response.getKvsCount());
        for (int i = 0; i < minRevisions.length; i++) {
            check(first + i, response.getKvs(i));
            Check.atLeast(
                    "revision of a key that was read",
                    minRevisions[i],
                    response.getKvs(i).getModRevision());
        }
    }

    private void check(int key, KeyValue kv) {
        Check.equal("key", data.key(key), kv.getKey());
        long stamp = stamp(kv.getValue());
        Check.that(
                kv.getValue()
                        .substring(Long.BYTES)
                        .equals(initialValues.get(key).substring(Long.BYTES)),
                "a value must be the one that was written");
        if (kv.getModRevision() > initialRevision) {
            checkStamp(kv.getModRevision(), stamp);
        }
    }

    private synchronized void checkStamp(long revision, long stamp) {
        Check.equal("stamp of a revision", stamps.computeIfAbsent(revision, _ -> stamp), stamp);
    }

    /** The position of one watcher of the whole data set. Events must come from one thread at a time. */
    final class Cursor {
        private final long[] lastStamps =
                initialValues.stream().mapToLong(History::stamp).toArray();
        private volatile long revision = initialRevision;

        long revision() {
            return revision;
        }

        /** Fails if an event was lost, duplicated or reordered, or has the wrong value or previous value. */
        void advance(Event event) {
            KeyValue kv = event.getKv();
            Check.equal("revision of the next event", revision + 1, kv.getModRevision());
            int key =
                    Integer.parseInt(kv.getKey().substring(data.prefix().size()).toStringUtf8());
            check(key, kv);
            check(key, event.getPrevKv());
            Check.equal(
                    "stamp of the previous value",
                    lastStamps[key],
                    stamp(event.getPrevKv().getValue()));
            lastStamps[key] = stamp(kv.getValue());
            revision = kv.getModRevision();
        }
    }
}
