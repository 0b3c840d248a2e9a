/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import dev.nightjar.formats.bbolt.Bucket.Pair;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Generates a bbolt file as a stream, in constant memory. Not thread-safe.
 *
 * <p>The meta pages come first but hold the page count and the root, so there are two passes: {@link #measure} lays out
 * all pairs, and {@link #read} then encodes them.
 */
public final class DatabaseEncoder {

    private final Pass measuring;
    private @Nullable Meta meta;

    private final PageWriter pages = new PageWriter(false);
    private final Pass writer;
    private int readOffset;
    private boolean complete;

    /** @param buckets sorted by name in byte order */
    public DatabaseEncoder(List<Bucket> buckets) {
        this.measuring = new Pass(buckets, new PageWriter(true));
        this.writer = new Pass(buckets, pages);
    }

    /** Lays out the next batch of pairs. Returns false once the size is known. */
    public boolean measure() {
        if (meta == null && !measuring.step()) {
            meta = measuring.meta();
            pages.writeMetaPages(meta);
        }
        return meta == null;
    }

    public long sizeBytes() {
        return requireMeta().pages() * PageWriter.PAGE_BYTES;
    }

    private Meta requireMeta() {
        if (meta == null) {
            throw new IllegalStateException("not measured yet");
        }
        return meta;
    }

    /** Fills the buffer with the next bytes of the file, or with all that remain. */
    public void read(ByteBuffer target) {
        Meta expected = requireMeta();
        while (target.hasRemaining()) {
            int count = Math.min(pages.writtenBytes() - readOffset, target.remaining());
            if (count > 0) {
                target.put(pages.written(), readOffset, count);
                readOffset += count;
            } else if (complete) {
                return;
            } else {
                pages.clear();
                readOffset = 0;
                writeNext(expected);
            }
        }
    }

    private void writeNext(Meta expected) {
        if (!writer.step()) {
            complete = true;
            if (!writer.meta().equals(expected)) {
                throw new IllegalStateException("the pairs have changed since they were measured");
            }
        }
    }

    /** One pass over all buckets, which writes or counts every page except the meta pages. */
    private static final class Pass {

        private final PageWriter pages;
        private final TreeWriter rootTree;
        private final Iterator<Bucket> buckets;
        private final Map<String, TreeWriter> trees = new HashMap<>();
        private @Nullable OpenBucket openBucket;
        private long root;

        private record OpenBucket(String name, Bucket.Cursor pairs, TreeWriter tree) {}

        Pass(List<Bucket> buckets, PageWriter pages) {
            this.pages = pages;
            this.rootTree = new TreeWriter(pages);
            this.buckets = buckets.iterator();
        }

        /** Writes the next batch of pairs. Returns false when all are written. */
        boolean step() {
            OpenBucket current = openBucket;
            if (current == null) {
                if (!buckets.hasNext()) {
                    root = rootTree.finish();
                    return false;
                }
                Bucket next = buckets.next();
                openBucket = new OpenBucket(next.name(), next.pairs().get(), tree(next.name()));
                return true;
            }
            List<? extends Pair> pairs = current.pairs.next();
            if (pairs == null) {
                rootTree.add(new PageWriter.BucketHeader(
                        current.name.getBytes(StandardCharsets.UTF_8), bucketHeader(current.tree.finish())));
                openBucket = null;
            } else {
                for (Pair pair : pairs) {
                    String bucket = pair.bucket();
                    (bucket == null ? current.tree : tree(bucket)).add(pair);
                }
            }
            return true;
        }

        private TreeWriter tree(String bucket) {
            return trees.computeIfAbsent(bucket, _ -> new TreeWriter(pages));
        }

        /** Encodes a bucket header. An empty bucket has an inline leaf instead of a root page. */
        private static byte[] bucketHeader(long firstPage) {
            int length = BboltPage.BUCKET_HEADER_BYTES + (firstPage == 0 ? BboltPage.HEADER_BYTES : 0);
            ByteBuffer header = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
            header.putLong(0, firstPage);
            if (firstPage == 0) {
                header.putShort(BboltPage.BUCKET_HEADER_BYTES + BboltPage.FLAGS, (short) BboltPage.LEAF);
            }
            return header.array();
        }

        /** Returns the meta page. Valid after the last step. */
        Meta meta() {
            // bbolt stores even transaction IDs in page 0 and uses the higher of the two.
            return new Meta(PageWriter.PAGE_BYTES, root, Meta.NO_FREE_LIST, pages.pages(), 2);
        }
    }
}
