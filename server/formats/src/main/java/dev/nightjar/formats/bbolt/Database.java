/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads a bbolt file. The input is untrusted: malformed bytes cause a {@link MalformedDatabaseException}. Each bucket
 * can be read once. Not thread-safe.
 */
public final class Database {

    private final MemorySegment file;
    private final Meta meta;
    private final LongConsumer onRead;

    /** The pages read so far. Reading a page twice is an error, so a cyclic tree cannot cause an endless loop. */
    private final BitSet used = new BitSet();

    private final Map<String, BucketRoot> buckets = new LinkedHashMap<>();

    /** The root of a bucket: a page or, if {@code page} is 0, an inline leaf stored in the page {@code parentPage}. */
    private record BucketRoot(long page, long parentPage, MemorySegment bytes) {}

    /** Receives the pairs of a bucket in key order. */
    @FunctionalInterface
    public interface Visitor {
        /** @param value a view of the file */
        void visit(byte[] key, MemorySegment value) throws IOException;
    }

    @FunctionalInterface
    private interface LeafVisitor {
        void visit(BboltPage leaf, int index, byte[] key) throws IOException;
    }

    private Database(MemorySegment file, Meta meta, LongConsumer onRead) {
        this.file = file;
        this.meta = meta;
        this.onRead = onRead;
        used.set(0, PageWriter.META_PAGES);
    }

    /** Opens a file. Bytes after the last page are ignored. */
    public static Database open(MemorySegment file) throws IOException {
        return open(file, _ -> {});
    }

    /** Like {@link #open(MemorySegment)}, and passes the size in bytes of each page that is read to {@code onRead}. */
    public static Database open(MemorySegment file, LongConsumer onRead) throws IOException {
        Meta meta = Meta.find(file);
        if (meta == null) {
            throw new MalformedDatabaseException("the file is not an etcd database, or its meta pages are damaged");
        }
        long filePages = file.byteSize() / meta.pageBytes();
        if (meta.pages() < PageWriter.META_PAGES || meta.pages() > Integer.MAX_VALUE) {
            throw new MalformedDatabaseException("the file is damaged: it cannot have " + meta.pages() + " pages");
        }
        if (filePages < meta.pages()) {
            throw new MalformedDatabaseException("the file is truncated: it has " + file.byteSize() + " bytes of "
                    + meta.pages() * meta.pageBytes());
        }
        Database database = new Database(file, meta, onRead);
        database.new TreeReader(database::readBucketRoot).read(meta.root());
        return database;
    }

    private void readBucketRoot(BboltPage leaf, int index, byte[] key) throws IOException {
        MemorySegment value = leaf.value(index);
        if (!leaf.isBucket(index) || value.byteSize() < BboltPage.BUCKET_HEADER_BYTES) {
            throw MalformedDatabaseException.forPage(leaf.id(), "a root element is not a bucket");
        }
        MemorySegment inlinePage = value.asSlice(BboltPage.BUCKET_HEADER_BYTES);
        BucketRoot root = new BucketRoot(value.get(BboltPage.LONG, 0), leaf.id(), inlinePage);
        if (root.page == 0 && inlinePage.byteSize() < BboltPage.HEADER_BYTES) {
            throw MalformedDatabaseException.forPage(leaf.id(), "a bucket is truncated");
        }
        buckets.put(new String(key, StandardCharsets.UTF_8), root);
    }

    /** Returns the size of all pages. */
    public long sizeBytes() {
        return meta.pages() * meta.pageBytes();
    }

    /** Returns the bucket names in byte order. */
    public List<String> buckets() {
        return new ArrayList<>(buckets.keySet());
    }

    /** Visits all pairs of a bucket. A missing bucket is treated as empty. */
    public void read(String bucket, Visitor visitor) throws IOException {
        BucketRoot root = buckets.get(bucket);
        if (root == null) {
            return;
        }
        TreeReader tree = new TreeReader((leaf, index, key) -> {
            if (leaf.isBucket(index)) {
                throw MalformedDatabaseException.forPage(leaf.id(), "nested buckets are not supported");
            }
            visitor.visit(key, leaf.value(index));
        });
        if (root.page != 0) {
            tree.read(root.page);
        } else {
            tree.readInline(BboltPage.of(root.parentPage, root.bytes));
        }
    }

    /**
     * Verifies that the freelist, if there is one, contains exactly the unused pages. Call after reading all buckets.
     */
    public void checkPages() throws MalformedDatabaseException {
        if (meta.freeList() == Meta.NO_FREE_LIST) {
            return;
        }
        MemorySegment list = bytes(meta.freeList());
        long count = Short.toUnsignedLong(list.get(BboltPage.SHORT, BboltPage.COUNT));
        long pos = BboltPage.HEADER_BYTES;
        if (count == 0xffff) { // the count overflows into the first element
            count = list.get(BboltPage.LONG, pos);
            pos += Long.BYTES;
        }
        if (list.get(BboltPage.SHORT, BboltPage.FLAGS) != BboltPage.FREE_LIST
                || count < 0
                || count > (list.byteSize() - pos) / Long.BYTES) {
            throw MalformedDatabaseException.forPage(meta.freeList(), "it is not a valid freelist");
        }
        for (long i = 0; i < count; i++) {
            long free = list.get(BboltPage.LONG, pos + i * Long.BYTES);
            if (free < 0 || free >= meta.pages() || used.get((int) free)) {
                throw MalformedDatabaseException.forPage(meta.freeList(), "page " + free + " is not free");
            }
            used.set((int) free);
        }
        int leaked = used.nextClearBit(0);
        if (leaked < meta.pages()) {
            throw MalformedDatabaseException.forPage(leaked, "it is neither used nor free");
        }
    }

    private MemorySegment bytes(long id) throws MalformedDatabaseException {
        if (id < PageWriter.META_PAGES || id >= meta.pages()) {
            throw new MalformedDatabaseException(
                    "the file is damaged: it refers to page " + id + ", and has " + meta.pages());
        }
        long start = id * meta.pageBytes();
        if (file.get(BboltPage.LONG, start + BboltPage.ID) != id) {
            throw MalformedDatabaseException.forPage(id, "its header has a different page ID");
        }
        long end = id + 1 + Integer.toUnsignedLong(file.get(BboltPage.INT, start + BboltPage.OVERFLOW));
        if (end > meta.pages()) {
            throw MalformedDatabaseException.forPage(id, "it extends past the end of the file");
        }
        int next = used.nextSetBit((int) id);
        if (next >= 0 && next < end) {
            throw MalformedDatabaseException.forPage(next, "it is used twice");
        }
        used.set((int) id, (int) end);
        onRead.accept((end - id) * meta.pageBytes());
        return file.asSlice(start, end * meta.pageBytes() - start);
    }

    /** Traverses one tree and verifies its key order. */
    private final class TreeReader {

        /** Unreachable for a valid tree, in which every branch has at least two children. */
        private static final int MAX_HEIGHT = 64;

        private final LeafVisitor visitor;
        private byte[] previous = {};

        TreeReader(LeafVisitor visitor) {
            this.visitor = visitor;
        }

        void read(long firstPage) throws IOException {
            read(BboltPage.of(firstPage, bytes(firstPage)), MAX_HEIGHT, new byte[0], null);
        }

        void readInline(BboltPage page) throws IOException {
            if (!page.isLeaf()) {
                throw MalformedDatabaseException.forPage(page.id(), "an inline bucket is not a leaf");
            }
            readLeaf(page, new byte[0], null);
        }

        /** Reads a subtree whose keys must be in {@code [lowest, end)}; a null {@code end} is unbounded. */
        private void read(BboltPage page, int height, byte[] lowest, byte @Nullable [] end) throws IOException {
            if (page.isLeaf()) {
                readLeaf(page, lowest, end);
                return;
            }
            if (height == 0 || page.count() == 0) {
                throw MalformedDatabaseException.forPage(page.id(), "a branch is empty or nested too deeply");
            }
            byte[] key = page.key(0);
            if (Arrays.compareUnsigned(lowest, key) > 0) {
                throw MalformedDatabaseException.forPage(page.id(), "its keys are out of order");
            }
            for (int i = 0; i < page.count(); i++) {
                byte[] next = i + 1 < page.count() ? page.key(i + 1) : null;
                if (next != null && Arrays.compareUnsigned(key, next) >= 0) {
                    throw MalformedDatabaseException.forPage(page.id(), "its keys are out of order");
                }
                long child = page.child(i);
                read(BboltPage.of(child, bytes(child)), height - 1, key, next == null ? end : next);
                key = next == null ? key : next;
            }
        }

        private void readLeaf(BboltPage page, byte[] lowest, byte @Nullable [] end) throws IOException {
            for (int i = 0; i < page.count(); i++) {
                byte[] key = page.key(i);
                if (Arrays.compareUnsigned(previous, key) >= 0
                        || Arrays.compareUnsigned(lowest, key) > 0
                        || (end != null && Arrays.compareUnsigned(key, end) >= 0)) {
                    throw MalformedDatabaseException.forPage(page.id(), "its keys are out of order");
                }
                previous = key;
                visitor.visit(page, i, key);
            }
        }
    }
}
