/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.clientcore.export.ExportReader.Entry;
import dev.nightjar.ctl.command.TemporaryFiles;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sorts the entries of a file by key in temporary files, and rejects duplicate keys with an {@link ExportFormatException}.
 * A failure of those files is an {@link UncheckedIOException}. Not thread-safe.
 *
 * <p>This is an external merge sort. Each chunk of entries is sorted in memory, and extends the newest run if it can, so
 * sorted input is written only once. Runs are merged in pairs, so that each is less than half as long as the one before.
 * That bounds the number of open files, and a merge needs only a few entries in memory, however large the values are.
 */
final class SortedEntries implements Closeable {
    /** Small beside the heap of ctl, and large enough for a file that was written by hand. */
    static final int CHUNK_BYTES = 2 << 20;

    private static final int ENTRY_OVERHEAD_BYTES = 128;

    private static final Comparator<Entry> BY_KEY =
            Comparator.comparing(Entry::key, ByteString.unsignedLexicographicalComparator());

    private final int maxChunkBytes;
    private final String unit;
    private final List<Entry> chunk = new ArrayList<>();
    private final List<Run> runs = new ArrayList<>();
    private long chunkBytes;

    /** @param unit what the position of an entry counts, for the error about a duplicate */
    SortedEntries(int maxChunkBytes, String unit) {
        this.unit = unit;
        this.maxChunkBytes = maxChunkBytes;
    }

    void add(Entry entry) {
        chunk.add(entry);
        chunkBytes += entry.key().size() + entry.value().size() + ENTRY_OVERHEAD_BYTES;
        if (chunkBytes >= maxChunkBytes) {
            spill(false);
        }
    }

    /** Completes the sort. Call this once, after the last {@link #add} and before the first {@link #next}. */
    void finish() {
        spill(true);
    }

    boolean isEmpty() {
        return chunk.isEmpty() && runs.isEmpty();
    }

    /** Returns the next entry in key order, or null at the end. */
    @Nullable
    Entry next() {
        try {
            return runs.isEmpty() ? null : runs.getFirst().read();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void spill(boolean mergeAll) {
        try {
            chunk.sort(BY_KEY);
            for (Entry entry : chunk) {
                if (runs.isEmpty() || !runs.getLast().accepts(entry)) {
                    runs.add(new Run());
                }
                runs.getLast().append(entry);
            }
            chunk.clear();
            chunkBytes = 0;
            while (runs.size() > 1 && (mergeAll || runs.get(runs.size() - 2).count <= 2 * runs.getLast().count)) {
                mergeNewestRuns();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void mergeNewestRuns() throws IOException {
        try (Run left = runs.removeLast();
                Run right = runs.removeLast()) {
            Run merged = new Run();
            runs.add(merged);
            Entry fromLeft = left.read();
            Entry fromRight = right.read();
            while (fromLeft != null || fromRight != null) {
                if (fromLeft != null && (fromRight == null || BY_KEY.compare(fromLeft, fromRight) <= 0)) {
                    merged.append(fromLeft);
                    fromLeft = left.read();
                } else if (fromRight != null) {
                    merged.append(fromRight);
                    fromRight = right.read();
                }
            }
        }
    }

    @Override
    public void close() throws IOException {
        for (Run run : runs) {
            run.close();
        }
    }

    /** A file of entries in key order. It is first written, and then read once. */
    private final class Run implements Closeable {
        private final SeekableByteChannel file;
        private final DataOutputStream out;
        private @Nullable DataInputStream in;

        /** Without its value, which can be large. */
        private @Nullable Entry last;

        /** The entries that have been written and not yet read. */
        private long count;

        Run() throws IOException {
            file = TemporaryFiles.open();
            out = new DataOutputStream(new BufferedOutputStream(Channels.newOutputStream(file)));
        }

        boolean accepts(Entry entry) {
            return last == null || BY_KEY.compare(last, entry) <= 0;
        }

        void append(Entry entry) throws IOException {
            if (last != null && last.key().equals(entry.key())) {
                throw ExportFormatException.duplicateKey(unit, entry.line(), last.line());
            }
            for (ByteString bytes : List.of(entry.key(), entry.value())) {
                out.writeInt(bytes.size());
                bytes.writeTo(out);
            }
            out.writeLong(entry.line());
            last = new Entry(entry.key(), ByteString.EMPTY, entry.line());
            count++;
        }

        @Nullable
        Entry read() throws IOException {
            if (in == null) {
                out.flush();
                in = new DataInputStream(new BufferedInputStream(Channels.newInputStream(file.position(0))));
            }
            if (count == 0) {
                return null;
            }
            count--;
            return new Entry(readBytes(in), readBytes(in), in.readLong());
        }

        private static ByteString readBytes(DataInputStream in) throws IOException {
            byte[] bytes = new byte[in.readInt()];
            in.readFully(bytes);
            return ByteString.copyFrom(bytes);
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
