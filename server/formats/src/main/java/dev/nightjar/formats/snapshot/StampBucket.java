/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import dev.nightjar.formats.bbolt.Bucket.Pair;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.bbolt.MalformedDatabaseException;
import dev.nightjar.mvcc.hash.EtcdRecord;
import dev.nightjar.mvcc.stamp.Stamp;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The stamps in a backup. They have a bucket of their own, because etcd hashes the values of its key bucket and returns
 * them to clients. Each pair is a chunk of consecutive revisions:
 *
 * <pre>
 *   key     first revision (8)
 *   value   { revision (8) | length (1) | {@link Stamp} }
 * </pre>
 *
 * <p>Numbers are big-endian. Revisions without a stamp are omitted.
 */
final class StampBucket {
    private static final int ENTRY_HEADER_BYTES = Long.BYTES + 1;

    private StampBucket() {}

    /** Encodes the stamps of changes, which it is given in order. Not thread-safe. */
    static final class Writer {
        private long lastRevision;

        /** Returns the chunk for the next changes, or null if they add no stamp. */
        @Nullable
        Pair chunk(List<EtcdRecord> changes, Function<EtcdRecord, Stamp> stamps) {
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            for (EtcdRecord change : changes) {
                byte[] stamp = (change.revision() > lastRevision ? stamps.apply(change) : Stamp.NONE).encode();
                lastRevision = change.revision();
                if (stamp.length > 0) {
                    out.writeBytes(ByteBuffer.allocate(ENTRY_HEADER_BYTES + stamp.length)
                            .putLong(lastRevision)
                            .put((byte) stamp.length)
                            .put(stamp)
                            .array());
                }
            }
            return out.size() == 0 ? null : new Chunk(out.toByteArray());
        }
    }

    private record Chunk(byte[] value) implements Pair {
        @Override
        public String bucket() {
            return Buckets.STAMPS;
        }

        @Override
        public byte[] key() {
            return Arrays.copyOf(value, Long.BYTES);
        }

        @Override
        public int valueLength() {
            return value.length;
        }

        @Override
        public void writeValue(byte[] target, int pos) {
            System.arraycopy(value, 0, target, pos, value.length);
        }
    }

    /** Looks up the stamps of ascending revisions. Keeps only views of the file. Not thread-safe. */
    static final class Reader {
        private final Queue<MemorySegment> chunks = new ArrayDeque<>();
        private ByteBuffer chunk = ByteBuffer.allocate(0);
        private long revision;
        private Stamp stamp = Stamp.NONE;

        Reader(Database source) throws IOException {
            source.read(Buckets.STAMPS, (_, value) -> chunks.add(value));
        }

        Stamp find(long wanted) throws MalformedDatabaseException {
            try {
                while (revision < wanted && (chunk.hasRemaining() || !chunks.isEmpty())) {
                    if (!chunk.hasRemaining()) {
                        chunk = ByteBuffer.wrap(Buckets.copyValue(Buckets.STAMPS, chunks.remove()));
                    }
                    revision = chunk.getLong();
                    byte[] encoded = new byte[Byte.toUnsignedInt(chunk.get())];
                    chunk.get(encoded);
                    stamp = Stamp.decode(encoded);
                }
            } catch (BufferUnderflowException | IllegalArgumentException e) {
                throw new MalformedDatabaseException(
                        "the file is damaged: the time and author of revision " + wanted + " cannot be read", e);
            }
            return revision == wanted ? stamp : Stamp.NONE;
        }
    }
}
