/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs.testing;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A file or directory of a {@link FaultyFileSystem}: its cached state, its durable state, and the changes between them.
 * Guarded by that file system's lock.
 */
sealed interface Inode {

    final class Directory implements Inode {
        /** Sets an entry, or removes it if {@code inode} is null. */
        private record EntryChange(String name, @Nullable Inode inode) {
            void applyTo(Map<String, Inode> entries) {
                entries.compute(name, (_, _) -> inode);
            }
        }

        private final Map<String, Inode> cached = new TreeMap<>();
        private final Map<String, Inode> durable = new TreeMap<>();
        private final List<EntryChange> unsynced = new ArrayList<>();

        @Nullable
        Inode get(String name) {
            return cached.get(name);
        }

        List<String> names() {
            return List.copyOf(cached.keySet());
        }

        void set(String name, @Nullable Inode inode) {
            unsynced.add(new EntryChange(name, inode));
            unsynced.getLast().applyTo(cached);
        }

        void setDurably(String name, @Nullable Inode inode) {
            set(name, inode);
            unsynced.getLast().applyTo(durable);
            unsynced.removeIf(change -> change.name.equals(name));
        }

        void sync() {
            unsynced.forEach(change -> change.applyTo(durable));
            unsynced.clear();
        }

        /** Returns a durable copy of this tree with some of the unsynced changes of its entries. */
        Directory copy(BooleanSupplier keepChange, UnaryOperator<File> copier) {
            Directory copy = new Directory();
            copy.cached.putAll(durable);
            for (EntryChange change : unsynced) {
                if (keepChange.getAsBoolean()) {
                    change.applyTo(copy.cached);
                }
            }
            copy.cached.replaceAll((_, inode) -> switch (inode) {
                case Directory directory -> directory.copy(keepChange, copier);
                case File file -> copier.apply(file);
            });
            copy.durable.putAll(copy.cached);
            return copy;
        }
    }

    final class File implements Inode {
        private static final int SECTOR_BYTES = 512;

        /** A write, or a resize to {@code offset} if {@code bytes} is null. */
        private record Change(long offset, byte @Nullable [] bytes) {
            void applyTo(Content content) {
                if (bytes == null) {
                    content.resize(offset);
                } else {
                    content.write(offset, bytes, 0, bytes.length);
                }
            }
        }

        private Content cached = new Content();
        private Content durable = new Content();
        private final List<Change> unsynced = new ArrayList<>();
        private final BitSet holes = new BitSet();
        boolean hardLinked;

        long size() {
            return cached.size;
        }

        MemorySegment bytes() {
            return cached.memory.asSlice(0, size());
        }

        void write(long offset, byte[] bytes) {
            apply(new Change(offset, bytes));
            holes.clear((int) offset, (int) offset + bytes.length);
        }

        void setSize(long size) {
            if (size != size()) {
                apply(new Change(size, null));
            }
        }

        private void apply(Change change) {
            if (change.offset > size()) {
                holes.set((int) size(), (int) change.offset);
            }
            change.applyTo(cached);
            unsynced.add(change);
        }

        void sync() {
            unsynced.forEach(change -> change.applyTo(durable));
            unsynced.clear();
        }

        /** Returns a live view of the start of the file, which must have no holes. */
        // The view is tied to the arena like a real mapping, and the cleanup action keeps its memory allocated.
        @SuppressWarnings({"restricted", "ReachabilityFenceUsage"})
        MemorySegment view(long bytes, Arena arena) {
            if (holes.previousSetBit((int) bytes - 1) >= 0) {
                throw new AssertionError("mapped a hole");
            }
            if (!cached.memory.isNative()) {
                cached.memory =
                        Arena.ofAuto().allocate(cached.memory.byteSize()).copyFrom(cached.memory);
            }
            MemorySegment mapped = cached.memory;
            return mapped.asSlice(0, bytes).asReadOnly().reinterpret(arena, _ -> Reference.reachabilityFence(mapped));
        }

        /** Returns a durable copy with the same holes. */
        File copy() {
            File copy = with(cached.copy());
            copy.holes.or(holes);
            return copy;
        }

        File withoutUnsyncedWrites(boolean keepSize) {
            Content content = durable.copy();
            content.resize(keepSize ? cached.size : durable.size);
            return with(content);
        }

        File crash(Random random) {
            Content content = durable.copy();
            for (Change change : unsynced) {
                if (random.nextInt(4) == 0) {
                    continue;
                }
                byte[] bytes = change.bytes;
                if (bytes == null || replacesOnlySector(change.offset, bytes.length) || random.nextBoolean()) {
                    change.applyTo(content);
                } else {
                    tear(content, change.offset, bytes, random);
                }
            }
            switch (random.nextInt(4)) {
                case 0 -> content.resize(Math.min(content.size, durable.size));
                case 1 -> content.resize(Math.max(content.size, cached.size));
                default -> {}
            }
            return with(content);
        }

        private boolean replacesOnlySector(long offset, int length) {
            return offset == 0 && length == durable.size && length <= SECTOR_BYTES;
        }

        private static void tear(Content content, long offset, byte[] bytes, Random random) {
            if (random.nextBoolean()) {
                int from = random.nextInt(bytes.length + 1);
                content.write(offset, bytes, from, random.nextInt(from, bytes.length + 1));
                return;
            }
            for (int from = (int) -(offset % SECTOR_BYTES); from < bytes.length; from += SECTOR_BYTES) {
                if (random.nextBoolean()) {
                    content.write(offset, bytes, Math.max(0, from), Math.min(from + SECTOR_BYTES, bytes.length));
                }
            }
        }

        private File with(Content content) {
            File file = new File();
            file.cached = content;
            file.durable = content.copy();
            file.hardLinked = hardLinked;
            return file;
        }

        /** A growable array, which stays on the heap until it is mapped. The memory beyond its size is zero. */
        private static final class Content {
            MemorySegment memory = MemorySegment.ofArray(new byte[0]);
            long size;

            /** Applies the range {@code from} to {@code to} of a write that starts at {@code offset}. */
            void write(long offset, byte[] bytes, int from, int to) {
                resize(Math.max(size, offset + to));
                MemorySegment.copy(bytes, from, memory, ValueLayout.JAVA_BYTE, offset + from, to - from);
            }

            void resize(long newSize) {
                if (newSize > memory.byteSize()) {
                    byte[] larger = new byte[(int) Math.max(newSize, 2 * memory.byteSize())];
                    memory = MemorySegment.ofArray(larger).copyFrom(memory);
                } else if (newSize < size) {
                    memory.asSlice(newSize, size - newSize).fill((byte) 0);
                }
                size = newSize;
            }

            Content copy() {
                Content copy = new Content();
                copy.resize(size);
                copy.memory.copyFrom(memory.asSlice(0, size));
                return copy;
            }
        }
    }
}
