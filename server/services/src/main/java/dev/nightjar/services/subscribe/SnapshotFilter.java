/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.read.KvView;
import org.jspecify.annotations.Nullable;

/**
 * Applies patterns to the key index for one chunk of a snapshot. Most keys may match no pattern, so a chunk is bounded
 * by the work of matching as well as by its size. Work is counted in bytes of keys times wildcards. Not thread-safe.
 */
final class SnapshotFilter implements IndexScan.KeyFilter {
    /** At most some tens of microseconds. */
    private static final long INLINE_WORK = 16 << 10;

    /** At most a few milliseconds. */
    private static final long READER_WORK = 1 << 20;

    /** What it costs to find a key, in the same unit. */
    private static final int KEY_WORK = 16;

    private final KeySelector keys;
    private final long wildcards;
    private long remainingWork;

    /** Whether the next key is examined whatever it costs, so that each chunk on a reader thread makes progress. */
    private boolean mustAdvance;

    /** Whether a key was accepted without being matched. It is the only one of its chunk. */
    private boolean deferred;

    private byte @Nullable [] stopKey;

    SnapshotFilter(KeySelector keys, boolean inline) {
        this.keys = keys;
        wildcards = keys.patterns().stream()
                .mapToLong(pattern -> Math.max(1, pattern.wildcardCount()))
                .sum();
        remainingWork = inline ? INLINE_WORK : READER_WORK;
        mustAdvance = !inline;
    }

    @Override
    public byte @Nullable [] seek(byte[] key) {
        long work = workOf(key);
        if (work > remainingWork && !mustAdvance) {
            stopKey = key;
            return null;
        }
        remainingWork -= work;
        mustAdvance = false;
        deferred = remainingWork < 0;
        return deferred ? key : keys.seek(key);
    }

    /** Matches a key that was too long to be matched under the lock of the index, where it would have delayed writes. */
    boolean rejects(KvView kv) {
        return deferred && !keys.contains(kv.key());
    }

    /** Returns the key at which the work has run out, or null. */
    byte @Nullable [] stopKey() {
        return stopKey;
    }

    private long workOf(byte[] key) {
        return KEY_WORK + key.length * wildcards;
    }
}
