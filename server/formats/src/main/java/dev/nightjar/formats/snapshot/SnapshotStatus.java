/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.mvcc.hash.EtcdRecord.RevisionKey;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.ProtoParser;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * The result of {@code etcdutl snapshot status}.
 *
 * @param hash unsigned CRC32C of the names, keys and values of all buckets
 * @param revision revision of the newest change
 * @param keys number of live keys
 * @param sizeBytes size of the database
 * @param version etcd's storage version, empty before 3.6
 */
public record SnapshotStatus(long hash, long revision, long keys, long sizeBytes, String version) {

    private static final int CHUNK_BYTES = 1 << 20;

    /** Reads an entire database and verifies its pages. */
    public static SnapshotStatus read(Database database) throws IOException {
        CRC32C crc = new CRC32C();
        KeySet keys = new KeySet();
        long[] revision = {0};
        String[] version = {""};
        for (String bucket : database.buckets()) {
            crc.update(Buckets.bytes(bucket));
            database.read(bucket, (key, value) -> {
                crc.update(key);
                add(crc, value);
                if (bucket.equals(Buckets.KEY)) {
                    revision[0] = applyChange(keys, key, value);
                } else if (bucket.equals(Buckets.META) && Buckets.STORAGE_VERSION.equals(new String(key, UTF_8))) {
                    version[0] = new String(Buckets.copyValue(bucket, value), UTF_8);
                }
            });
        }
        database.checkPages();
        return new SnapshotStatus(crc.getValue(), revision[0], keys.size(), database.sizeBytes(), version[0]);
    }

    private static void add(CRC32C crc, MemorySegment value) {
        for (long pos = 0; pos < value.byteSize(); pos += CHUNK_BYTES) {
            crc.update(value.asSlice(pos, Math.min(CHUNK_BYTES, value.byteSize() - pos))
                    .asByteBuffer());
        }
    }

    /** Applies a change to the key set and returns its revision. */
    private static long applyChange(KeySet keys, byte[] key, MemorySegment value) throws IOException {
        RevisionKey change = RevisionKey.parse(key);
        byte[] changedKey = ProtoParser.parse(KeyValue.parser(), value.asByteBuffer())
                .getKey()
                .toByteArray();
        if (change.tombstone()) {
            keys.remove(changedKey);
        } else {
            keys.add(changedKey);
        }
        return change.revision();
    }

    /**
     * Counts distinct keys in 16 to 32 bytes each by storing only their 62-bit hashes; accidental collisions are
     * negligible.
     *
     * <p>The lowest bit of a slot is set if the key is present. A removed key keeps its slot.
     */
    private static final class KeySet {

        private static final int INITIAL_SLOTS = 1024;

        private long[] slots = new long[INITIAL_SLOTS];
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
            long[] larger = new long[Math.multiplyExact(2, slots.length)];
            Arrays.stream(slots).filter(slot -> slot != 0).forEach(slot -> larger[find(larger, slot & ~1L)] = slot);
            slots = larger;
        }

        /** Returns a non-zero hash whose lowest bit is 0. */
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
