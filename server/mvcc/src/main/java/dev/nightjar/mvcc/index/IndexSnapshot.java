/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import dev.nightjar.mvcc.index.InnerNode.TreePath;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.IndexSnapshotWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Saves and loads the index and the rows, so that startup replays only the tail of the log.
 *
 * <p>A snapshot is fuzzy: it is written in small steps while writes continue, so its pages date from different points
 * in time. Startup replays the log from where the snapshot began, and replaying a change that a page already contains
 * has no effect. Compaction must be paused while a snapshot is written.
 *
 * <p>The storage layer frames and checksums the chunks, which are little-endian:
 *
 * <pre>
 *   PAGES     for each non-empty leaf in key order: lower bound, page, histories of one chunk, long keys
 *   HISTORY   pairs of a key and a run of chunks of its longer history; follows the PAGES that contain the key
 *   ROWS      for each row: type, id, body
 * </pre>
 */
public final class IndexSnapshot {

    // Chunk kinds.
    static final int ROWS = 3;
    static final int PAGES = 4;
    static final int HISTORY = 5;

    // Release 0.3.0 wrote these instead, with histories as pairs of word and address.
    private static final int OLD_PAGES = 1;
    private static final int OLD_HISTORY = 2;

    /** Chunks of a history copied per lock acquisition. */
    private static final int CHUNKS_PER_RUN = 64;

    /** Bytes written per step: about a millisecond of work. */
    static final int CHUNK_BYTES = 1 << 20;

    private IndexSnapshot() {}

    /**
     * Builds an index from a snapshot and adds the snapshot's rows to the empty {@code rows}.
     *
     * @throws CorruptStoreException if the snapshot is corrupt
     */
    public static KeyIndex load(IndexSnapshotReader snapshot, Rows rows) throws IOException {
        KeyIndex index = new KeyIndex();
        boolean loaded = false;
        try {
            new Loader(snapshot, index, rows).read();
            loaded = true;
            return index;
        } catch (RuntimeException e) {
            // The checksums match but the content is invalid. The caller falls back to replaying the log.
            throw snapshot.corrupt("invalid content: " + e);
        } finally {
            if (!loaded) {
                index.close();
            }
        }
    }

    /** Counts the log frames since startup. A frame is started before it affects the index or rows. Thread-safe. */
    public interface FrameCounter {
        long framesStarted();

        long framesWritten();
    }

    /** Writes one snapshot. Confined to the maintenance thread. */
    public static final class Writer {

        private enum State {
            PAGES,
            ROWS,
            /** The snapshot may contain uncommitted writes, and is valid only once their frame is in the log. */
            AWAITING_COMMIT,
            DONE
        }

        /**
         * A history that is written after its page. Only its last chunk can change meanwhile, so that chunk is copied
         * together with the page.
         */
        private record LongHistory(byte[] key, ByteBuffer lastChunk, long newestRevision) {}

        private final IndexSnapshotWriter writer;
        private final KeyIndex index;
        private final Rows rows;
        private final FrameCounter frames;
        private final TreePath path = new TreePath();
        private final Queue<LongHistory> longHistories = new ArrayDeque<>();
        private long longHistoryBytes;

        /** The revision at which copying of the first pending long history continues. */
        private long nextRevision;

        private ByteBuffer buffer = ByteBuffer.allocateDirect(2 * CHUNK_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        private State state = State.PAGES;
        private byte @Nullable [] next = {};
        private Iterator<Row> remainingRows = Collections.emptyIterator();
        private long requiredFrames;

        public Writer(IndexSnapshotWriter writer, KeyIndex index, Rows rows, FrameCounter frames) {
            this.writer = writer;
            this.index = index;
            this.rows = rows;
            this.frames = frames;
        }

        /** Writes the next chunk and returns whether there is more to do. */
        public boolean step() throws IOException {
            switch (state) {
                case PAGES -> writePages();
                case ROWS -> writeRows();
                case AWAITING_COMMIT -> {
                    if (frames.framesWritten() >= requiredFrames) {
                        writer.finish();
                        state = State.DONE;
                    }
                }
                case DONE -> throw new IllegalStateException("the snapshot is complete");
            }
            return state != State.DONE;
        }

        /** Deletes the incomplete snapshot. */
        public void abort() throws IOException {
            writer.abort();
        }

        private void writePages() throws IOException {
            if (longHistories.isEmpty()) {
                longHistoryBytes = 0;
                while (buffer.position() + longHistoryBytes < CHUNK_BYTES && next != null) {
                    copyPage(next);
                }
                flush(PAGES);
            }
            while (buffer.position() < CHUNK_BYTES && !longHistories.isEmpty()) {
                copyLongHistory(longHistories.element());
            }
            flush(HISTORY);
            if (next == null && longHistories.isEmpty()) {
                remainingRows = rows.all();
                state = State.ROWS;
            }
        }

        private void copyPage(byte[] from) {
            int start = buffer.position();
            ensureCapacity(CHUNK_BYTES / 2 + from.length); // enough for a page and a chunk of each history
            putBytes(from);
            int pageStart = buffer.position();
            List<byte[]> longKeys = new ArrayList<>();
            long stamp = index.lock().readLock();
            try {
                int page = path.descend(index.root(), from);
                next = path.upperBound();
                index.pages().copyTo(page, buffer);
                copyHistories(page);
                copyLongKeySlots(index.pages(), page, longKeys);
            } finally {
                index.lock().unlockRead(stamp);
            }
            if (LeafPages.isEmptyCopy(buffer, pageStart)) {
                buffer.position(start);
                return;
            }
            for (byte[] key : longKeys) {
                ensureCapacity(Integer.BYTES + key.length);
                putBytes(key);
            }
        }

        /** Writes the number of histories, and for each its slot and whether it is a single chunk, which then follows. */
        private void copyHistories(int page) {
            KeyHistory history = index.history();
            int countPosition = buffer.position();
            int count = 0;
            buffer.put((byte) 0); // a page has about 100 slots at most
            for (int slot = 0; slot < index.pages().count(page); slot++) {
                int list = index.pages().history(page, slot);
                if (list == 0) {
                    continue;
                }
                count++;
                buffer.put((byte) slot).put((byte) (history.isChunk(list) ? 1 : 0));
                if (history.isChunk(list)) {
                    history.writeChunk(list, buffer);
                } else {
                    int last = history.chunkFor(list, Long.MAX_VALUE);
                    ByteBuffer copy = ByteBuffer.allocate(history.size(last));
                    history.writeChunk(last, copy);
                    byte[] key = index.pages().key(page, slot);
                    longHistories.add(new LongHistory(key, copy.flip(), history.newestRevision(last)));
                    longHistoryBytes += key.length + copy.limit();
                }
            }
            buffer.put(countPosition, (byte) count);
        }

        /**
         * Writes the slots that have long keys, so that the reader need not inspect every slot.
         *
         * @param target receives the keys, which are written after the lock is released
         */
        private void copyLongKeySlots(LeafPages pages, int page, List<byte[]> target) {
            int countPosition = buffer.position();
            buffer.put((byte) 0);
            for (int slot = 0; slot < pages.count(page); slot++) {
                int number = pages.longKey(page, slot);
                if (number >= 0) {
                    buffer.put((byte) slot);
                    target.add(pages.longKeys().get(number));
                }
            }
            buffer.put(countPosition, (byte) target.size());
        }

        /** Writes the key, the number of chunks, and the next chunks of a long history. */
        private void copyLongHistory(LongHistory remainder) {
            KeyHistory history = index.history();
            ensureCapacity(CHUNK_BYTES / 2 + remainder.key.length);
            putBytes(remainder.key);
            int countPosition = buffer.position();
            int count = 0;
            buffer.put((byte) 0);
            long stamp = index.lock().readLock();
            try {
                int list = index.historyOf(remainder.key);
                while (count < CHUNKS_PER_RUN) {
                    count++;
                    int chunk = history.chunkFor(list, nextRevision);
                    nextRevision = history.newestRevision(chunk) + 1;
                    if (nextRevision > remainder.newestRevision) {
                        buffer.put(longHistories.remove().lastChunk);
                        nextRevision = 0;
                        break;
                    }
                    history.writeChunk(chunk, buffer);
                }
            } finally {
                index.lock().unlockRead(stamp);
            }
            buffer.put(countPosition, (byte) count);
        }

        private void writeRows() throws IOException {
            while (buffer.position() < CHUNK_BYTES && remainingRows.hasNext()) {
                Row row = remainingRows.next();
                ensureCapacity(3 * Integer.BYTES + row.id().length + row.body().length);
                buffer.putInt(row.type());
                putBytes(row.id());
                putBytes(row.body());
            }
            requiredFrames = frames.framesStarted();
            flush(ROWS);
            if (!remainingRows.hasNext()) {
                state = State.AWAITING_COMMIT;
            }
        }

        private void putBytes(byte[] bytes) {
            buffer.putInt(bytes.length).put(bytes);
        }

        private void ensureCapacity(int bytes) {
            if (buffer.remaining() < bytes) {
                int larger = Math.addExact(buffer.position(), Math.max(bytes, buffer.capacity()));
                buffer = ByteBuffer.allocateDirect(larger)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .put(buffer.flip());
            }
        }

        private void flush(int kind) throws IOException {
            if (buffer.position() > 0) {
                writer.write(kind, buffer.flip());
                buffer.clear();
            }
        }
    }

    /** Copies the pages of a snapshot into an empty index and builds the inner nodes bottom-up. */
    private static final class Loader {

        /** Leaves free space in each node so that the first inserts do not split all of them. */
        private static final int CHILDREN_PER_NODE = InnerNode.MAX_CHILDREN * 3 / 4;

        private final IndexSnapshotReader snapshot;
        private final KeyIndex index;
        private final LeafPages pages;
        private final Rows rows;

        /** The loaded pages in key order. */
        private final List<Integer> loaded = new ArrayList<>();

        /** The separator between each loaded page and the next. */
        private final List<byte[]> separators = new ArrayList<>();

        /** Live keys per loaded page, read while the page is still in the CPU cache. */
        private int[] liveCounts = new int[CHILDREN_PER_NODE];

        Loader(IndexSnapshotReader snapshot, KeyIndex index, Rows rows) {
            this.snapshot = snapshot;
            this.index = index;
            this.pages = index.pages();
            this.rows = rows;
        }

        void read() throws IOException {
            for (ByteBuffer chunk = snapshot.next(); chunk != null; chunk = snapshot.next()) {
                switch (snapshot.kind()) {
                    case PAGES, OLD_PAGES -> {
                        while (chunk.hasRemaining()) {
                            readPage(chunk);
                        }
                    }
                    case HISTORY, OLD_HISTORY -> {
                        while (chunk.hasRemaining()) {
                            readLongHistory(chunk);
                        }
                    }
                    case ROWS -> {
                        while (chunk.hasRemaining()) {
                            rows.put(chunk.getInt(), getBytes(chunk), getBytes(chunk));
                        }
                    }
                    default -> throw snapshot.corrupt("unknown chunk kind");
                }
            }
            if (!loaded.isEmpty()) {
                pages.free(index.root().pages[0]);
                index.setRoot(buildTree());
            }
        }

        private void readPage(ByteBuffer chunk) {
            byte[] lowerBound = getBytes(chunk);
            int page = pages.copyFrom(chunk);
            if (snapshot.kind() == OLD_PAGES) {
                readOldHistories(page, chunk);
            } else {
                readHistories(page, chunk);
            }
            readLongKeys(page, chunk);
            int position = loaded.size();
            if (position > 0) {
                separators.add(lowerBound);
            }
            if (position == liveCounts.length) {
                liveCounts = Arrays.copyOf(liveCounts, 2 * position);
            }
            liveCounts[position] = pages.live(page);
            loaded.add(page);
        }

        private void readHistories(int page, ByteBuffer chunk) {
            for (int i = chunk.get(); i > 0; i--) {
                int slot = chunk.get();
                pages.setHistory(page, slot, readHistoryChunks(0, chunk));
            }
        }

        private int readHistoryChunks(int list, ByteBuffer chunk) {
            int extended = list;
            for (int i = chunk.get(); i > 0; i--) {
                extended = index.history().readChunk(extended, chunk);
            }
            return extended;
        }

        /** Reads a count, that many pairs of slot and length, and then the lists, each padded to its capacity. */
        private void readOldHistories(int page, ByteBuffer chunk) {
            byte[] slots = new byte[2 * chunk.get()];
            chunk.get(slots);
            for (int i = 0; i < slots.length; i += 2) {
                int count = chunk.getInt();
                int capacity = chunk.getInt();
                pages.setHistory(page, slots[i], readOldPairs(0, count, chunk));
                chunk.position(chunk.position() + (capacity - count) * 2 * Long.BYTES);
            }
        }

        private int readOldPairs(int list, int count, ByteBuffer chunk) {
            int extended = list;
            for (int i = 0; i < count; i++) {
                extended = index.history().append(extended, chunk.getLong(), chunk.getLong());
            }
            return extended;
        }

        private void readLongKeys(int page, ByteBuffer chunk) {
            int count = chunk.get();
            int slots = chunk.position();
            chunk.position(slots + count);
            for (int i = 0; i < count; i++) {
                pages.setLongKey(page, chunk.get(slots + i), pages.longKeys().add(getBytes(chunk)));
            }
        }

        private void readLongHistory(ByteBuffer chunk) throws CorruptStoreException {
            byte[] key = getBytes(chunk);
            int page = pageOf(key);
            int slot = page == 0 ? -1 : pages.find(page, key);
            if (slot < 0) {
                throw snapshot.corrupt("history of an unknown key");
            }
            int list = pages.history(page, slot);
            boolean isOld = snapshot.kind() == OLD_HISTORY;
            pages.setHistory(
                    page, slot, isOld ? readOldPairs(list, chunk.getInt(), chunk) : readHistoryChunks(list, chunk));
        }

        private static byte[] getBytes(ByteBuffer chunk) {
            byte[] bytes = new byte[chunk.getInt()];
            chunk.get(bytes);
            return bytes;
        }

        /** Returns the only loaded page that can contain a key, or 0 if there are no pages. */
        private int pageOf(byte[] key) {
            int found = Collections.binarySearch(separators, key, Arrays::compareUnsigned);
            return loaded.isEmpty() ? 0 : loaded.get(found < 0 ? -1 - found : found + 1);
        }

        private InnerNode buildTree() {
            List<InnerNode> level = new ArrayList<>();
            for (int from = 0; from < loaded.size(); from += CHILDREN_PER_NODE) {
                int to = Math.min(loaded.size(), from + CHILDREN_PER_NODE);
                InnerNode node = new InnerNode(true);
                for (int i = from; i < to; i++) {
                    node.pages[i - from] = loaded.get(i);
                    node.counts[i - from] = liveCounts[i];
                }
                node.setSeparators(separators.subList(from, to - 1));
                level.add(node);
            }
            List<byte[]> levelSeparators = separators;
            while (level.size() > 1) {
                levelSeparators = parentSeparators(levelSeparators);
                List<InnerNode> parents = new ArrayList<>();
                for (int from = 0; from < level.size(); from += CHILDREN_PER_NODE) {
                    int to = Math.min(level.size(), from + CHILDREN_PER_NODE);
                    parents.add(InnerNode.parentOf(level.subList(from, to), levelSeparators.subList(from, to - 1)));
                }
                level = parents;
            }
            return level.getFirst();
        }

        /** Returns the separators that fall between groups of {@link #CHILDREN_PER_NODE} children. */
        private static List<byte[]> parentSeparators(List<byte[]> childSeparators) {
            List<byte[]> result = new ArrayList<>();
            for (int i = CHILDREN_PER_NODE - 1; i < childSeparators.size(); i += CHILDREN_PER_NODE) {
                result.add(childSeparators.get(i));
            }
            return result;
        }
    }
}
