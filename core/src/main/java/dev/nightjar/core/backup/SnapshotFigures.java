/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.bbolt.Database;
import dev.nightjar.core.mvcc.EtcdRecord.RevisionKey;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * What etcd's tools tell of a snapshot.
 *
 * @param hash CRC-32C over the names, keys and values of all buckets, unsigned
 * @param revision of the newest change
 * @param keys that exist there
 * @param sizeBytes of the database
 * @param version of the form, empty before etcd 3.6
 */
public record SnapshotFigures(long hash, long revision, long keys, long sizeBytes, String version) {

    private static final int PIECE_BYTES = 1 << 20;

    /** Reads a database to its end and checks all its pages. */
    public static SnapshotFigures read(Database database) throws IOException {
        CRC32C crc = new CRC32C();
        KeySet keys = new KeySet();
        long[] revision = {0};
        String[] version = {""};
        for (String bucket : database.buckets()) {
            crc.update(BucketNames.bytes(bucket));
            database.read(bucket, (key, value) -> {
                crc.update(key);
                add(crc, value);
                if (bucket.equals(BucketNames.KEY)) {
                    revision[0] = change(keys, key, value);
                } else if (bucket.equals(BucketNames.META)
                        && BucketNames.STORAGE_VERSION.equals(new String(key, UTF_8))) {
                    version[0] = new String(BucketNames.copyValue(bucket, value), UTF_8);
                }
            });
        }
        database.checkPages();
        return new SnapshotFigures(crc.getValue(), revision[0], keys.size(), database.sizeBytes(), version[0]);
    }

    private static void add(CRC32C crc, MemorySegment value) {
        for (long at = 0; at < value.byteSize(); at += PIECE_BYTES) {
            crc.update(value.asSlice(at, Math.min(PIECE_BYTES, value.byteSize() - at))
                    .asByteBuffer());
        }
    }

    /** Notes a change and returns its revision. */
    private static long change(KeySet keys, byte[] key, MemorySegment value) throws IOException {
        RevisionKey change = RevisionKey.parse(key);
        byte[] changed = ProtoParser.parse(KeyValue.parser(), value.asByteBuffer())
                .getKey()
                .toByteArray();
        if (change.tombstone()) {
            keys.remove(changed);
        } else {
            keys.add(changed);
        }
        return change.revision();
    }

    /**
     * Counts different keys in little memory: 16 to 32 bytes for each, whatever its length, as only hashes are kept.
     * That two keys have the same one of 62 bits does not happen by chance. One thread.
     *
     * <p>The last bit of a slot tells whether the key is in the set; one that was removed keeps its slot.
     */
    private static final class KeySet {

        private static final int FIRST_SLOTS = 1024;

        private long[] slots = new long[FIRST_SLOTS];
        private int used;
        private int size;

        int size() {
            return size;
        }

        void add(byte[] key) {
            int slot = slot(key);
            if ((slots[slot] & 1) == 0) {
                slots[slot] |= 1;
                size++;
            }
        }

        void remove(byte[] key) {
            int slot = slot(key);
            if ((slots[slot] & 1) != 0) {
                slots[slot] &= ~1L;
                size--;
            }
        }

        private int slot(byte[] key) {
            long hash = hash(key);
            int slot = find(slots, hash);
            if (slots[slot] == 0) {
                if (2 * ++used > slots.length) {
                    grow();
                    slot = find(slots, hash);
                }
                slots[slot] = hash;
            }
            return slot;
        }

        private static int find(long[] slots, long hash) {
            int slot = (int) (hash >>> 8) & (slots.length - 1);
            while (slots[slot] != 0 && (slots[slot] & ~1L) != hash) {
                slot = (slot + 1) & (slots.length - 1);
            }
            return slot;
        }

        private void grow() {
            long[] more = new long[Math.multiplyExact(2, slots.length)];
            Arrays.stream(slots).filter(slot -> slot != 0).forEach(slot -> more[find(more, slot & ~1L)] = slot);
            slots = more;
        }

        /** Never 0, and with a last bit of 0. */
        private static long hash(byte[] key) {
            long hash = key.length;
            for (byte next : key) {
                hash = (hash ^ (next & 0xff)) * 0x100000001b3L;
                hash ^= hash >>> 32;
            }
            hash *= 0x9e3779b97f4a7c15L;
            hash ^= hash >>> 29;
            return (hash & ~1L) | 2;
        }
    }
}
