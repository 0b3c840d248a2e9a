/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ReadOnlyFileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentName;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A consistent copy of the log, which serves as the Raft snapshot. It shares the log's files through hard links where
 * the file system allows it. This record is its manifest, the file {@code checkpoint}. The manifest is written last and
 * records where the log ends, so a missing or truncated segment is detected.
 *
 * @param endPosition log position of the end of the last segment
 * @param last the state after the last frame
 */
public record Checkpoint(long endPosition, FrameInfo last) {

    private static final String FILE = "checkpoint";
    private static final String END = "end";
    private static final String APPLIED_INDEX = "applied-index";
    private static final String APPLIED_TERM = "applied-term";
    private static final String REVISION = "revision";
    private static final String COMPACTED = "compacted-revision";
    private static final String DIGEST = "digest";
    private static final int COPY_BUFFER_BYTES = 1 << 20;

    /** Writes the manifest. The checkpoint's segments must be sealed and durable. */
    void complete(FileSystem files, Path directory) throws IOException {
        files.syncDirectory(directory);
        Map<String, String> values = new LinkedHashMap<>();
        values.put(END, HexFormat.of().toHexDigits(endPosition));
        values.put(APPLIED_INDEX, Long.toString(last.appliedIndex()));
        values.put(APPLIED_TERM, Long.toString(last.appliedTerm()));
        values.put(REVISION, Long.toString(last.revision()));
        values.put(COMPACTED, Long.toString(last.compactedRevision()));
        values.put(DIGEST, HexFormat.of().toHexDigits(last.digest()));
        TextFile.write(files, directory.resolve(FILE), FILE, values);
    }

    static Checkpoint read(FileSystem files, Path directory) throws IOException {
        Path path = directory.resolve(FILE);
        if (!files.exists(path)) {
            throw new CorruptStoreException(path, 0, "the file is missing: the checkpoint is not complete");
        }
        Map<String, String> values = TextFile.read(files, path, FILE);
        try {
            return new Checkpoint(
                    HexFormat.fromHexDigitsToLong(required(values, END)),
                    new FrameInfo(
                            Long.parseLong(required(values, APPLIED_INDEX)),
                            Long.parseLong(required(values, APPLIED_TERM)),
                            Long.parseLong(required(values, REVISION)),
                            Long.parseLong(required(values, COMPACTED)),
                            HexFormat.fromHexDigits(values.getOrDefault(DIGEST, "0"))));
        } catch (IllegalArgumentException e) {
            throw new CorruptStoreException(path, 0, "a field is missing or malformed");
        }
    }

    /** Returns the state at the end of a checkpoint according to its manifest, without verifying the segments. */
    public static FrameInfo endOf(FileSystem files, Path directory) throws IOException {
        return read(files, directory).last;
    }

    /**
     * Verifies every byte of a checkpoint's segments.
     *
     * @throws CorruptStoreException if a store would reject the checkpoint
     */
    public static void check(FileSystem files, Path directory) throws IOException {
        var _ = verify(files, directory, null);
    }

    /**
     * Verifies that the segments are complete and belong together. Like a start, this does not read the frames of those
     * that the index snapshot lists.
     *
     * @throws CorruptStoreException if a store would reject the checkpoint
     */
    public static void checkStructure(FileSystem files, Path directory) throws IOException {
        var _ = verifyStructure(files, directory);
    }

    private static Recovery.Result verifyStructure(FileSystem files, Path directory) throws IOException {
        try (IndexSnapshotReader indexSnapshot = IndexSnapshotManager.open(files, directory)) {
            return verify(files, directory, indexSnapshot == null ? null : indexSnapshot.header());
        }
    }

    /** Runs {@link Recovery#inspect} on the checkpoint. The returned segments are closed. */
    Recovery.Result inspect(FileSystem files, Path directory, @Nullable SnapshotHeader indexSnapshot)
            throws IOException {
        Recovery.Result result =
                Recovery.inspect(new ReadOnlyFileSystem(files), directory, endPosition, true, indexSnapshot);
        result.close();
        Segment end = result.segments().getLast();
        if (end.endPosition() != endPosition || !result.last().equals(last)) {
            throw new CorruptStoreException(end.path(), end.end(), "the log does not end where the checkpoint does");
        }
        return result;
    }

    /** Rejects a checkpoint that needs any repair, since its files are shared with the log that created it. */
    private static Recovery.Result verify(FileSystem files, Path checkpoint, @Nullable SnapshotHeader indexSnapshot)
            throws IOException {
        Recovery.Result inspection = read(files, checkpoint).inspect(files, checkpoint, indexSnapshot);
        if (!inspection.findings().isEmpty()) {
            Finding finding = inspection.findings().getFirst();
            throw new CorruptStoreException(Path.of(finding.file()), finding.offset(), finding.description());
        }
        return inspection;
    }

    /** Verifies a checkpoint's structure, and links or copies its files into a data directory that is not yet current. */
    static Path linkInto(FileSystem files, Path checkpoint, StoreDirectory store) throws IOException {
        Recovery.Result source = verifyStructure(files, checkpoint);
        Segment last = source.segments().getLast();
        Path data = store.createNext();
        for (Segment segment : source.segments()) {
            linkOrCopy(files, SegmentName.of(segment.header()).in(data), segment.path());
        }
        Path indexSnapshot = checkpoint.resolve(IndexSnapshotManager.NAME);
        if (files.exists(indexSnapshot)) {
            linkOrCopy(files, data.resolve(IndexSnapshotManager.NAME), indexSnapshot);
        }
        // Add an active segment, since shared files must never be appended to.
        SegmentHeader next = SegmentHeader.after(last, source.nextFileId(), source.last(), last.endPosition());
        Segment.create(files, data, next).seal();
        return data;
    }

    private static void linkOrCopy(FileSystem files, Path target, Path source) throws IOException {
        if (files.locksMappedFiles()) {
            copy(files, target, source);
            return;
        }
        try {
            files.link(target, source);
        } catch (IOException linkFailure) {
            try {
                copy(files, target, source);
            } catch (IOException e) {
                e.addSuppressed(linkFailure);
                throw e;
            }
        }
    }

    /**
     * Durably copies a file. Waits for space on a full disk, since a member cannot skip a snapshot that it has
     * accepted.
     */
    private static void copy(FileSystem files, Path target, Path source) throws IOException {
        try (FileHandle in = files.open(source, OpenMode.READ);
                FileHandle out = files.open(target, OpenMode.CREATE_NEW);
                Arena arena = Arena.ofConfined()) {
            ByteBuffer buffer = arena.allocate(COPY_BUFFER_BYTES).asByteBuffer();
            for (long offset = 0; in.readFully(buffer.clear(), offset) > 0; offset += buffer.limit()) {
                files.writeWithRetry(out, buffer.flip(), offset);
            }
            out.sync();
        }
    }

    private static String required(Map<String, String> values, String name) {
        String value = values.get(name);
        if (value == null) {
            throw new IllegalArgumentException(name);
        }
        return value;
    }
}
