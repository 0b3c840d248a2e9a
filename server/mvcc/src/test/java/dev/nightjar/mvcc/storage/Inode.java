/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** A file of a {@link FaultyFileSystem}, with its cached and durable content. Guarded by that file system's lock. */
final class Inode {

    /** An unsynced write, or a resize to {@code offset} if {@code bytes} is null. */
    private record Pending(long offset, byte @Nullable [] bytes) {}

    private MemorySegment content = Arena.ofAuto().allocate(256);
    /** The allocated offsets; the others are holes. */
    private final BitSet written = new BitSet();

    private long size;
    private byte[] durable = {};
    private final List<Pending> pending = new ArrayList<>();

    void write(long offset, byte[] bytes) {
        resize(Math.max(size, offset + bytes.length));
        MemorySegment.copy(bytes, 0, content, ValueLayout.JAVA_BYTE, offset, bytes.length);
        written.set((int) offset, (int) offset + bytes.length);
        pending.add(new Pending(offset, bytes));
    }

    long size() {
        return size;
    }

    void setSize(long newSize) {
        if (newSize != size) {
            resize(newSize);
            pending.add(new Pending(newSize, null));
        }
    }

    void resize(long newSize) {
        if (newSize > content.byteSize()) {
            MemorySegment larger = Arena.ofAuto().allocate(Math.max(newSize, 2 * content.byteSize()));
            larger.copyFrom(content.asSlice(0, size));
            content = larger;
        }
        if (newSize < size) {
            content.asSlice(newSize, size - newSize).fill((byte) 0);
            written.clear((int) newSize, (int) size);
        }
        size = newSize;
    }

    /** Returns a live view of the start of the file, which must have no holes. */
    // The view is tied to the arena like a real mapping, and the cleanup action keeps its memory allocated.
    @SuppressWarnings({"restricted", "ReachabilityFenceUsage"})
    MemorySegment view(long bytes, Arena arena) {
        if (written.nextClearBit(0) < bytes) {
            throw new AssertionError("mapped a hole");
        }
        MemorySegment mapped = content;
        return mapped.asSlice(0, bytes)
                .asReadOnly()
                .reinterpret(arena, _ -> java.lang.ref.Reference.reachabilityFence(mapped));
    }

    byte[] bytes() {
        return content.asSlice(0, size).toArray(ValueLayout.JAVA_BYTE);
    }

    /** Returns a durable copy with the same holes. */
    Inode copy() {
        Inode copy = new Inode();
        copy.resize(size);
        copy.content.copyFrom(content.asSlice(0, size));
        copy.written.or(written);
        copy.syncContent();
        return copy;
    }

    void syncContent() {
        durable = bytes();
        pending.clear();
    }

    void load(byte[] bytes) {
        write(0, bytes);
        syncContent();
    }

    Inode afterCrash(Random random) {
        Inode recovered = new Inode();
        recovered.load(durable);
        for (Pending change : pending) {
            int outcome = random.nextInt(4);
            byte[] bytes = change.bytes;
            if (outcome == 0) {
                continue;
            }
            if (bytes == null) {
                recovered.resize(change.offset);
            } else if (outcome == 1) {
                int from = random.nextInt(bytes.length + 1);
                int to = from + random.nextInt(bytes.length - from + 1);
                recovered.write(change.offset + from, Arrays.copyOfRange(bytes, from, to));
            } else {
                recovered.write(change.offset, bytes);
            }
        }
        // A recovered file has no holes.
        recovered.written.set(0, (int) recovered.size);
        recovered.syncContent();
        return recovered;
    }
}
