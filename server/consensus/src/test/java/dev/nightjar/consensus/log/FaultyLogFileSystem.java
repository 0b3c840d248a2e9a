/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.Closeable;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory directory for crash tests of the Raft log; parent paths are ignored. On power loss, unsynced sectors are
 * lost in any order, and directory changes survive only if they were synced or by chance. A fault can be injected at
 * any step. Thread-safe.
 */
public final class FaultyLogFileSystem implements FileSystem {
    /** The unit of atomic writes. */
    static final int SECTOR_BYTES = 512;

    public enum Fault {
        /** The step fails and has no effect. */
        ERROR,
        /** A write fails after half of its bytes; any other step just fails. */
        SHORT,
        /** The step and all later ones fail, as after power loss. */
        CRASH
    }

    private final Map<String, Inode> names = new HashMap<>();
    private final Map<String, Inode> durableNames = new HashMap<>();
    private final List<Map<String, Inode>> nameSteps = new ArrayList<>();
    private int steps;
    private int faultStep = -1;
    private Fault fault = Fault.ERROR;
    private boolean crashed;
    private long reads;
    private long bytesRead;
    private long syncs;

    /** Returns the number of mutating operations so far. */
    public synchronized int steps() {
        return steps;
    }

    public synchronized long reads() {
        return reads;
    }

    public synchronized long syncs() {
        return syncs;
    }

    public synchronized long bytesRead() {
        return bytesRead;
    }

    /** Injects a fault into a step, counted from 0. */
    public synchronized void failAt(int step, Fault kind) {
        faultStep = step;
        fault = kind;
    }

    public synchronized void failNext(Fault kind) {
        failAt(steps, kind);
    }

    public synchronized byte[] content(String name) throws IOException {
        return inode(name).current.clone();
    }

    /** Overwrites a file, including its durable content. */
    public synchronized void damage(String name, byte[] content) throws IOException {
        inode(name).current = content.clone();
        inode(name).durable = content.clone();
    }

    /** Durably removes a file without counting a step. */
    public synchronized void lose(String name) {
        names.remove(name);
        durableNames.remove(name);
    }

    /** Returns the state after power loss: all synced data and a random part of the unsynced data. */
    public synchronized FaultyLogFileSystem afterPowerCut(Random random) {
        FaultyLogFileSystem after = new FaultyLogFileSystem();
        Map<String, Inode> found = durableNames;
        if (!nameSteps.isEmpty()) {
            int kept = random.nextInt(nameSteps.size() + 1);
            found = kept == 0 ? durableNames : nameSteps.get(kept - 1);
        }
        found.forEach((name, inode) -> after.put(name, inode.afterPowerCut(random)));
        return after;
    }

    /** Returns the state after a process kill, which loses nothing. */
    public synchronized FaultyLogFileSystem afterKill() {
        FaultyLogFileSystem after = new FaultyLogFileSystem();
        names.forEach((name, inode) -> after.put(name, inode.current));
        return after;
    }

    private void put(String name, byte[] content) {
        Inode inode = new Inode();
        inode.current = content.clone();
        inode.durable = content.clone();
        names.put(name, inode);
        durableNames.put(name, inode);
    }

    /** Counts a step and returns whether it must be a short write. */
    private boolean step() throws IOException {
        if (crashed) {
            throw new IOException("power is off");
        }
        boolean faulty = steps++ == faultStep;
        if (faulty && fault == Fault.CRASH) {
            crashed = true;
            throw new IOException("power lost");
        }
        if (faulty && fault == Fault.ERROR) {
            throw new IOException("no space left on device");
        }
        return faulty;
    }

    private void atomicStep() throws IOException {
        if (step()) {
            throw new IOException("input/output error");
        }
    }

    private Inode inode(String name) throws IOException {
        Inode inode = names.get(name);
        if (inode == null) {
            throw new FileNotFoundException(name);
        }
        return inode;
    }

    private void namesChanged() {
        nameSteps.add(new HashMap<>(names));
        notifyAll();
    }

    /** Waits until the file names match. Relies on the test's timeout. */
    public synchronized void awaitNames(Predicate<List<String>> condition) throws InterruptedException {
        while (!condition.test(list())) {
            wait(1000);
        }
    }

    /** Returns the sorted names of all files. */
    public synchronized List<String> list() {
        return names.keySet().stream().sorted().toList();
    }

    @Override
    public List<String> list(Path directory) {
        return list();
    }

    @Override
    public synchronized boolean exists(Path path) {
        return names.containsKey(name(path));
    }

    @Override
    public synchronized FileHandle open(Path path, OpenMode mode) throws IOException {
        if (mode.creates()) {
            atomicStep();
            names.put(name(path), new Inode());
            namesChanged();
        }
        return new HostileFile(inode(name(path)));
    }

    @Override
    public synchronized void rename(Path source, Path target) throws IOException {
        atomicStep();
        Inode inode = inode(name(source));
        names.remove(name(source));
        names.put(name(target), inode);
        namesChanged();
    }

    @Override
    public synchronized void delete(Path path) throws IOException {
        atomicStep();
        names.remove(name(path));
        namesChanged();
    }

    @Override
    public synchronized void syncDirectory(Path directory) throws IOException {
        atomicStep();
        durableNames.clear();
        durableNames.putAll(names);
        nameSteps.clear();
    }

    @Override
    public void createDirectories(Path directory) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void link(Path link, Path existing) throws IOException {
        throw new IOException("hard links are not supported");
    }

    @Override
    public Closeable lock(Path path) {
        throw new UnsupportedOperationException();
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    /** The cached and the durable content of a file. */
    private static final class Inode {
        private byte[] current = {};
        private byte[] durable = {};

        /** The size and each sector are independently old or new. A truncation is atomic. */
        byte[] afterPowerCut(Random random) {
            int size = random.nextBoolean() ? current.length : durable.length;
            byte[] after = new byte[size];
            for (int pos = 0; pos < size; pos += SECTOR_BYTES) {
                int end = Math.min(size, pos + SECTOR_BYTES);
                boolean truncated = size > current.length && end > current.length;
                byte[] from = truncated || random.nextBoolean() ? durable : current;
                if (pos < from.length) {
                    System.arraycopy(from, pos, after, pos, Math.min(end, from.length) - pos);
                }
            }
            return after;
        }
    }

    private final class HostileFile implements FileHandle {
        private @Nullable Inode inode;

        HostileFile(Inode inode) {
            this.inode = inode;
        }

        private Inode inode() throws IOException {
            if (inode == null) {
                throw new ClosedChannelException();
            }
            return inode;
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            synchronized (FaultyLogFileSystem.this) {
                byte[] bytes = inode().current;
                int n = (int) Math.max(0, Math.min(target.remaining(), bytes.length - position));
                if (n == 0) {
                    return -1;
                }
                target.put(bytes, (int) position, n);
                reads++;
                bytesRead += n;
                return n;
            }
        }

        @Override
        public int write(ByteBuffer source, long position) throws IOException {
            synchronized (FaultyLogFileSystem.this) {
                boolean shortWrite = step();
                int n = shortWrite ? source.remaining() / 2 : source.remaining();
                int end = (int) position + n;
                if (end > inode().current.length) {
                    inode().current = Arrays.copyOf(inode().current, end);
                }
                source.get(inode().current, (int) position, n);
                if (shortWrite) {
                    throw new IOException("no space left on device");
                }
                return n;
            }
        }

        @Override
        public void sync() throws IOException {
            synchronized (FaultyLogFileSystem.this) {
                atomicStep();
                inode().durable = inode().current.clone();
                syncs++;
            }
        }

        @Override
        public long size() throws IOException {
            synchronized (FaultyLogFileSystem.this) {
                return inode().current.length;
            }
        }

        @Override
        public void setSize(long size) throws IOException {
            synchronized (FaultyLogFileSystem.this) {
                atomicStep();
                if (size < inode().current.length) {
                    inode().current = Arrays.copyOf(inode().current, (int) size);
                }
            }
        }

        @Override
        public MemorySegment map(long bytes, Arena arena) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void close() {
            inode = null;
        }
    }
}
