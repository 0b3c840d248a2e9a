/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import java.util.Comparator;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds out which keys a log has deleted, in bounded memory. It keeps as many of the next keys as fit, and reads the log
 * again when a question goes beyond them. Not thread-safe.
 */
final class DeletedKeys {
    static final int MAX_BYTES = 32 << 20;

    private static final int KEY_OVERHEAD_BYTES = 96;
    private static final Comparator<ByteString> ORDER = ByteString.unsignedLexicographicalComparator();

    private final Consumer<Consumer<ByteString>> log;
    private final int maxBytes;
    private final TreeSet<ByteString> keys = new TreeSet<>(ORDER);
    private long bytes;

    /** The first key that {@link #keys} does not cover, or null if there is none. */
    private @Nullable ByteString end = ByteString.EMPTY;

    /** @param log passes on the key of each deletion, in any order */
    DeletedKeys(Consumer<Consumer<ByteString>> log, int maxBytes) {
        this.log = log;
        this.maxBytes = maxBytes;
    }

    /** Call this in key order. */
    boolean contains(ByteString key) {
        if (!covers(key)) {
            keys.clear();
            bytes = 0;
            end = null;
            log.accept(deleted -> {
                if (ORDER.compare(deleted, key) >= 0 && covers(deleted)) {
                    add(deleted);
                }
            });
        }
        return keys.contains(key);
    }

    private boolean covers(ByteString key) {
        return end == null || ORDER.compare(key, end) < 0;
    }

    private void add(ByteString key) {
        if (keys.add(key)) {
            bytes += key.size() + KEY_OVERHEAD_BYTES;
        }
        while (bytes > maxBytes && keys.size() > 1) {
            end = keys.removeLast();
            bytes -= end.size() + KEY_OVERHEAD_BYTES;
        }
    }
}
