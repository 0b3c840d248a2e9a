/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A minimal in-memory record store. It keeps its content after {@link #close}, so it can be reopened. */
public final class MemoryRecordStore implements RecordStore {

    private static final long FIRST_ADDRESS = 1L << Integer.SIZE;

    private final Frame frame = new Frame();
    /** Encoded frames by address. */
    private final TreeMap<Long, byte[]> frames = new TreeMap<>();

    private FrameInfo last = FrameInfo.INITIAL;
    private long droppedBytes;
    private long end = FIRST_ADDRESS;

    @Override
    public Snapshot snapshot() {
        return new Snapshot() {
            @Override
            public void retain() {}

            @Override
            public long deletedBytes() {
                return 0;
            }

            @Override
            public void close() {}

            @Override
            public StoredRecord read(long address) {
                return MemoryRecordStore.this.read(address);
            }

            @Override
            public long scan(long from, long to, Predicate<StoredRecord> visitor) {
                return MemoryRecordStore.this.scan(from, to, visitor);
            }

            @Override
            public Cursor cursor(long from, long to) {
                List<StoredRecord> found = new ArrayList<>();
                long reached = MemoryRecordStore.this.scan(from, to, found::add);
                assertThat(reached).isEqualTo(to + 1);
                Iterator<StoredRecord> each = found.iterator();
                return () -> each.hasNext() ? each.next() : null;
            }
        };
    }

    @Override
    public long bytesBetween(long fromRevision, long toRevision) {
        return 0;
    }

    @Override
    public long deletedBytes() {
        return 0;
    }

    @Override
    public void discard() {}

    @Override
    public void drop(long address) {
        droppedBytes += read(address).totalBytes();
    }

    @Override
    public boolean releaseStep(long endRevision, LongConsumer onReleased) {
        onReleased.accept(droppedBytes);
        droppedBytes = 0;
        return false;
    }

    @Override
    public CompletableFuture<CorruptStoreException> corruption() {
        return new CompletableFuture<>();
    }

    @Override
    public void unloadIdleFiles() {}

    @Override
    public int scrubStep() {
        return 0;
    }

    @Override
    public boolean mergeStep(MergeIndex index) {
        return false;
    }

    private synchronized StoredRecord read(long address) {
        var entry = frames.floorEntry(address);
        if (entry == null || address >= entry.getKey() + entry.getValue().length) {
            throw new IllegalStateException("no record at " + address);
        }
        return new StoredRecord(MemorySegment.ofArray(entry.getValue()), address - entry.getKey());
    }

    @Override
    public synchronized FrameInfo last() {
        return last;
    }

    private synchronized long scan(long from, long to, Predicate<StoredRecord> visitor) {
        long[] stopped = {to + 1};
        boolean[] stop = {false};
        replay((address, record) -> {
            if (!stop[0] && record.type().isChange() && record.revision() >= from && record.revision() <= to) {
                if (!visitor.test(record)) {
                    stop[0] = true;
                    stopped[0] = record.revision();
                }
            }
        });
        return stopped[0];
    }

    @Override
    public Backlog backlog() {
        throw new UnsupportedOperationException();
    }

    @Override
    public synchronized long sizeBytes() {
        return end - FIRST_ADDRESS;
    }

    @Override
    public synchronized long sync() {
        return last.appliedIndex();
    }

    @Override
    public synchronized void replay(ReplayVisitor visitor) {
        frames.forEach((address, bytes) -> {
            int pos = FrameFormat.HEADER_BYTES;
            while (pos < bytes.length) {
                StoredRecord record = new StoredRecord(MemorySegment.ofArray(bytes), pos);
                visitor.record(address + pos, record);
                pos += record.totalBytes();
            }
        });
    }

    @Override
    public Frame begin() {
        frame.reset(end);
        return frame;
    }

    @Override
    public synchronized void append(Frame written, FrameInfo info) {
        ByteBuffer bytes = written.seal(info, 0, 0);
        byte[] copy = new byte[bytes.remaining()];
        bytes.get(copy);
        frames.put(end, copy);
        end += copy.length;
        last = info;
    }

    @Override
    public long changeBytesInUse() {
        long[] bytes = {0};
        replay((address, record) -> bytes[0] += record.type().isChange() ? record.totalBytes() : 0);
        return bytes[0];
    }

    @Override
    public void rollSegment() {}

    @Override
    public PendingCheckpoint beginCheckpoint(Path directory) {
        throw new UnsupportedOperationException("there are no files");
    }

    @Override
    public RecordStore openReplacement(Path checkpoint) {
        throw new UnsupportedOperationException("there are no files");
    }

    @Override
    public void replaceWith(RecordStore replacement) {
        throw new UnsupportedOperationException("there are no files");
    }

    @Override
    public boolean isIndexSnapshotDue() {
        return false;
    }

    @Override
    public long bytesSinceIndexSnapshot() {
        return 0;
    }

    @Override
    public boolean isMerging() {
        return false;
    }

    @Override
    public void finishOrAbortMerge(MergeIndex index) {}

    @Override
    public IndexSnapshotWriter beginIndexSnapshot(long indexCompactedRevision) {
        throw new UnsupportedOperationException("there are no files");
    }

    @Override
    public @Nullable IndexSnapshotReader indexSnapshot() {
        return null;
    }

    @Override
    public void rejectIndexSnapshot(CorruptStoreException cause) {
        throw new IllegalStateException("there is no index snapshot");
    }

    @Override
    public void close() {}

    @Override
    public @Nullable MemorySegment allocateFileBacked(Arena arena, long bytes) {
        return null;
    }

    @Override
    public long releaseQueueBytes() {
        return 0;
    }

    @Override
    public boolean isReleaseQueueFull() {
        return false;
    }
}
