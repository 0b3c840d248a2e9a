/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.FileWindow;
import dev.nightjar.fs.ReadOnlyFileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import dev.nightjar.mvcc.storage.engine.SegmentScanner.Flaw;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentName;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the files of a closed log without changing them, and reports their content and all corruption. Not
 * thread-safe.
 *
 * <p>Each file is first checked on its own, so that one error does not hide the next. The log is then checked as a
 * whole, as recovery would.
 */
public final class LogCheck {

    private final FileSystem files;
    private final Path directory;
    private final Consumer<CheckResult> report;
    private final List<SegmentCheck> checks = new ArrayList<>();
    private final List<Finding> reported = new ArrayList<>();
    private final FileWindow window = new FileWindow(ByteOrder.LITTLE_ENDIAN);
    private long syncedPosition;

    private LogCheck(FileSystem files, Path directory, long syncedPosition, Consumer<CheckResult> report) {
        this.files = files;
        this.directory = directory;
        this.syncedPosition = syncedPosition;
        this.report = report;
    }

    /**
     * Checks the log of a store, except for the content of its index snapshot.
     *
     * @param root the store's directory
     * @return the log, which the caller closes; null if there is none or recovery would reject it
     */
    public static @Nullable ReadOnlyLog check(FileSystem files, Path root, Consumer<CheckResult> report)
            throws IOException {
        FileSystem readOnly = new ReadOnlyFileSystem(files);
        StoreDirectory.Inspection inspection;
        try {
            inspection = StoreDirectory.inspect(readOnly, root);
        } catch (CorruptStoreException e) {
            report.accept(new CheckResult("store", "the format file", List.of(Finding.of(e))));
            return null;
        }
        Path data = inspection.data();
        if (data == null) {
            report.accept(new CheckResult("store", "empty", inspection.findings()));
            return null;
        }
        report.accept(new CheckResult("store", "the segments are in " + data.getFileName(), inspection.findings()));
        long synced;
        try {
            synced = ReadOnlyLog.syncedPosition(readOnly, data);
        } catch (CorruptStoreException e) {
            report.accept(new CheckResult("store", "the corruption marker", List.of(Finding.of(e))));
            return null;
        }
        return new LogCheck(readOnly, data, synced, report).checkLog();
    }

    /**
     * Checks the segments, manifest and index snapshot checksums of a checkpoint.
     *
     * @return its applied index, or 0 if the manifest is unreadable
     */
    public static long checkCheckpoint(FileSystem files, Path checkpoint, Consumer<CheckResult> report)
            throws IOException {
        FileSystem readOnly = new ReadOnlyFileSystem(files);
        Checkpoint manifest;
        try {
            manifest = Checkpoint.read(readOnly, checkpoint);
        } catch (CorruptStoreException e) {
            report.accept(new CheckResult(name(checkpoint), "a checkpoint", List.of(Finding.of(e))));
            return 0;
        }
        new LogCheck(readOnly, checkpoint, manifest.endPosition(), report).checkCheckpoint(manifest);
        return manifest.last().appliedIndex();
    }

    /**
     * Verifies every byte of a checkpoint's segment on its own. Ignores other files.
     *
     * @param name the name that the file has in the checkpoint
     * @throws CorruptStoreException at the first flaw
     */
    public static void checkCheckpointFile(FileSystem files, String name, Path path, FileWindow window)
            throws IOException {
        SegmentName segment = SegmentName.parse(name);
        if (segment == null) {
            return;
        }
        SegmentCheck check = new SegmentCheck(segment, path, window);
        check.run(files, 0);
        // A checkpoint's segments have no preallocated space, so zeros at the end are lost frames.
        if (!check.flaws.isEmpty() || check.end != window.size()) {
            Flaw flaw = check.flaws.isEmpty()
                    ? new Flaw(check.end, "the end of the segment is missing")
                    : check.flaws.getFirst();
            throw new CorruptStoreException(Path.of(name), flaw.offset(), flaw.description());
        }
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    private @Nullable ReadOnlyLog checkLog() throws IOException {
        try {
            checkSegments();
            ReadOnlyLog log = ReadOnlyLog.openData(files, directory);
            reportResult("log", "applied up to " + describe(log.last()), unreported(log.findings()));
            return log;
        } catch (CorruptStoreException e) {
            reportResult("log", "all files", unreported(List.of(Finding.of(e))));
            return null;
        }
    }

    private void checkCheckpoint(Checkpoint manifest) throws IOException {
        List<Finding> findings = new ArrayList<>();
        try {
            checkSegments();
            findings.addAll(manifest.inspect(files, directory, null).findings());
        } catch (CorruptStoreException e) {
            findings.add(Finding.of(e));
        }
        checkIndexSnapshot(findings);
        reportResult(name(directory), "applied up to " + describe(manifest.last()), unreported(findings));
    }

    private void checkIndexSnapshot(List<Finding> findings) throws IOException {
        Path indexSnapshot = directory.resolve(IndexSnapshotManager.NAME);
        if (files.exists(indexSnapshot)) {
            try (IndexSnapshotReader reader = IndexSnapshotReader.open(files, indexSnapshot)) {
                while (reader.next() != null) {
                    // Reading a chunk verifies its checksum.
                }
            } catch (CorruptStoreException e) {
                findings.add(Finding.of(e));
            }
        }
    }

    private static String describe(FrameInfo info) {
        return "entry " + info.appliedIndex() + ", revision " + info.revision();
    }

    private void checkSegments() throws IOException {
        long storeId = 0;
        int sequence = 0;
        for (SegmentName name : Recovery.names(files, directory)) {
            if (name.firstSequence() <= sequence) {
                // Superseded by the preceding merged segment.
                continue;
            }
            SegmentCheck check = new SegmentCheck(name, name.in(directory), window);
            check.run(files, storeId);
            checks.add(check);
            syncedPosition = Math.max(syncedPosition, check.syncedPosition);
            SegmentHeader header = check.header;
            sequence = header == null ? name.firstSequence() : header.lastSequence();
            if (header != null) {
                storeId = header.storeId();
            }
        }
        for (SegmentCheck check : checks) {
            reportSegment(check);
        }
    }

    private void reportSegment(SegmentCheck check) {
        List<Finding> findings = new ArrayList<>();
        SegmentHeader header = check.header;
        int sequence = header == null ? check.name.firstSequence() : header.lastSequence();
        boolean isAlwaysDurable = check.name.merged() || (check == checks.getFirst() && header == null);
        for (Flaw flaw : check.flaws) {
            boolean wasDurable = isAlwaysDurable || syncedPosition > RecordAddress.position(sequence, flaw.offset());
            findings.add(
                    wasDurable
                            ? Finding.damage(check.path, flaw.offset(), flaw.description())
                            : Finding.repairable(check.path, flaw.offset(), flaw.description()));
        }
        reported.addAll(findings);
        String subject = name(directory) + "/" + name(check.path);
        reportResult(subject, check.frames + " frames, " + check.end + " bytes", findings);
    }

    private List<Finding> unreported(List<Finding> findings) {
        return findings.stream()
                .filter(finding -> reported.stream()
                        .noneMatch(known -> known.file().equals(finding.file())
                                && known.offset() == finding.offset()
                                && (known.isDamage() || !finding.isDamage())))
                .toList();
    }

    private void reportResult(String subject, String detail, List<Finding> findings) {
        report.accept(new CheckResult(subject, detail, findings));
    }

    /** Checks every byte of one segment file in isolation. Unlike {@link Recovery}, it continues after an error. */
    private static final class SegmentCheck {

        private final SegmentName name;
        private final Path path;
        private final FileWindow window;
        private final List<Flaw> flaws = new ArrayList<>();
        private @Nullable SegmentHeader header;
        private FrameInfo last = FrameInfo.INITIAL;
        private int frames;
        private long end = SegmentHeader.BYTES;
        private long syncedPosition;

        SegmentCheck(SegmentName name, Path path, FileWindow window) {
            this.name = name;
            this.path = path;
            this.window = window;
        }

        /** @param storeId the expected store ID, or 0 to accept the one in the header */
        void run(FileSystem files, long storeId) throws IOException {
            try (FileHandle file = files.open(path, OpenMode.READ)) {
                window.open(file, path.toString());
                checkContent(storeId);
            }
        }

        private void checkContent(long storeId) throws IOException {
            SegmentHeader found = SegmentHeader.decode(window.seek(0, SegmentHeader.BYTES), path);
            if (found == null) {
                flaws.add(new Flaw(0, "the segment header is damaged, or the file is not a segment"));
            } else if (!SegmentName.of(found).equals(name)) {
                flaws.add(new Flaw(0, "the segment header belongs to " + SegmentName.of(found)));
            } else if (storeId != 0 && found.storeId() != storeId) {
                flaws.add(new Flaw(0, "the segment belongs to another store"));
            } else {
                header = found;
                syncedPosition = found.syncedPosition();
                last = found.before();
            }
            if (name.merged()) {
                // Only durable segments are merged, so everything before this one was durable too.
                syncedPosition = Math.max(syncedPosition, RecordAddress.position(name.firstSequence(), 1));
            }
            long origin = header == null ? storeId : header.storeId();
            if (origin != 0) {
                checkFrames(origin);
            }
            if (header != null && header.isMerged() && flaws.isEmpty() && end != header.length()) {
                flaws.add(new Flaw(end, "the end of the segment is missing"));
            }
        }

        private void checkFrames(long storeId) throws IOException {
            boolean searching = false; // for the next valid frame header, after an invalid one
            for (long offset = SegmentHeader.BYTES; offset < window.size(); ) {
                FrameFormat.Header frame = FrameFormat.readHeader(window, offset, storeId, name.fileId());
                if (frame != null) {
                    checkFrame(offset, frame);
                    offset += frame.totalBytes();
                } else if (searching) {
                    offset++;
                } else if (window.isZeroFrom(offset)) {
                    return;
                } else {
                    flaws.add(new Flaw(offset++, "the frame header is damaged"));
                }
                searching = frame == null;
            }
        }

        private void checkFrame(long offset, FrameFormat.Header frame) throws IOException {
            syncedPosition = Math.max(syncedPosition, frame.syncedPosition());
            FrameInfo info = frame.info();
            if (!FrameFormat.isPayloadValid(window.seek(offset, frame.totalBytes()), frame, false)) {
                flaws.add(new Flaw(offset, "the frame does not match its checksum"));
            } else if (info.revision() < last.revision() || info.appliedIndex() < last.appliedIndex()) {
                flaws.add(new Flaw(offset, "the frame is older than the preceding frame"));
            } else {
                frames++;
                last = info;
                end = offset + frame.totalBytes();
            }
        }
    }
}
