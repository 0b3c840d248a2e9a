/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import dev.nightjar.mvcc.index.IndexScan.ChangeVisitor;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.Varint;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntUnaryOperator;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The older changes of keys, at a few bytes each. Each key with more than one change has a list of (change word, address)
 * pairs; the newest change is in the index entry instead. Guarded by the index's lock.
 *
 * <p>A list is a sequence of <i>chunks</i>. A chunk holds its newest change in full, and each older one as a delta from the
 * next newer one, so recent changes are the fastest to find. Several chunks form a B+-tree that grows on the right and is
 * compacted on the left. Chunks and nodes are blocks of the {@link SlabAllocator}. A list is identified by its root, or by 0
 * if it is empty, and each method that changes a list returns its new id.
 *
 * <pre>
 *   node    0  size in bytes (2)   2  height (2)     4  ids of the children, oldest first (4 each)
 *   chunk   0  size in bytes (2)   2  zero (2)       4  stride (4)
 *           8  change word (8)    16  address (8)   24  deltas, newest first
 *   delta   varint          difference of the revisions * 2, plus 1 if the attributes differ
 *           zigzag varint   difference of the addresses - difference of the revisions * stride
 *           2 bytes         the word's {@linkplain ChangeWord#attributes attributes}, only if they differ
 * </pre>
 * The stride estimates the log's bytes per revision. It affects only the size of the deltas.
 */
final class KeyHistory {
    /** The size of a list with one change. */
    static final int CHUNK_HEADER_BYTES = 24;

    /** A chunk of this size is full. The rest of its block of 512 bytes is for deltas that a segment merge lengthens. */
    private static final int FULL_CHUNK_BYTES = 496;

    /** A delta takes at least two bytes. */
    static final int MAX_CHUNK_CHANGES = 1 + (FULL_CHUNK_BYTES - CHUNK_HEADER_BYTES) / 2;

    private static final int MAX_DELTA_BYTES = 7 + 10 + 2;
    private static final int NODE_HEADER_BYTES = 4;
    private static final int MAX_CHILDREN = 127;

    // Offsets of the fields; the size is at 0.
    private static final int HEIGHT = 2;
    private static final int STRIDE = 4;
    private static final int WORD = 8;
    private static final int ADDRESS = 16;

    private final SlabAllocator allocator;

    /** The bytes that the next {@link #splice} inserts. */
    private final ByteBuffer pending =
            ByteBuffer.allocate(MAX_CHUNK_CHANGES * MAX_DELTA_BYTES).order(ByteOrder.LITTLE_ENDIAN);

    KeyHistory(SlabAllocator allocator) {
        this.allocator = allocator;
    }

    /** One change of a key. */
    record Change(long word, long address) {
        long revision() {
            return ChangeWord.revision(word);
        }
    }

    // ---- reads

    /** Returns the newest change at or below a revision, or null if there is none. */
    @Nullable
    Change floor(int list, long revision) {
        if (list == 0) {
            return null;
        }
        if (isChunk(list)) {
            ChunkReader reader = reader(list);
            return reader.seek(revision) ? reader.change() : null;
        }
        int position = childFor(list, revision);
        Change found = floor(child(list, position), revision);
        return found == null && position > 0 ? floor(child(list, position - 1), revision) : found;
    }

    /** Visits the changes from one revision to another, inclusive. Returns false if the visitor has stopped. */
    boolean forEach(int list, long from, long to, ChangeVisitor visitor) {
        long last = list == 0 ? Long.MIN_VALUE : Math.min(to, newestRevision(list));
        for (long next = from; next <= last; ) {
            int chunk = chunkFor(list, next);
            for (Change change : decode(chunk, next, to).reversed()) {
                if (!visitor.visit(change.word, change.address)) {
                    return false;
                }
            }
            next = newestRevision(chunk) + 1;
        }
        return true;
    }

    /** Returns the revision of the newest change in a list that is not empty, or in a chunk. */
    long newestRevision(int list) {
        return isChunk(list)
                ? ChangeWord.revision(allocator.buffer(list).getLong(SlabAllocator.offset(list) + WORD))
                : newestRevision(child(list, children(list) - 1));
    }

    /** Returns the first chunk that has a change at or above a revision, or else the last one. */
    int chunkFor(int list, long revision) {
        return isChunk(list) ? list : chunkFor(child(list, childFor(list, revision)), revision);
    }

    boolean isChunk(int block) {
        return height(block) == 0;
    }

    // ---- writes

    /** Adds a change that is newer than all others. */
    int append(int list, long word, long address) {
        int appended = list == 0 ? 0 : tryAppend(list, word, address);
        if (appended != 0) {
            return appended;
        }
        int chunk = newBlock(CHUNK_HEADER_BYTES, 0);
        setHeader(chunk, 0, new Change(word, address));
        return appendChunk(list, chunk);
    }

    /** Returns 0 if the last chunk is full. */
    private int tryAppend(int block, long word, long address) {
        if (!isChunk(block)) {
            int last = children(block) - 1;
            int child = tryAppend(child(block, last), word, address);
            return child == 0 ? 0 : setChild(block, last, child);
        }
        if (size(block) >= FULL_CHUNK_BYTES) {
            return 0;
        }
        ChunkReader reader = reader(block);
        Change older = reader.change();
        Change newer = new Change(word, address);
        int stride = size(block) == CHUNK_HEADER_BYTES ? strideOf(List.of(newer, older)) : reader.stride;
        setHeader(block, stride, newer);
        putDelta(newer, older, stride);
        return splice(block, CHUNK_HEADER_BYTES, CHUNK_HEADER_BYTES);
    }

    /** Sets the address of the change at a revision, which the list must contain. */
    int setAddress(int list, long revision, long address) {
        return updatePath(
                list, revision, block -> isChunk(block) ? setAddressInChunk(block, revision, address) : block);
    }

    private int setAddressInChunk(int chunk, long revision, long address) {
        if (newestRevision(chunk) == revision) {
            // Records move in revision order, so the chunk's older changes have already moved, and the stride may no
            // longer suit their new addresses.
            List<Change> changes = decode(chunk, 0, revision);
            changes.set(0, new Change(changes.getFirst().word, address));
            return encode(chunk, changes);
        }
        ChunkReader reader = reader(chunk);
        long newerWord;
        long newerAddress;
        int start;
        do {
            newerWord = reader.word;
            newerAddress = reader.address;
            start = reader.position;
        } while (reader.next() && reader.revision() > revision);
        Change moved = new Change(reader.word, address);
        putDelta(new Change(newerWord, newerAddress), moved, reader.stride);
        if (reader.next()) {
            putDelta(moved, reader.change(), reader.stride);
        }
        int base = SlabAllocator.offset(chunk);
        return splice(chunk, start - base, reader.position - base);
    }

    /** Removes the changes below a revision from the oldest chunk only, and reports their addresses, oldest first. */
    int dropOldest(int list, long belowRevision, LongConsumer onDropped) {
        int root =
                updatePath(list, 0, block -> isChunk(block) ? dropFromChunk(block, belowRevision, onDropped) : block);
        while (root != 0 && !isChunk(root) && children(root) == 1) {
            int child = child(root, 0);
            allocator.free(root);
            root = child;
        }
        return root;
    }

    private int dropFromChunk(int chunk, long belowRevision, LongConsumer onDropped) {
        List<Change> changes = decode(chunk, 0, Long.MAX_VALUE);
        while (!changes.isEmpty() && changes.getLast().revision() < belowRevision) {
            onDropped.accept(changes.removeLast().address);
        }
        if (changes.isEmpty()) {
            allocator.free(chunk);
            return 0;
        }
        return encode(chunk, changes);
    }

    /** {@linkplain SlabAllocator#defragment Defragments} the {@linkplain #chunkFor chunk for} a revision, and its ancestors. */
    int defragment(int list, long revision) {
        return updatePath(list, revision, allocator::defragment);
    }

    // ---- index snapshots

    /** Returns the size of a chunk or node. */
    int size(int block) {
        return allocator.buffer(block).getShort(SlabAllocator.offset(block));
    }

    void writeChunk(int chunk, ByteBuffer target) {
        int position = target.position();
        target.put(position, allocator.buffer(chunk), SlabAllocator.offset(chunk), size(chunk));
        target.position(position + size(chunk));
    }

    /**
     * Appends a chunk that {@link #writeChunk} has written.
     *
     * @throws IllegalStateException if the chunk is malformed
     */
    int readChunk(int list, ByteBuffer source) {
        int position = source.position();
        int size = source.getShort(position);
        if (size < CHUNK_HEADER_BYTES || source.getShort(position + HEIGHT) != 0) {
            throw new IllegalStateException("not the copy of a chunk");
        }
        int chunk = allocator.allocate(size);
        allocator.buffer(chunk).put(SlabAllocator.offset(chunk), source, position, size);
        source.position(position + size);
        return appendChunk(list, chunk);
    }

    // ---- nodes

    /**
     * Applies {@code update} to the chunk for a revision, and then to each of its ancestors. The function returns the
     * block's new id, or 0 to remove the block.
     */
    private int updatePath(int block, long revision, IntUnaryOperator update) {
        if (isChunk(block)) {
            return update.applyAsInt(block);
        }
        int position = childFor(block, revision);
        int child = updatePath(child(block, position), revision, update);
        if (child != 0) {
            return update.applyAsInt(setChild(block, position, child));
        }
        if (children(block) > 1) {
            return update.applyAsInt(splice(block, childOffset(position), childOffset(position + 1)));
        }
        allocator.free(block);
        return 0;
    }

    private int appendChunk(int list, int chunk) {
        if (list == 0) {
            return chunk;
        }
        int appended = tryAppendChunk(list, chunk);
        return appended != 0 ? appended : tryAppendChunk(newParent(list), chunk);
    }

    /** Returns 0 if the tree cannot take the chunk without growing in height. */
    private int tryAppendChunk(int block, int chunk) {
        if (isChunk(block)) {
            return 0;
        }
        int last = children(block) - 1;
        int child = tryAppendChunk(child(block, last), chunk);
        if (child != 0) {
            return setChild(block, last, child);
        }
        if (children(block) == MAX_CHILDREN) {
            return 0;
        }
        child = chunk;
        while (height(child) < height(block) - 1) {
            child = newParent(child);
        }
        pending.putInt(child);
        return splice(block, size(block), size(block));
    }

    private int newParent(int child) {
        return setChild(newBlock(childOffset(1), height(child) + 1), 0, child);
    }

    /** Returns the position of the first child that has a change at or above a revision, or else of the last one. */
    private int childFor(int node, long revision) {
        int low = 0;
        int high = children(node) - 1;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (newestRevision(child(node, middle)) < revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private int children(int node) {
        return (size(node) - NODE_HEADER_BYTES) / Integer.BYTES;
    }

    private int child(int node, int position) {
        return allocator.buffer(node).getInt(SlabAllocator.offset(node) + childOffset(position));
    }

    private int setChild(int node, int position, int child) {
        allocator.buffer(node).putInt(SlabAllocator.offset(node) + childOffset(position), child);
        return node;
    }

    private static int childOffset(int position) {
        return NODE_HEADER_BYTES + position * Integer.BYTES;
    }

    // ---- chunks

    /** Returns a chunk's changes from one revision to another, inclusive, newest first. */
    private List<Change> decode(int chunk, long from, long to) {
        List<Change> changes = new ArrayList<>();
        ChunkReader reader = reader(chunk);
        for (boolean more = reader.seek(to); more && reader.revision() >= from; more = reader.next()) {
            changes.add(reader.change());
        }
        return changes;
    }

    /** Replaces the content of a chunk with changes that are given newest first. */
    private int encode(int chunk, List<Change> changes) {
        int stride = strideOf(changes);
        setHeader(chunk, stride, changes.getFirst());
        for (int i = 1; i < changes.size(); i++) {
            putDelta(changes.get(i - 1), changes.get(i), stride);
        }
        return splice(chunk, CHUNK_HEADER_BYTES, size(chunk));
    }

    /** Returns the mean bytes per revision between neighboring changes in the same file. They are given newest first. */
    private static int strideOf(List<Change> changes) {
        long bytes = 0;
        long revisions = 0;
        for (int i = 1; i < changes.size(); i++) {
            Change newer = changes.get(i - 1);
            Change older = changes.get(i);
            if (RecordAddress.fileId(newer.address) == RecordAddress.fileId(older.address)) {
                bytes += newer.address - older.address;
                revisions += newer.revision() - older.revision();
            }
        }
        return revisions == 0 ? 0 : (int) ((bytes + revisions / 2) / revisions);
    }

    private void putDelta(Change newer, Change older, int stride) {
        long revisions = newer.revision() - older.revision();
        boolean differs = ChangeWord.attributes(newer.word) != ChangeWord.attributes(older.word);
        putVarint(revisions * 2 + (differs ? 1 : 0));
        putVarint(CodedOutputStream.encodeZigZag64(newer.address - older.address - revisions * stride));
        if (differs) {
            pending.putShort(ChangeWord.attributes(older.word));
        }
    }

    private void putVarint(long value) {
        pending.position(Varint.write(pending, pending.position(), value));
    }

    private void setHeader(int chunk, int stride, Change newest) {
        int base = SlabAllocator.offset(chunk);
        allocator
                .buffer(chunk)
                .putInt(base + STRIDE, stride)
                .putLong(base + WORD, newest.word)
                .putLong(base + ADDRESS, newest.address);
    }

    private ChunkReader reader(int chunk) {
        return new ChunkReader(allocator.buffer(chunk), SlabAllocator.offset(chunk));
    }

    /** Moves through a chunk from its newest change to its oldest. */
    private static final class ChunkReader {
        private final ByteBuffer buffer;
        private final int end;
        final int stride;
        int position;
        long word;
        long address;

        ChunkReader(ByteBuffer buffer, int base) {
            this.buffer = buffer;
            end = base + buffer.getShort(base);
            stride = buffer.getInt(base + STRIDE);
            position = base + CHUNK_HEADER_BYTES;
            word = buffer.getLong(base + WORD);
            address = buffer.getLong(base + ADDRESS);
        }

        long revision() {
            return ChangeWord.revision(word);
        }

        Change change() {
            return new Change(word, address);
        }

        /** Moves to the newest change at or below a revision; returns false if there is none. */
        boolean seek(long maxRevision) {
            while (revision() > maxRevision) {
                if (!next()) {
                    return false;
                }
            }
            return true;
        }

        boolean next() {
            if (position == end) {
                return false;
            }
            long tag = readVarint();
            long revisions = tag >>> 1;
            word -= revisions;
            address -= CodedInputStream.decodeZigZag64(readVarint()) + revisions * stride;
            if ((tag & 1) != 0) {
                word = ChangeWord.withAttributes(word, buffer.getShort(position));
                position += Short.BYTES;
            }
            return true;
        }

        private long readVarint() {
            long value = 0;
            for (int shift = 0; ; shift += 7) {
                byte next = buffer.get(position++);
                value |= (next & 0x7fL) << shift;
                if (next >= 0) {
                    return value;
                }
            }
        }
    }

    // ---- blocks

    private int newBlock(int size, int height) {
        int block = allocator.allocate(size);
        int base = SlabAllocator.offset(block);
        allocator.buffer(block).putShort(base, (short) size).putShort(base + HEIGHT, (short) height);
        return block;
    }

    /** Replaces the bytes of a block in [from, to) with the {@link #pending} ones. */
    private int splice(int block, int from, int to) {
        int oldSize = size(block);
        int inserted = pending.position();
        int size = oldSize - (to - from) + inserted;
        int target = size > oldSize ? allocator.resize(block, size) : block;
        ByteBuffer buffer = allocator.buffer(target);
        int base = SlabAllocator.offset(target);
        buffer.put(base + from + inserted, buffer, base + to, oldSize - to)
                .put(base + from, pending.array(), 0, inserted)
                .putShort(base, (short) size);
        pending.clear();
        return size < oldSize ? allocator.resize(target, size) : target;
    }

    private int height(int block) {
        return allocator.buffer(block).getShort(SlabAllocator.offset(block) + HEIGHT);
    }
}
