/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.rows.Rows;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.ImageReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;

/** Rebuilds the index and rows from a snapshot. */
public final class IndexImageReader {

    private final ImageReader snapshot;
    private final KeyIndex index = new KeyIndex();
    private final TreeBuilder tree = new TreeBuilder(index);
    private final Rows rows;

    private IndexImageReader(ImageReader snapshot, Rows rows) {
        this.snapshot = snapshot;
        this.rows = rows;
    }

    /**
     * What an image holds.
     *
     * @param forgottenRevision up to which the index has forgotten what is superseded
     */
    public record Loaded(KeyIndex index, long forgottenRevision) {}

    /**
     * Reads an image to its end.
     *
     * @param rows gets the rows; there are none yet
     * @param executor may get memory for it meanwhile
     * @throws CorruptStoreException if it is damaged
     */
    public static Loaded load(ImageReader snapshot, Rows rows, Executor executor) throws IOException {
        IndexImageReader reader = new IndexImageReader(snapshot, rows);
        LeafPages pages = reader.index.pages();
        boolean complete = false;
        try {
            pages.startPreallocation(executor);
            reader.read();
            complete = true;
            return new Loaded(reader.index, snapshot.forgottenRevision());
        } catch (RuntimeException e) {
            // The checksums match but the content is invalid. The caller falls back to replaying the log.
            throw snapshot.damaged("what it says makes no sense: " + e);
        } finally {
            pages.stopPreallocation();
            if (!complete) {
                reader.index.close();
            }
        }
    }

    private void read() throws IOException {
        boolean pagesComplete = false;
        for (ByteBuffer chunk = snapshot.next(); chunk != null; chunk = snapshot.next()) {
            switch (snapshot.kind()) {
                case IndexImage.PAGES -> {
                    while (chunk.hasRemaining()) {
                        page(chunk);
                    }
                }
                case IndexImage.HISTORY -> history(chunk);
                case IndexImage.ROWS -> {
                    if (!pagesComplete) {
                        tree.finish();
                        pagesComplete = true;
                    }
                    rows(chunk);
                }
                default -> throw snapshot.damaged("a chunk of unknown kind");
            }
        }
        if (!pagesComplete) {
            tree.finish();
        }
    }

    private void page(ByteBuffer chunk) {
        LeafPages pages = index.pages();
        byte[] from = new byte[chunk.getInt()];
        chunk.get(from);
        int page = pages.copyFrom(chunk);
        histories(page, chunk);
        longKeys(page, chunk);
        tree.add(from, page);
    }

    private void histories(int page, ByteBuffer chunk) {
        int count = chunk.get();
        if (count == 0) {
            return;
        }
        int heads = chunk.position();
        int blocks = heads + 2 * count;
        int bytes = 0;
        for (int at = heads; at < blocks; at += 2) {
            bytes += KeyHistory.copyBytes(chunk.get(at + 1));
        }
        int end = chunk.limit();
        int list = index.history().copyFrom(chunk.position(blocks).limit(blocks + bytes), count);
        chunk.limit(end).position(blocks + bytes);
        for (int at = heads; at < blocks; at += 2) {
            index.pages().setHistory(page, chunk.get(at), list);
            list = KeyHistory.nextLoadedId(list, chunk.get(at + 1));
        }
    }

    private void longKeys(int page, ByteBuffer chunk) {
        int count = chunk.get();
        int slots = chunk.position();
        chunk.position(slots + count);
        for (int i = 0; i < count; i++) {
            byte[] key = new byte[chunk.getInt()];
            chunk.get(key);
            index.pages()
                    .setLongKey(
                            page, chunk.get(slots + i), index.pages().longKeys().add(key));
        }
    }

    /** Reads the rest of a long history, whose page was in the preceding chunk of pages. */
    private void history(ByteBuffer chunk) throws CorruptStoreException {
        byte[] key = new byte[chunk.getInt()];
        chunk.get(key);
        LeafPages pages = index.pages();
        int page = tree.pageOf(key);
        int slot = page < 0 ? -1 : pages.find(page, key);
        int list = slot < 0 ? 0 : pages.history(page, slot);
        if (list == 0) {
            throw snapshot.damaged("a history without its key");
        }
        for (int i = chunk.getInt(); i > 0; i--) {
            list = index.history().append(list, chunk.getLong(), chunk.getLong());
        }
        pages.setHistory(page, slot, list);
    }

    private void rows(ByteBuffer chunk) {
        while (chunk.hasRemaining()) {
            int type = chunk.getInt();
            byte[] id = new byte[chunk.getInt()];
            chunk.get(id);
            byte[] body = new byte[chunk.getInt()];
            chunk.get(body);
            rows.put(type, id, body);
        }
    }
}
