/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import java.util.function.BiConsumer;
import java.util.zip.CRC32C;

/**
 * The archive of a compacted store with one key that changes in every backup interval. The files are written as
 * {@code docs/internals/backup-format.md} describes them, because a server would take hours.
 */
final class GeneratedArchive {
    static final ByteString KEY = ByteString.copyFromUtf8("key");

    private static final long INTERVAL_MILLIS = 5_000;
    private static final int DELTAS_PER_BASE = 2_000;
    private static final long FIRST_REVISION = 2;
    private static final long EPOCH = 1;
    private static final byte FORMAT = 2;
    private static final byte PUT = 0;

    private GeneratedArchive() {}

    /** Writes an archive that ends now, and returns the last value. Revisions also serve as Raft indexes. */
    static ByteString write(int deltas, BiConsumer<String, byte[]> files) {
        long startMillis = System.currentTimeMillis() - deltas * INTERVAL_MILLIS;
        int digest = 1;
        for (int i = 0; i <= deltas; i++) {
            KeyValue change = change(i);
            long millis = startMillis + i * INTERVAL_MILLIS;
            int next = HistoryDigest.afterChange(digest, false, ByteBuffer.wrap(change.toByteArray()));
            if (i > 0) {
                String name = name(false, change.getModRevision(), millis);
                files.accept(name, encode(name, change, millis, digest, next));
            }
            if (i % DELTAS_PER_BASE == 0 && i < deltas) {
                String name = name(true, change.getModRevision(), millis);
                files.accept(name, encode(name, change, millis, next, next));
            }
            digest = next;
        }
        return change(deltas).getValue();
    }

    private static KeyValue change(int number) {
        return KeyValue.newBuilder()
                .setKey(KEY)
                .setValue(ByteString.copyFromUtf8("value " + number))
                .setCreateRevision(FIRST_REVISION)
                .setModRevision(FIRST_REVISION + number)
                .setVersion(1L + number)
                .build();
    }

    private static String name(boolean base, long revision, long millis) {
        return String.format(
                Locale.ROOT,
                "%016x/%016x/%015d-%d-%d-%d-00000000-00000000-000000.%s",
                EPOCH,
                EPOCH,
                revision,
                base ? revision : revision - 1,
                revision,
                millis,
                base ? "base" : "delta");
    }

    private static byte[] encode(String name, KeyValue change, long millis, int fromDigest, int toDigest) {
        byte[] stamp = new Stamp(millis, Author.UNKNOWN).encode();
        ByteBuffer file = ByteBuffer.allocate(512);
        file.put("NJBACKUP".getBytes(StandardCharsets.US_ASCII)).put(FORMAT);
        file.put((byte) name.length()).put(name.getBytes(StandardCharsets.US_ASCII));
        file.putLong(change.getModRevision()); // compacted
        file.putInt(1).putLong(EPOCH).putLong(1);
        file.putInt(fromDigest).putInt(toDigest);
        file.putLong(0).putLong(0).putInt(0); // no hash
        file.put(PUT).putLong(change.getModRevision()).putInt(0);
        file.put((byte) stamp.length).put(stamp);
        file.putInt(0).putInt(change.getSerializedSize()).put(change.toByteArray());
        CRC32C crc = new CRC32C();
        crc.update(file.array(), 0, file.position());
        file.putInt((int) crc.getValue());
        return Arrays.copyOf(file.array(), file.position());
    }
}
