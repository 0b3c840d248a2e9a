/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.scan;

import dev.nightjar.mvcc.ChangeScan;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Measures the space that each key with a prefix takes, including deleted keys that still have history. Not
 * thread-safe.
 *
 * <p>It is a {@link ChangeScan}, because it runs when the store is full and must not delay the compaction that frees it.
 * It reports each key once, but not all at the same revision.
 *
 * <p>Sizes come from the index, and therefore omit stamps. Only a put that is too large for its {@link ChangeWord} needs
 * a read, of its header.
 */
public final class UsageScan {
    private final ChangeScan scan;

    /** The key that was visited last, which may have further changes. */
    private @Nullable KeySize current;

    public UsageScan(StoreReader store, byte[] prefix) {
        scan = new ChangeScan(store, prefix, KeyRange.prefix(prefix).upperBound());
    }

    /** Passes the next keys to the consumer, in order and without holding a lock. Returns whether more remain. */
    public boolean step(Consumer<KeySize> consumer) {
        boolean more = scan.step(0, Long.MAX_VALUE, (change, records) -> {
            if (current != null && !Arrays.equals(current.key, change.key())) {
                flush(consumer);
            }
            if (current == null) {
                current = new KeySize(change.key());
            }
            current.add(bodyLength(change, records), change.newest() && !ChangeWord.isTombstone(change.word()));
        });
        if (current != null && !scan.resumesAt(current.key)) {
            flush(consumer);
        }
        return more;
    }

    private void flush(Consumer<KeySize> consumer) {
        if (current != null) {
            consumer.accept(current);
            current = null;
        }
    }

    private static int bodyLength(ChangeScan.Found change, RecordStore.RecordReader records) {
        if (ChangeWord.isTombstone(change.word())) {
            return Frame.tombstoneLength(change.key(), change.revision());
        }
        int length = ChangeWord.length(change.word());
        return length > 0 ? length : change.read(records).bodyLength();
    }

    /** The stored records of one key. It no longer changes once the consumer has it. */
    public static final class KeySize {
        private final byte[] key;
        private long liveBytes;
        private long historyBytes;
        private long revisions;

        private KeySize(byte[] key) {
            this.key = key;
        }

        /** Returns the key, which must not be modified. */
        public byte[] key() {
            return key;
        }

        /** Returns the size of the current version, or 0 if the key is deleted. */
        public long liveBytes() {
            return liveBytes;
        }

        /** Returns the size of the older versions and of the tombstones. */
        public long historyBytes() {
            return historyBytes;
        }

        /** Returns the number of puts and tombstones. */
        public long revisions() {
            return revisions;
        }

        private void add(int bodyLength, boolean live) {
            revisions++;
            if (live) {
                liveBytes += StoredRecord.HEADER_BYTES + bodyLength;
            } else {
                historyBytes += StoredRecord.HEADER_BYTES + bodyLength;
            }
        }
    }
}
