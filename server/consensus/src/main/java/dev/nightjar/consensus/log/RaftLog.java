/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.RaftLogCheck;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.ReadOnlyFileSystem;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Raft log: the contiguous entries {@code firstIndex} to {@code lastIndex}, stored in segment files. Modified only
 * by JRaft's log thread; any thread may call {@link #read}, {@link #firstIndex} and {@link #lastIndex}.
 *
 * <p>The first failed write or fsync fails the log permanently, because the state on disk is then unknown and a later
 * successful fsync would prove nothing.
 */
public final class RaftLog implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(RaftLog.class);

    private final SegmentDirectory directory;
    private final SegmentPreallocator preallocator;
    private final GroupWriter writer;
    private final ReadAhead readAhead = new ReadAhead();
    private final Executor background;

    /** In log order and never empty. Copy-on-write. */
    private volatile List<RaftSegment> segments;

    private volatile long firstIndex;
    private final long recoveredTerm;
    private volatile long lastTerm;
    private volatile @Nullable Throwable failure;

    /** The chain of background deletions. */
    private CompletableFuture<Void> deletions = CompletableFuture.completedFuture(null);

    private RaftLog(
            FileSystem files,
            SegmentDirectory directory,
            SegmentPreallocator preallocator,
            LogOptions options,
            List<RaftSegment> recovered,
            long lastTerm) {
        this.directory = directory;
        this.preallocator = preallocator;
        this.writer = new GroupWriter(files, options);
        this.background = options.background();
        this.segments = List.copyOf(recovered);
        this.recoveredTerm = lastTerm;
        this.lastTerm = lastTerm;
        this.firstIndex = directory.firstIndex();
    }

    /**
     * Opens the log in an existing directory, or creates an empty one whose next index is 1.
     *
     * @param listener receives, in order, the entries whose type is not {@link LogRecord#COMMAND}
     * @throws LogCorruptException if a file is corrupt in a way that a crash cannot explain
     */
    public static RaftLog open(FileSystem files, Path path, LogOptions options, Consumer<LogRecord> listener)
            throws IOException {
        SegmentPreallocator preallocator = new SegmentPreallocator(files, path, options.background());
        SegmentDirectory directory = new SegmentDirectory(files, path, options, preallocator);
        boolean opened = false;
        try {
            List<RaftSegment> all = directory.open();
            long lastTerm = recover(all, directory, listener);
            opened = true;
            directory.forgetOpened();
            return new RaftLog(files, directory, preallocator, options, all, lastTerm);
        } finally {
            if (!opened) {
                preallocator.close();
                directory.closeOpened();
            }
        }
    }

    /** Returns whether any of these file names belongs to a log, complete or not. */
    public static boolean containsLog(Collection<String> names) {
        return names.stream().anyMatch(SegmentDirectory::isLogFile);
    }

    /** Returns whether a log creates a file of this name in its directory. It ignores all other files. */
    public static boolean isOwnName(String name) {
        return SegmentDirectory.isOwnName(name);
    }

    /**
     * Opens an existing log read-only. The repairs that {@link #open} would make are passed to {@code repairs} instead.
     */
    public static RaftLog check(Path directory, Consumer<RaftLogCheck.Repair> repairs) throws IOException {
        LogOptions options =
                new LogOptions(LogOptions.MAX_SEGMENT_BYTES, false, () -> 0, LogObserver.NONE, Runnable::run);
        return open(new DryRunFileSystem(repairs), directory, options, entry -> {});
    }

    private static long recover(List<RaftSegment> all, SegmentDirectory directory, Consumer<LogRecord> listener)
            throws IOException {
        long term = 0;
        for (int i = 0; i < all.size(); i++) {
            RaftSegment segment = all.get(i);
            boolean isLast = i == all.size() - 1;
            term = new SegmentRecovery(segment, directory.describe(segment), term, listener).recover(isLast);
            if (!isLast && segment.lastIndex() + 1 != all.get(i + 1).firstIndex()) {
                throw new LogCorruptException(
                        directory.describe(segment),
                        segment.endOffset(),
                        "entry " + (segment.lastIndex() + 1) + " is missing");
            }
        }
        RaftSegment last = all.getLast();
        if (last.lastIndex() < directory.firstIndex() - 1) {
            throw new LogCorruptException(
                    directory.describe(last), last.endOffset(), "entry " + (last.lastIndex() + 1) + " is missing");
        }
        return term;
    }

    /**
     * Makes the log durable as {@link #open} found it. A killed process may have left its last group or rename in the
     * page cache only, and a member acknowledges the entries that it already has without writing them again.
     */
    public void syncRecovered() throws IOException {
        mutate(() -> {
            segments.getLast().file.sync();
            directory.sync();
        });
    }

    /** Returns the index of the oldest entry, or {@code lastIndex() + 1} if the log is empty. */
    public long firstIndex() {
        return firstIndex;
    }

    public long lastIndex() {
        return segments.getLast().lastIndex();
    }

    /** Returns the term of the last entry when the log was opened, or 0 if there was none. */
    public long recoveredTerm() {
        return recoveredTerm;
    }

    /** Returns the term of the most recently appended entry. Truncation does not lower it. */
    public long lastTerm() {
        return lastTerm;
    }

    /** Returns an entry, or null if it is not in the log. */
    public @Nullable LogRecord read(long index) throws IOException {
        List<RaftSegment> all = segments;
        int i = all.size() - 1;
        while (i > 0 && all.get(i).firstIndex() > index) {
            i--;
        }
        RaftSegment segment = all.get(i);
        long offset = segment.offsetOf(index);
        if (offset < 0) {
            return null;
        }
        try {
            return readAhead.read(segment, offset, index, () -> directory.describe(segment));
        } catch (IOException e) {
            if (index < firstIndex) {
                return null; // the segment was deleted concurrently
            }
            throw e;
        }
    }

    /**
     * Durably appends entries that follow {@link #lastIndex}. On failure, none of them is known to be durable and the
     * log rejects further changes.
     */
    public void append(List<LogRecord> entries) throws IOException {
        mutate(() -> {
            RaftSegment tail = segments.getLast();
            long next = tail.lastIndex() + 1;
            directory.recordLast(tail);
            writer.begin(tail.endOffset());
            for (LogRecord entry : entries) {
                if (entry.index() != next++) {
                    throw new IllegalArgumentException("expected entry " + (next - 1) + ", got " + entry.index());
                }
                if (!tail.fits(
                        writer.position(), LogRecord.sizeOf(entry.payload().remaining()))) {
                    writer.finish(tail);
                    tail = roll(tail);
                    directory.recordLast(tail);
                    writer.begin(tail.endOffset());
                }
                writer.add(tail, entry);
            }
            writer.finish(tail);
            if (!entries.isEmpty()) {
                lastTerm = entries.getLast().term();
            }
            if (tail.endOffset() > tail.limitBytes() / 2) {
                directory.preallocateNext(tail.limitBytes());
            }
        });
    }

    private RaftSegment roll(RaftSegment full) throws IOException {
        RaftSegment next = directory.createNext(full.lastIndex() + 1, full.limitBytes());
        List<RaftSegment> all = new ArrayList<>(segments);
        all.add(next);
        segments = List.copyOf(all);
        return next;
    }

    /**
     * Durably removes the entries below {@code index}. If none remains, the next entry is {@code index}.
     *
     * <p>Their segments are deleted by the next call or the next start, so that reads in progress still succeed. If no
     * entry remains they are deleted at once.
     */
    public void truncatePrefix(long index) throws IOException {
        if (index > lastIndex() + 1) {
            reset(index);
            return;
        }
        mutate(() -> {
            if (index <= firstIndex) {
                return;
            }
            RaftSegment tail = segments.getLast();
            boolean emptied = index > tail.lastIndex();
            if (emptied && tail.endOffset() > LogOptions.FIRST_SEGMENT_BYTES) {
                // Otherwise the segment would hold its space until the next append, which a full disk may never allow.
                roll(tail);
            }
            directory.setFirstIndex(index);
            List<RaftSegment> kept = new ArrayList<>(segments);
            List<RaftSegment> obsolete = new ArrayList<>();
            while (kept.size() > 1 && kept.get(1).firstIndex() <= (emptied ? index : firstIndex)) {
                obsolete.add(kept.removeFirst());
            }
            firstIndex = index;
            segments = List.copyOf(kept);
            deleteInBackground(obsolete);
        });
    }

    /** Durably removes the entries after {@code index}. */
    public void truncateSuffix(long index) throws IOException {
        if (index < firstIndex - 1) {
            throw new IllegalArgumentException("cannot keep entry " + index + " of a log that starts at " + firstIndex);
        }
        mutate(() -> {
            List<RaftSegment> kept = new ArrayList<>(segments);
            while (kept.size() > 1 && kept.getLast().firstIndex() > index) {
                RaftSegment removed = kept.removeLast();
                directory.recordLast(kept.getLast());
                segments = List.copyOf(kept);
                readAhead.evict(removed);
                directory.delete(removed);
            }
            kept.getLast().truncateSuffix(index);
        });
    }

    /** Durably removes all entries. The next entry is {@code index}. */
    public void reset(long index) throws IOException {
        mutate(() -> {
            List<RaftSegment> obsolete = segments;
            segments = List.of(directory.reset(index));
            firstIndex = index;
            deleteInBackground(obsolete);
        });
    }

    /**
     * Deletes obsolete segments in the background, oldest first. After a crash, the next start deletes the remainder.
     */
    private void deleteInBackground(List<RaftSegment> obsolete) {
        deletions = deletions.thenRunAsync(
                () -> {
                    try {
                        for (RaftSegment segment : obsolete) {
                            readAhead.evict(segment);
                            directory.deleteGradually(segment);
                        }
                    } catch (IOException e) {
                        LOG.warn("failed to delete an obsolete log segment: {}", e.toString());
                    }
                },
                background);
    }

    private void mutate(Mutation mutation) throws IOException {
        Throwable earlier = failure;
        if (earlier != null) {
            throw new IOException("the log has already failed", earlier);
        }
        try {
            mutation.run();
        } catch (IOException | RuntimeException | Error e) {
            failure = e;
            throw e;
        }
    }

    private interface Mutation {
        void run() throws IOException;
    }

    @Override
    public void close() throws IOException {
        try {
            preallocator.close();
            deletions.join();
        } finally {
            for (RaftSegment segment : segments) {
                segment.close();
            }
        }
    }

    /** Lets log recovery run without changing anything: truncations and deletions are reported instead of executed. */
    private static final class DryRunFileSystem extends ForwardingFileSystem {
        private final Consumer<RaftLogCheck.Repair> repairs;

        DryRunFileSystem(Consumer<RaftLogCheck.Repair> repairs) {
            super(new ReadOnlyFileSystem(FileSystem.real()));
            this.repairs = repairs;
        }

        @Override
        public FileHandle open(Path path, OpenMode mode) throws IOException {
            if (mode.creates()) {
                throw new NoSuchFileException(String.valueOf(path.getParent()), null, "no Raft log found");
            }
            return new ForwardingFile(path, delegate.open(path, mode)) {
                @Override
                public void setSize(long bytes) {
                    repairs.accept(new RaftLogCheck.Repair(path.toString(), bytes, "torn write"));
                }

                @Override
                public void sync() {}
            };
        }

        @Override
        public void delete(Path path) {
            repairs.accept(new RaftLogCheck.Repair(path.toString(), 0, "obsolete segment"));
        }

        @Override
        public void syncDirectory(Path directory) {}
    }
}
