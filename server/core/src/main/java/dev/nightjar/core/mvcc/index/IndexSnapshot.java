/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.index;

import dev.nightjar.core.mvcc.index.InnerNode.TreePath;
import dev.nightjar.core.mvcc.rows.Row;
import dev.nightjar.core.mvcc.rows.Rows;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.IndexSnapshotReader;
import dev.nightjar.core.storage.IndexSnapshotWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Executor;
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
 *   PAGES     for each non-empty leaf in key order: lower bound, page, start of each key's history, long keys
 *   HISTORY   a key and further pairs of its history; follows the PAGES chunk that contains the key
 *   ROWS      for each row: type, id, body
 * </pre>
 */
public final class IndexSnapshot {

    // Chunk kinds.
    static final int PAGES = 1;
    static final int HISTORY = 2;
    static final int ROWS = 3;

    /** History pairs copied together with a page; bounds the time that the read lock is held. */
    static final int INLINE_PAIRS = 16;

    /** Pairs of a longer history copied per lock acquisition. */
    static final int CHUNK_PAIRS = 2048;

    /** Bytes written per step: about a millisecond of work. */
    static final int CHUNK_BYTES = 1 << 20;

    private IndexSnapshot() {}

    /**
     * Builds an index from a snapshot and adds the snapshot's rows to the empty {@code rows}.
     *
     * @param preallocator allocates index memory in the background; may run tasks late or not at all
     * @throws CorruptStoreException if the snapshot is corrupt
     */
    public static KeyIndex load(IndexSnapshotReader snapshot, Rows rows, Executor preallocator) throws IOException {
        KeyIndex index = new KeyIndex();
        SlabAllocator allocator = index.pages().allocator();
        boolean loaded = false;
        try {
            allocator.startPreallocation(preallocator);
            new Loader(snapshot, index, rows).read();
            loaded = true;
            return index;
        } catch (RuntimeException e) {
            // The checksums match but the content is invalid. The caller falls back to replaying the log.
            throw snapshot.corrupt("invalid content: " + e);
        } finally {
            allocator.stopPreallocation();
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

        /** The part of a key's history that was not copied with its page. */
        private record LongHistory(byte[] key, int from, int to) {}

        private final IndexSnapshotWriter writer;
        private final KeyIndex index;
        private final Rows rows;
        private final FrameCounter frames;
        private final TreePath path = new TreePath();
        private final List<LongHistory> longHistories = new ArrayList<>();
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
            while (buffer.position() < CHUNK_BYTES && next != null) {
                copyPage(next);
            }
            flush(PAGES);
            for (LongHistory history : longHistories) {
                writeHistory(history);
            }
            longHistories.clear();
            if (next == null) {
                remainingRows = rows.all();
                state = State.ROWS;
            }
        }

        private void copyPage(byte[] from) {
            int start = buffer.position();
            ensureCapacity(CHUNK_BYTES / 2 + from.length); // ample for a page and its inline histories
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

        /**
         * Writes the slots that have a history, then their lists, so that the reader can load the lists in one copy.
         */
        private void copyHistories(int page) {
            KeyHistory history = index.history();
            int count = index.pages().count(page);
            int countPosition = buffer.position();
            buffer.put((byte) 0); // placeholder for the count; a page has about 100 slots at most
            for (int slot = 0; slot < count; slot++) {
                int list = index.pages().history(page, slot);
                if (list != 0) {
                    int changes = history.count(list);
                    int inline = Math.min(changes, INLINE_PAIRS);
                    buffer.put((byte) slot).put((byte) inline);
                    if (changes > inline) {
                        longHistories.add(new LongHistory(index.pages().key(page, slot), inline, changes));
                    }
                }
            }
            int end = buffer.position();
            buffer.put(countPosition, (byte) ((end - countPosition) / 2));
            for (int position = countPosition + 1; position < end; position += 2) {
                history.copyTo(index.pages().history(page, buffer.get(position)), buffer.get(position + 1), buffer);
            }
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

        /** Writes the remainder of a long history in chunks. It cannot change, because compaction is paused. */
        private void writeHistory(LongHistory remainder) throws IOException {
            KeyHistory history = index.history();
            for (int from = remainder.from; from < remainder.to; from += CHUNK_PAIRS) {
                int to = Math.min(remainder.to, from + CHUNK_PAIRS);
                ensureCapacity(CHUNK_BYTES + remainder.key.length);
                putBytes(remainder.key);
                buffer.putInt(to - from);
                long stamp = index.lock().readLock();
                try {
                    int list = index.historyOf(remainder.key);
                    for (int i = from; i < to; i++) {
                        buffer.putLong(history.word(list, i)).putLong(history.address(list, i));
                    }
                } finally {
                    index.lock().unlockRead(stamp);
                }
                flush(HISTORY);
            }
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
                    case PAGES -> {
                        while (chunk.hasRemaining()) {
                            readPage(chunk);
                        }
                    }
                    case HISTORY -> readLongHistory(chunk);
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
            readHistories(page, chunk);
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
            int count = chunk.get();
            if (count == 0) {
                return;
            }
            int slots = chunk.position();
            int blocks = slots + 2 * count;
            int bytes = 0;
            for (int offset = slots; offset < blocks; offset += 2) {
                bytes += KeyHistory.copyBytes(chunk.get(offset + 1));
            }
            int end = chunk.limit();
            int list = index.history().copyFrom(chunk.position(blocks).limit(blocks + bytes), count);
            chunk.limit(end).position(blocks + bytes);
            for (int offset = slots; offset < blocks; offset += 2) {
                pages.setHistory(page, chunk.get(offset), list);
                list = KeyHistory.nextLoadedId(list, chunk.get(offset + 1));
            }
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
            int slot = page < 0 ? -1 : pages.find(page, key);
            int list = slot < 0 ? 0 : pages.history(page, slot);
            if (list == 0) {
                throw snapshot.corrupt("history of an unknown key");
            }
            for (int i = chunk.getInt(); i > 0; i--) {
                list = index.history().append(list, chunk.getLong(), chunk.getLong());
            }
            pages.setHistory(page, slot, list);
        }

        private static byte[] getBytes(ByteBuffer chunk) {
            byte[] bytes = new byte[chunk.getInt()];
            chunk.get(bytes);
            return bytes;
        }

        /** Returns the only loaded page that can contain a key, or -1 if there are no pages. */
        private int pageOf(byte[] key) {
            int found = Collections.binarySearch(separators, key, Arrays::compareUnsigned);
            return loaded.isEmpty() ? -1 : loaded.get(found < 0 ? -1 - found : found + 1);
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
