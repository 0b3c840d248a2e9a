/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** One connection to one member of any store. Callbacks run on its threads and must not block. Thread-safe. */
interface Connection extends Closeable {
    /** @param revision the position of the write among all writes: a revision, a stream sequence or a zxid */
    record Entry(long revision, ByteString value) {
        /** The clients of NATS and ZooKeeper return null for an empty value. */
        static Entry of(long revision, byte @Nullable [] value) {
            return new Entry(revision, value == null ? ByteString.EMPTY : UnsafeByteOperations.unsafeWrap(value));
        }
    }

    /** Receives the events of one watch, one at a time. */
    interface Watcher {
        void onEvent(Entry entry);

        void onError(Throwable error);
    }

    /** A watcher of the keys that match a pattern, which has one asterisk as a whole segment. */
    record Match(ByteString pattern, Watcher watcher) {}

    /** Returns what separates the segments of a key. */
    default String separator() {
        return "/";
    }

    /** Creates a watch of the later writes for each pattern, and waits for that. */
    default void match(List<Match> matches) throws IOException, InterruptedException {
        throw new UnsupportedOperationException("this store has no watches that deliver values");
    }

    /** Writes a new key, and returns the revision. */
    default CompletableFuture<Long> create(ByteString key, ByteString value) {
        return put(key, value);
    }

    /** Overwrites a key, and returns the revision. */
    CompletableFuture<Long> put(ByteString key, ByteString value);

    /** Reads an existing key with the strongest consistency that the store offers. */
    CompletableFuture<Entry> get(ByteString key);

    /**
     * Creates a watch of the key's later writes for each watcher, and waits for that.
     *
     * @return false if the store has no watches that deliver values
     */
    boolean watch(ByteString key, List<Watcher> watchers) throws IOException, InterruptedException;
}
