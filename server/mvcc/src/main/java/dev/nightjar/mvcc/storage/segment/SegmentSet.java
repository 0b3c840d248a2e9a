/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.PageCache;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The current segments of an open log. The apply thread adds segments, the maintenance thread replaces them with merged
 * ones, and any thread may read. Each change publishes a new {@link SegmentTable}; the set holds one reference to the
 * current one.
 */
public final class SegmentSet {

    private final FileSystem files;
    private final Path dataDirectory;
    private final Unmapper unmapper;
    private final SegmentBacklog backlog = new SegmentBacklog(this::acquire, this::retain);
    private final ReleaseQueue releases = new ReleaseQueue();
    private volatile SegmentTable table;

    /** Earlier tables that may still have readers. */
    @GuardedBy("this")
    private final List<SegmentTable> earlier = new ArrayList<>();

    private final AtomicInteger nextFileId;
    /** Whether a segment has been added whose name may not be durable; set before the segment gets a frame. */
    private volatile boolean directoryDirty;

    private final Consumer<CorruptStoreException> corruptionListener;

    public SegmentSet(
            FileSystem files,
            Path dataDirectory,
            List<Segment> segments,
            int nextFileId,
            Executor background,
            Consumer<CorruptStoreException> corruptionListener) {
        this.corruptionListener = corruptionListener;
        segments.forEach(segment -> segment.onCorruption(corruptionListener));
        this.files = files;
        this.dataDirectory = dataDirectory;
        this.unmapper = new Unmapper(files, background);
        this.table = new SegmentTable(segments, List.of(), unmapper::onTableReleased);
        this.nextFileId = new AtomicInteger(nextFileId);
    }

    public Path dataDirectory() {
        return dataDirectory;
    }

    /** Returns the current table without retaining it. Safe for metadata, but not for mapped bytes. */
    public SegmentTable table() {
        return table;
    }

    /** Retains and returns the current table, which the caller closes. */
    public SegmentTable acquire() {
        PageCache.refresh();
        SegmentTable current = table;
        while (!current.tryRetain()) {
            current = table;
        }
        return current;
    }

    /** Maintenance thread only. */
    public ReleaseQueue releases() {
        return releases;
    }

    public Backlog backlog() {
        return backlog;
    }

    /** Returns a table that keeps only one of the current segments mapped. */
    private synchronized SegmentTable retain(Segment segment) {
        SegmentTable single = new SegmentTable(List.of(segment), List.of(), unmapper::onTableReleased);
        earlier.add(single);
        return single;
    }

    public int allocateFileId() {
        return nextFileId.getAndIncrement();
    }

    /** Returns the size of deleted files that are still mapped. */
    public long deletedBytes() {
        return unmapper.diskBytes();
    }

    public void syncDirectory() throws IOException {
        files.syncDirectory(dataDirectory);
    }

    /** Syncs the directory if a segment was added since the last call. */
    public void syncDirectoryIfDirty() throws IOException {
        if (directoryDirty) {
            directoryDirty = false;
            syncDirectory();
        }
    }

    /** Creates and publishes a new active segment. */
    public Segment add(SegmentHeader header, long targetBytes) throws IOException {
        Segment next = Segment.create(files, dataDirectory, header);
        try {
            next.mapWritten();
        } catch (IOException e) {
            discard(next);
            throw e;
        }
        next.preallocateUpTo(targetBytes);
        next.onCorruption(corruptionListener);
        directoryDirty = true;
        publish(before -> before.with(next)).close();
        return next;
    }

    /** Consolidates the mappings of a full segment into one. */
    public void remap(Segment full) throws IOException {
        Arena oldMapping = full.remap();
        SegmentTable before;
        synchronized (this) {
            before = publish(SegmentTable::copy);
            unmapper.add(oldMapping, earlierWith(full), 0, null);
        }
        before.close();
    }

    /**
     * Replaces the current table, and passes the segments that it loses to the unmapper.
     *
     * @return the previous table, which the caller closes outside the monitor
     */
    private synchronized SegmentTable publish(UnaryOperator<SegmentTable> change) {
        SegmentTable before = table;
        SegmentTable after = change.apply(before);
        table = after;
        earlier.removeIf(SegmentTable::isReleased);
        earlier.add(before);
        for (Segment segment : before.segments()) {
            if (!after.contains(segment)) {
                List<SegmentTable> tables = earlierWith(segment);
                tables.forEach(each -> each.markFileDeleted(segment));
                unmapper.add(
                        segment.mapping(), tables, segment.end(), files.locksMappedFiles() ? segment.path() : null);
            }
        }
        return before;
    }

    @GuardedBy("this")
    private List<SegmentTable> earlierWith(Segment segment) {
        return earlier.stream().filter(each -> each.contains(segment)).toList();
    }

    /** Creates the temporary output file of a merge. */
    public Segment createMerged(SegmentHeader header) throws IOException {
        return Segment.create(files, dataDirectory, header);
    }

    /** Closes and deletes a segment that was never published. */
    public void discard(Segment segment) throws IOException {
        segment.close();
        files.delete(segment.path());
    }

    /** Renames a complete merged segment and replaces its source segments with it. */
    public void install(Segment merged, List<Segment> sources) throws IOException {
        merged.finish(files);
        merged.onCorruption(corruptionListener);
        syncDirectory();
        backlog.beforeMerge(sources);
        publish(before -> before.replace(sources, merged)).close();
    }

    /**
     * Deletes the sources of a merge, once the index no longer points to them. Where mapped files cannot be deleted,
     * that happens after their last reader has finished.
     */
    public void retire(List<Segment> sources) throws IOException {
        sources.forEach(Segment::unload);
        publish(SegmentTable::withoutRetired).close();
        unmapper.unmapUnused();
        if (!files.locksMappedFiles()) {
            for (Segment segment : sources) {
                files.deleteGradually(segment.path());
            }
        }
    }

    /** Unmaps and closes all files without syncing, regardless of readers. */
    public void close() throws IOException {
        unmapper.unmapAll();
        Segment.closeAll(table.segments());
    }

    /** Closes all files without syncing. The mappings stay, but are unloaded. */
    public void closeFiles() throws IOException {
        SegmentTable all = table;
        for (int i = 0; i < all.count(); i++) {
            all.get(i).closeFile();
            all.get(i).unload();
        }
    }

    /**
     * Closes obsolete mappings as soon as no reader can use them. Thread-safe.
     *
     * <p>Readers count references on a whole {@link SegmentTable}, not on segments or records. A mapping becomes
     * obsolete when its segment is merged away or mapped again. From then on only readers of earlier tables that
     * contain the segment can use it, so it is closed when all those tables have been released.
     *
     * <p>Closing a shared arena takes a handshake with every thread of the JVM, and unmapping a deleted file frees its
     * blocks. The last reader may be an event loop, so this work runs on the background executor.
     */
    private static final class Unmapper {
        private static final Logger LOG = LoggerFactory.getLogger(Unmapper.class);

        private record Obsolete(
                Arena mapping,
                List<SegmentTable> tables,
                long diskBytes,
                @Nullable Path file) {}

        private final FileSystem files;
        private final Executor background;
        private final Deque<Obsolete> obsolete = new ConcurrentLinkedDeque<>();

        Unmapper(FileSystem files, Executor background) {
            this.files = files;
            this.background = background;
        }

        /**
         * Takes over a mapping that only readers of the given tables can still use.
         *
         * @param diskBytes the disk space that unmapping frees
         * @param file the file to delete afterwards, if any
         */
        void add(Arena mapping, List<SegmentTable> tables, long diskBytes, @Nullable Path file) {
            obsolete.add(new Obsolete(mapping, tables, diskBytes, file));
        }

        long diskBytes() {
            return obsolete.stream().mapToLong(Obsolete::diskBytes).sum();
        }

        /** Called after the last reference to a table has been released. */
        void onTableReleased() {
            if (!obsolete.isEmpty()) {
                try {
                    background.execute(this::unmapUnused);
                } catch (RejectedExecutionException e) {
                    LOG.debug("the store is closing, which unmaps all segments");
                }
            }
        }

        /** Closes the mappings whose tables have all been released. */
        void unmapUnused() {
            unmapIf(each -> each.tables.stream().allMatch(SegmentTable::isReleased));
        }

        /** Closes all mappings, including those in use. */
        void unmapAll() {
            unmapIf(_ -> true);
        }

        private synchronized void unmapIf(Predicate<Obsolete> due) {
            List<Path> unused = new ArrayList<>();
            // Newest first: once a file's last mapping is due, so are its earlier ones.
            for (Iterator<Obsolete> all = obsolete.descendingIterator(); all.hasNext(); ) {
                Obsolete next = all.next();
                if (due.test(next)) {
                    Segment.unmap(next.mapping);
                    all.remove();
                    if (next.file != null) {
                        unused.add(next.file);
                    }
                }
            }
            for (Path file : unused) {
                try {
                    files.delete(file);
                } catch (IOException e) {
                    LOG.warn("failed to delete an obsolete segment; will retry at the next start: {}", e.toString());
                }
            }
        }
    }
}
