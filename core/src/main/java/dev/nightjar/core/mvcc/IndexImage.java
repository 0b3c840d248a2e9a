/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.rows.Row;
import dev.nightjar.core.storage.ImageWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** x */
final class IndexImage {

    /** Chunk kinds. */
    static final int PAGES = 1;

    static final int HISTORY = 2;
    static final int ROWS = 3;

    /** History pairs copied together with a page; bounds the time that the read lock is held. */
    static final int INLINE_PAIRS = 16;
    /** Pairs of a longer history copied per lock acquisition. */
    static final int CHUNK_PAIRS = 2048;
    /** Bytes written per step: about a millisecond of work. */
    static final int CHUNK_BYTES = 1 << 20;

    private enum State {
        PAGES,
        ROWS,
        AWAITING_COMMIT,
        DONE
    }

    private final StoreState store;
    private final ImageWriter writer;
    private final TreePath path = new TreePath();
    private final List<LongHistory> longHistories = new ArrayList<>();
    private ByteBuffer buffer = ByteBuffer.allocateDirect(2 * CHUNK_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    private State state = State.PAGES;
    private byte @Nullable [] next = {};
    private Iterator<Row> rows = Collections.emptyIterator();
    private long requiredFrames;

    /** The part of a key's history that was not copied with its page. */
    private record LongHistory(byte[] key, int from, int to) {}

    IndexImage(StoreState store, ImageWriter writer) {
        this.store = store;
        this.writer = writer;
    }

    /** Writes the next chunk and returns whether there is more to do. */
    boolean step() throws IOException {
        switch (state) {
            case PAGES -> pages();
            case ROWS -> rows();
            case AWAITING_COMMIT -> {
                if (store.batch().framesWritten() >= requiredFrames) {
                    writer.finish();
                    state = State.DONE;
                }
            }
            case DONE -> throw new IllegalStateException("the image is complete");
        }
        return state != State.DONE;
    }

    void abort() throws IOException {
        writer.abandon();
    }

    private void pages() throws IOException {
        while (buffer.position() < CHUNK_BYTES && next != null) {
            page(next);
        }
        flush(PAGES);
        for (LongHistory each : longHistories) {
            history(each);
        }
        longHistories.clear();
        if (next == null) {
            rows = store.rows().all();
            state = State.ROWS;
        }
    }

    private void page(byte[] from) {
        int start = buffer.position();
        ensureCapacity(CHUNK_BYTES / 2 + from.length); // ample for a page and its inline histories
        buffer.putInt(from.length).put(from);
        int copy = buffer.position();
        List<byte[]> longKeys = new ArrayList<>();
        long stamp = store.lock().readLock();
        try {
            KeyIndex index = store.index();
            int page = path.descend(index.root(), from);
            next = path.upperBound();
            index.pages().copyTo(page, buffer);
            copyHistories(index, page);
            copyLongKeySlots(index.pages(), page, longKeys);
        } finally {
            store.lock().unlockRead(stamp);
        }
        if (LeafPages.isEmptyCopy(buffer, copy)) {
            buffer.position(start);
            return;
        }
        for (byte[] key : longKeys) {
            ensureCapacity(Integer.BYTES + key.length);
            buffer.putInt(key.length).put(key);
        }
    }

    /** Writes the slots that have a history, then their lists, so that the reader can load the lists in one copy. */
    private void copyHistories(KeyIndex index, int page) {
        KeyHistory history = index.history();
        int count = index.pages().count(page);
        int head = buffer.position();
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
        buffer.put(head, (byte) ((end - head) / 2));
        for (int at = head + 1; at < end; at += 2) {
            history.copyTo(index.pages().history(page, buffer.get(at)), buffer.get(at + 1), buffer);
        }
    }

    /**
     * Writes the slots that have long keys, so that the reader need not inspect every slot.
     *
     * @param target receives the keys, which are written after the lock is released
     */
    private void copyLongKeySlots(LeafPages pages, int page, List<byte[]> target) {
        int head = buffer.position();
        buffer.put((byte) 0);
        for (int slot = 0; slot < pages.count(page); slot++) {
            int number = pages.longKey(page, slot);
            if (number >= 0) {
                buffer.put((byte) slot);
                target.add(pages.longKeys().get(number));
            }
        }
        buffer.put(head, (byte) target.size());
    }

    private void putPairs(KeyHistory history, int list, int from, int to) {
        for (int i = from; i < to; i++) {
            buffer.putLong(history.word(list, i)).putLong(history.address(list, i));
        }
    }

    /** Writes the rest of a long history in chunks. It cannot change, because compaction is paused. */
    private void history(LongHistory remainder) throws IOException {
        for (int from = remainder.from; from < remainder.to; from += CHUNK_PAIRS) {
            int to = Math.min(remainder.to, from + CHUNK_PAIRS);
            ensureCapacity(CHUNK_BYTES + remainder.key.length);
            buffer.putInt(remainder.key.length).put(remainder.key).putInt(to - from);
            long stamp = store.lock().readLock();
            try {
                KeyIndex index = store.index();
                putPairs(index.history(), index.historyOf(remainder.key), from, to);
            } finally {
                store.lock().unlockRead(stamp);
            }
            flush(HISTORY);
        }
    }

    private void rows() throws IOException {
        while (buffer.position() < CHUNK_BYTES && rows.hasNext()) {
            Row row = rows.next();
            ensureCapacity(3 * Integer.BYTES + row.id().length + row.body().length);
            buffer.putInt(row.type()).putInt(row.id().length).put(row.id());
            buffer.putInt(row.body().length).put(row.body());
        }
        requiredFrames = store.batch().framesBegun();
        flush(ROWS);
        if (!rows.hasNext()) {
            state = State.AWAITING_COMMIT;
        }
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
