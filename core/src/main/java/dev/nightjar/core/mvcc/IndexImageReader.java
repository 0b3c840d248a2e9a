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

/**
 * Builds index and rows from an image that {@link IndexImage} wrote. One thread, once.
 */
public final class IndexImageReader {

    private final ImageReader image;
    private final KeyIndex index = new KeyIndex();
    private final TreeBuilder tree = new TreeBuilder(index);
    private final Rows rows;

    private IndexImageReader(ImageReader image, Rows rows) {
        this.image = image;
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
     * @param helper may get memory for it meanwhile
     * @throws CorruptStoreException if it is damaged
     */
    public static Loaded load(ImageReader image, Rows rows, Executor helper) throws IOException {
        IndexImageReader reader = new IndexImageReader(image, rows);
        LeafPages pages = reader.index.pages();
        boolean complete = false;
        try {
            pages.makeAhead(helper);
            reader.read();
            complete = true;
            return new Loaded(reader.index, image.forgottenRevision());
        } catch (RuntimeException e) {
            // Every checksum is right, so it was written like this: the log is there to be read instead.
            throw image.damaged("what it says makes no sense: " + e);
        } finally {
            pages.stopAhead();
            if (!complete) {
                reader.index.close();
            }
        }
    }

    private void read() throws IOException {
        boolean pagesComplete = false;
        for (ByteBuffer chunk = image.next(); chunk != null; chunk = image.next()) {
            switch (image.kind()) {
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
                default -> throw image.damaged("a chunk of unknown kind");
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
            list = KeyHistory.behindCopy(list, chunk.get(at + 1));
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

    /** The rest of a long history; its page was the last one or one of the same chunk. */
    private void history(ByteBuffer chunk) throws CorruptStoreException {
        byte[] key = new byte[chunk.getInt()];
        chunk.get(key);
        LeafPages pages = index.pages();
        int page = tree.pageOf(key);
        int slot = page < 0 ? -1 : pages.find(page, key);
        int list = slot < 0 ? 0 : pages.history(page, slot);
        if (list == 0) {
            throw image.damaged("a history without its key");
        }
        for (int i = chunk.getInt(); i > 0; i--) {
            list = index.history().push(list, chunk.getLong(), chunk.getLong());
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
