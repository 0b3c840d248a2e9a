/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * A simulated disk for the Raft log and the store of a {@link LocalMember}, with fault injection. Thread-safe.
 *
 * <p>Tracks the unsynced changes of each file, so that a simulated power loss can roll them back. In a temporary
 * directory a sync only updates that record and skips the real fsync, which keeps tests fast.
 */
public final class LocalDisk {
    private final Path directory;
    private final boolean persistent;
    private final Map<Path, UnsyncedChanges> files = new ConcurrentHashMap<>();
    private final LocalPageCache pageCache = new LocalPageCache();

    /** The maximum total size of the directory. */
    @GuardedBy("this")
    private long capacityBytes = Long.MAX_VALUE;

    @GuardedBy("this")
    private long syncDelayNanos;

    @GuardedBy("this")
    private boolean nextSyncFails;

    @GuardedBy("this")
    private boolean frozen;

    @GuardedBy("this")
    private boolean storeFrozen;

    @GuardedBy("this")
    private boolean poweredOff;

    /** @param persistent whether syncs are passed on to the real file system */
    LocalDisk(Path directory, boolean persistent) {
        this.directory = directory;
        this.persistent = persistent;
    }

    /** Limits the capacity to the current usage. Files can then grow only into space that the member frees. */
    public synchronized void fill() {
        capacityBytes = usedBytes();
    }

    /** Adds latency to every sync. */
    public synchronized void slowDown(Duration sync) {
        syncDelayNanos = sync.toNanos();
    }

    /** Blocks every write and sync until {@link #repair}, as {@code fsfreeze} does. Reads still work. */
    public synchronized void freeze() {
        frozen = true;
    }

    /** Blocks only writes to the store until {@link #repair}, as when the log is on another disk. */
    public synchronized void freezeStore() {
        storeFrozen = true;
    }

    /**
     * Fails the next sync of a Raft log segment. The member then stops, because the file contents are undefined after a
     * failed fsync. Files that are written in the background and discarded on failure are not affected.
     */
    public synchronized void failNextSync() {
        nextSyncFails = true;
    }

    /** Returns the page cache, which injects read faults. */
    public LocalPageCache pageCache() {
        return pageCache;
    }

    /** Clears all injected faults. */
    public synchronized void repair() {
        pageCache.repair();
        capacityBytes = Long.MAX_VALUE;
        syncDelayNanos = 0;
        nextSyncFails = false;
        frozen = false;
        storeFrozen = false;
        notifyAll();
    }

    /** Fails all writes and syncs until {@link #restorePower}. */
    synchronized void cutPower() {
        repair();
        poweredOff = true;
    }

    /** Rolls back all unsynced changes. The files must no longer be in use. */
    synchronized void restorePower() {
        try {
            for (Map.Entry<Path, UnsyncedChanges> file : files.entrySet()) {
                if (Files.exists(file.getKey())) {
                    file.getValue().rollBack(file.getKey());
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        files.clear();
        poweredOff = false;
    }

    MemberDisk asMemberDisk() {
        return new MemberDisk() {
            @Override
            public FileSystem log(Predicate<IOException> spaceReclaimer) {
                return new LocalFileSystem(LocalDisk.this, FileSystem.real(spaceReclaimer), false);
            }

            @Override
            public FileSystem store(Predicate<IOException> spaceReclaimer) {
                return new LocalFileSystem(LocalDisk.this, FileSystem.real(spaceReclaimer), true);
            }
        };
    }

    synchronized long usableBytes() {
        return capacityBytes == Long.MAX_VALUE ? Long.MAX_VALUE : Math.max(0, capacityBytes - usedBytes());
    }

    private long usedBytes() {
        try {
            return TemporaryFiles.totalBytes(directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    // Called by LocalFileSystem

    /** Returns the undo log of a file. */
    UnsyncedChanges changesOf(Path file) {
        return files.computeIfAbsent(file, _ -> new UnsyncedChanges());
    }

    void onRename(Path from, Path to) {
        for (Path file : List.copyOf(files.keySet())) {
            UnsyncedChanges changes = file.startsWith(from) ? files.remove(file) : null; // a directory moves its files
            if (changes != null) {
                files.put(to.resolve(from.relativize(file)), changes);
            }
        }
    }

    void onLink(Path link, Path existing) {
        files.put(link, changesOf(existing));
    }

    void onDelete(Path file) {
        files.remove(file);
    }

    /** Applies the injected faults. Must be called before every modification, with the resulting growth of the file. */
    synchronized void beforeChange(long growthBytes) throws IOException {
        awaitUnfrozen(false);
        if (poweredOff) {
            throw new IOException("simulated power loss");
        }
        if (growthBytes > 0 && usableBytes() < growthBytes) {
            throw new IOException("No space left on device");
        }
    }

    /** Blocks while the disk, or the part of it that is written, is frozen. */
    synchronized void awaitUnfrozen(boolean store) throws IOException {
        try {
            while (frozen || (store && storeFrozen)) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while the disk was frozen");
        }
    }

    synchronized void beforeLogSegmentSync() throws IOException {
        if (nextSyncFails) {
            nextSyncFails = false;
            throw new IOException("Input/output error");
        }
    }

    /** Syncs a file or a directory. */
    @FunctionalInterface
    interface Sync {
        void run() throws IOException;
    }

    /** Syncs a file, and marks the changes made before this call as durable. */
    void sync(UnsyncedChanges changes, Sync real) throws IOException {
        int before = changes.count();
        sync(real);
        changes.markSynced(before);
    }

    void sync(Sync real) throws IOException {
        awaitSyncDelay();
        beforeChange(0);
        if (persistent) {
            real.run();
        }
    }

    private synchronized void awaitSyncDelay() throws IOException {
        long deadline = System.nanoTime() + syncDelayNanos;
        try {
            // repair() ends the wait early.
            for (long remaining = syncDelayNanos;
                    remaining > 0 && syncDelayNanos > 0;
                    remaining = deadline - System.nanoTime()) {
                TimeUnit.NANOSECONDS.timedWait(this, remaining);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted in a sync");
        }
    }
}
