/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import dev.nightjar.common.fs.FileSystem;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * The segments of an open log and the names of their files. The apply thread adds a new one, maintenance puts packed
 * ones in the place of others; any thread reads the table. The set holds one reference to the current
 * table and releases it when it publishes the next.
 */
final class SegmentSet {

    private final FileSystem files;
    private final Path data;
    private final Unmapper unmapper;
    private volatile SegmentTable table;

    /** Earlier tables that may still have readers. Guarded by this. */
    private final List<SegmentTable> earlier = new ArrayList<>();

    private final AtomicInteger nextFileId;
    /** Whether a segment has been added whose name may not be durable; set before the segment gets a frame. */
    private volatile boolean namesChanged;

    private final Consumer<CorruptStoreException> corruptionListener;

    SegmentSet(
            FileSystem files,
            Path data,
            Recovery.Result recovered,
            Executor background,
            Consumer<CorruptStoreException> corruptionListener) {
        this.corruptionListener = corruptionListener;
        recovered.segments().forEach(segment -> segment.onCorruption(corruptionListener));
        this.files = files;
        this.data = data;
        this.unmapper = new Unmapper(background);
        this.table = new SegmentTable(recovered.segments(), List.of(), unmapper::tableReleased);
        this.nextFileId = new AtomicInteger(recovered.nextFileId());
    }

    /** Where the files are. */
    Path data() {
        return data;
    }

    /** The current table without a reference: for metadata, not for mapped bytes. */
    SegmentTable table() {
        return table;
    }

    /** The current table with a reference, which the caller closes. */
    SegmentTable acquire() {
        SegmentTable current = table;
        while (!current.tryRetain()) {
            current = table;
        }
        return current;
    }

    /** An id that no file has or had. */
    int takeFileId() {
        return nextFileId.getAndIncrement();
    }

    /** Bytes of all segments, without the room ahead of the frames. */
    long sizeBytes() {
        SegmentTable all = table;
        long bytes = 0;
        for (int i = 0; i < all.count(); i++) {
            bytes += all.get(i).end();
        }
        return bytes;
    }

    /** Bytes of deleted files that the disk still has to keep. */
    long removedBytes() {
        return unmapper.diskBytes();
    }

    /** Makes the names of all files durable. */
    void syncNames() throws IOException {
        files.syncDirectory(data);
    }

    /** Makes the names of segments added since the last call durable. */
    void syncChangedNames() throws IOException {
        if (namesChanged) {
            namesChanged = false;
            syncNames();
        }
    }

    /** Adds an empty segment behind all others. */
    Segment add(SegmentHeader header, long targetBytes) throws IOException {
        Segment next = Segment.create(files, data.resolve(SegmentName.of(header).toString()), header);
        try {
            next.mapWritten();
        } catch (IOException e) {
            next.close();
            files.delete(next.path());
            throw e;
        }
        next.growTo(targetBytes);
        next.onCorruption(corruptionListener);
        namesChanged = true;
        publish(before -> before.with(next)).close();
        return next;
    }

    /** Leaves a full segment with a single mapping. */
    void remap(Segment full) throws IOException {
        Arena outgrown = full.remap();
        SegmentTable before;
        synchronized (this) {
            before = publish(SegmentTable::copy);
            unmapper.add(outgrown, earlierWith(full), 0);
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
                tables.forEach(SegmentTable::markFileDeleted);
                unmapper.add(segment.mapping(), tables, segment.end());
            }
        }
        return before;
    }

    private List<SegmentTable> earlierWith(Segment segment) {
        return earlier.stream().filter(each -> each.contains(segment)).toList();
    }

    /** A file for the packed form of some segments, under a temporary name. */
    Segment createPacked(SegmentHeader header) throws IOException {
        return Segment.create(files, data.resolve(SegmentName.of(header) + Recovery.TEMPORARY), header);
    }

    /** Gives a complete packed file its name and lets it take the place of the segments that it was made of. */
    void install(Segment packed, SegmentHeader header, List<Segment> run) throws IOException {
        packed.finish(header, files, data.resolve(SegmentName.of(header).toString()));
        packed.onCorruption(corruptionListener);
        syncNames();
        publish(before -> before.replace(run, packed)).close();
    }

    /** Removes segments whose content is in a packed file and whose places nobody has any more. */
    void retire(List<Segment> run) throws IOException {
        publish(SegmentTable::withoutRetired).close();
        unmapper.unmapUnused();
        for (Segment segment : run) {
            files.delete(segment.path());
        }
    }

    /** Unmaps and closes all files as they are, regardless of readers. */
    void close() throws IOException {
        unmapper.unmapAll();
        Segment.closeAll(table.segments());
    }

    /** Closes all files as they are; the mappings stay. */
    void closeFiles() throws IOException {
        SegmentTable all = table;
        for (int i = 0; i < all.count(); i++) {
            all.get(i).closeFile();
        }
    }
}
