/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.Closeable;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory file system for fault tests of the store. It simulates torn and lost writes, short reads and writes, a
 * full disk, I/O errors and bit flips. Mapping a hole fails, since that can raise SIGBUS on a real disk. Thread-safe.
 */
public final class FaultyFileSystem implements FileSystem {

    private final Map<Path, Inode> names = new TreeMap<>();
    private final Map<Path, Inode> durableNames = new TreeMap<>();
    private final Set<Path> directories = new HashSet<>();
    private final Set<Path> locked = new HashSet<>();
    private long linksLeft = Long.MAX_VALUE;
    private long freeBytes = Long.MAX_VALUE;
    private int reclaimsLeft;
    private long reclaimBytes;
    private int failingSyncs;
    private @Nullable Random shortWrites;
    private long syncs;
    private long readBytes;
    private long operationsLeft = Long.MAX_VALUE;

    // ---- fault injection

    /** Sets how many more bytes can be written. */
    public synchronized void setFreeBytes(long bytes) {
        freeBytes = bytes;
    }

    /** Makes the next {@code times} calls of {@link #reclaimSpace} each free {@code bytes}. */
    public synchronized void allowReclaim(int times, long bytes) {
        reclaimsLeft = times;
        reclaimBytes = bytes;
    }

    @Override
    public synchronized boolean reclaimSpace(IOException failure) {
        if (reclaimsLeft == 0) {
            return false;
        }
        reclaimsLeft--;
        freeBytes += reclaimBytes;
        return true;
    }

    @Override
    public synchronized long usableBytes(Path directory) {
        return freeBytes;
    }

    /** Makes the next {@code count} fsyncs fail. */
    public synchronized void failSyncs(int count) {
        failingSyncs = count;
    }

    /** Refuses hard links after the next {@code count}. */
    public synchronized void limitLinks(long count) {
        linksLeft = count;
    }

    /** Makes all later reads and writes randomly short. */
    public synchronized void writeShort(Random random) {
        shortWrites = random;
    }

    /** Makes every mutating operation fail after this many more. */
    public synchronized void stopAfter(long operations) {
        operationsLeft = operations;
    }

    private void countOperation() throws IOException {
        if (operationsLeft <= 0) {
            throw new IOException("Input/output error");
        }
        operationsLeft--;
    }

    /** Returns the number of bytes requested by reads. */
    public synchronized long readBytes() {
        return readBytes;
    }

    public synchronized long syncs() {
        return syncs;
    }

    /** Durably flips bits in one byte. */
    public synchronized void flip(Path path, long offset, int mask) {
        Inode inode = names.get(path);
        if (inode == null) {
            throw new IllegalArgumentException(path.toString());
        }
        byte old = inode.bytes()[(int) offset];
        inode.write(offset, new byte[] {(byte) (old ^ mask)});
        inode.syncContent();
    }

    /** Durably truncates a file. */
    public synchronized void truncate(Path path, long size) {
        Inode inode = names.get(path);
        if (inode == null) {
            throw new IllegalArgumentException(path.toString());
        }
        inode.resize(size);
        inode.syncContent();
    }

    /** Durably removes a file. */
    public synchronized void lose(Path path) {
        names.remove(path);
        durableNames.remove(path);
    }

    public synchronized byte[] content(Path path) {
        Inode inode = names.get(path);
        if (inode == null) {
            throw new IllegalArgumentException(path.toString());
        }
        return inode.bytes();
    }

    /** Returns an independent copy in which everything is durable. */
    public synchronized FaultyFileSystem copy() {
        return copyWith(Inode::copy, names);
    }

    /** Returns the state after power loss: all synced data, and none, part or all of each later write. */
    public synchronized FaultyFileSystem crash(Random random) {
        Map<Path, Inode> survived = new TreeMap<>(durableNames);
        for (Map.Entry<Path, Inode> entry : names.entrySet()) {
            if (!durableNames.containsKey(entry.getKey()) && random.nextBoolean()) {
                survived.put(entry.getKey(), entry.getValue());
            }
        }
        for (Path path : durableNames.keySet()) {
            Inode now = names.get(path);
            if (random.nextBoolean()) {
                if (now == null) {
                    survived.remove(path);
                } else {
                    survived.put(path, now);
                }
            }
        }
        return copyWith(inode -> inode.afterCrash(random), survived);
    }

    private FaultyFileSystem copyWith(UnaryOperator<Inode> transform, Map<Path, Inode> kept) {
        FaultyFileSystem result = new FaultyFileSystem();
        result.directories.addAll(directories);
        Map<Inode, Inode> copies = new HashMap<>();
        kept.forEach((path, inode) -> {
            Inode copy = copies.computeIfAbsent(inode, transform);
            result.names.put(path, copy);
            result.durableNames.put(path, copy);
        });
        return result;
    }

    // ---- FileSystem

    @Override
    public synchronized void createDirectories(Path directory) {
        for (Path path = directory; path != null; path = path.getParent()) {
            directories.add(path);
        }
    }

    @Override
    public synchronized boolean exists(Path path) {
        return names.containsKey(path) || directories.contains(path);
    }

    @Override
    public synchronized List<String> list(Path directory) {
        List<String> result = new ArrayList<>();
        for (Path path : names.keySet()) {
            if (directory.equals(path.getParent())) {
                result.add(String.valueOf(path.getFileName()));
            }
        }
        for (Path path : directories) {
            if (directory.equals(path.getParent())) {
                result.add(String.valueOf(path.getFileName()));
            }
        }
        return result.stream().sorted().toList();
    }

    @Override
    public synchronized FileHandle open(Path path, OpenMode mode) throws IOException {
        Inode inode = names.get(path);
        if (mode.creates()) {
            if (inode != null && mode == OpenMode.CREATE_NEW) {
                throw new FileAlreadyExistsException(path.toString());
            }
            countOperation();
            inode = new Inode();
            names.put(path, inode);
        } else if (inode == null) {
            throw new FileNotFoundException(path.toString());
        }
        return new OpenFile(inode);
    }

    @Override
    public synchronized void delete(Path path) throws IOException {
        countOperation();
        if (names.remove(path) == null && !directories.remove(path)) {
            throw new FileNotFoundException(path.toString());
        }
    }

    @Override
    public synchronized void rename(Path source, Path target) throws IOException {
        countOperation();
        Inode inode = names.remove(source);
        if (inode == null) {
            throw new FileNotFoundException(source.toString());
        }
        names.put(target, inode);
    }

    @Override
    public synchronized void link(Path link, Path existing) throws IOException {
        countOperation();
        Inode inode = names.get(existing);
        if (linksLeft-- <= 0 || inode == null || names.containsKey(link)) {
            throw new IOException("cannot link " + link + " to " + existing);
        }
        names.put(link, inode);
    }

    @Override
    public synchronized void syncDirectory(Path directory) throws IOException {
        countOperation();
        durableNames.keySet().removeIf(path -> directory.equals(path.getParent()) && !names.containsKey(path));
        names.forEach((path, inode) -> {
            if (directory.equals(path.getParent())) {
                durableNames.put(path, inode);
            }
        });
    }

    @Override
    public synchronized Closeable lock(Path path) throws IOException {
        if (!locked.add(path)) {
            throw new IOException(path + " is locked: another process uses this directory");
        }
        return () -> {
            synchronized (FaultyFileSystem.this) {
                locked.remove(path);
            }
        };
    }

    // ---- files

    private final class OpenFile implements FileHandle {
        private final Inode inode;
        private boolean open = true;

        OpenFile(Inode inode) {
            this.inode = inode;
        }

        @Override
        public int write(ByteBuffer source, long position) throws IOException {
            synchronized (FaultyFileSystem.this) {
                requireOpen();
                countOperation();
                int count = source.remaining();
                if (shortWrites != null && count > 1) {
                    count = 1 + shortWrites.nextInt(count);
                }
                if (freeBytes == 0) {
                    throw new IOException("No space left on device");
                }
                count = (int) Math.min(count, freeBytes);
                freeBytes -= count;
                byte[] bytes = new byte[count];
                source.get(bytes);
                inode.write(position, bytes);
                return count;
            }
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            synchronized (FaultyFileSystem.this) {
                requireOpen();
                if (position >= inode.size()) {
                    return -1;
                }
                readBytes += target.remaining();
                int count = (int) Math.min(target.remaining(), inode.size() - position);
                if (shortWrites != null && count > 1) {
                    count = 1 + shortWrites.nextInt(count);
                }
                target.put(inode.bytes(), (int) position, count);
                return count;
            }
        }

        @Override
        public long size() throws IOException {
            synchronized (FaultyFileSystem.this) {
                requireOpen();
                return inode.size();
            }
        }

        @Override
        public void setSize(long bytes) throws IOException {
            synchronized (FaultyFileSystem.this) {
                requireOpen();
                countOperation();
                if (bytes > inode.size() && freeBytes == 0) {
                    throw new IOException("No space left on device");
                }
                inode.setSize(bytes);
            }
        }

        @Override
        public void sync() throws IOException {
            synchronized (FaultyFileSystem.this) {
                requireOpen();
                countOperation();
                if (failingSyncs > 0) {
                    failingSyncs--;
                    throw new IOException("Input/output error");
                }
                syncs++;
                inode.syncContent();
            }
        }

        @Override
        public MemorySegment map(long bytes, Arena arena) throws IOException {
            synchronized (FaultyFileSystem.this) {
                requireOpen();
                if (bytes > inode.size()) {
                    throw new IOException("mapping beyond the end");
                }
                return inode.view(bytes, arena);
            }
        }

        @Override
        public void close() {
            synchronized (FaultyFileSystem.this) {
                open = false;
            }
        }

        private void requireOpen() throws IOException {
            if (!open) {
                throw new IOException("the file is closed");
            }
        }
    }
}
