/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import dev.nightjar.mvcc.hash.KvHash;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Lets queued hash requests share one scan of the store. A request only takes the result of a scan that began after
 * it arrived, so that it sees all earlier writes and any earlier damage. Thread-safe.
 */
final class HashCoalescer {
    private record Scan(long number, long requestedRevision, KvHash hash) {}

    private final BiFunction<Long, BooleanSupplier, KvHash> hasher;
    private final AtomicLong startedScans = new AtomicLong();
    private volatile @Nullable Scan last;

    HashCoalescer(BiFunction<Long, BooleanSupplier, KvHash> hasher) {
        this.hasher = hasher;
    }

    /** Call when a request arrives. The returned function may scan the store, until its argument cancels that. */
    Function<BooleanSupplier, KvHash> request(long revision) {
        long earlierScans = startedScans.get();
        return canceled -> {
            Scan scan = last;
            if (scan == null || scan.number <= earlierScans || scan.requestedRevision != revision) {
                scan = new Scan(startedScans.incrementAndGet(), revision, hasher.apply(revision, canceled));
                last = scan;
            }
            return scan.hash;
        };
    }
}
