/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.log;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.ReadOnlyFileSystem;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.FrameFormat;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.ImageReader;
import dev.nightjar.core.storage.RecordAddress;
import dev.nightjar.core.storage.log.CheckResult.Finding;
import dev.nightjar.core.storage.log.SegmentScanner.Flaw;
import dev.nightjar.core.storage.segment.SegmentHeader;
import dev.nightjar.core.storage.segment.SegmentName;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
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
    public static @Nullable StoredLog check(FileSystem files, Path root, Consumer<CheckResult> report)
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
            synced = StoredLog.syncedPosition(readOnly, data);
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
    public static long checkCheckpoint(FileSystem files, Path checkCheckpoint, Consumer<CheckResult> report)
            throws IOException {
        FileSystem readOnly = new ReadOnlyFileSystem(files);
        Checkpoint manifest;
        try {
            manifest = Checkpoint.read(readOnly, checkCheckpoint);
        } catch (CorruptStoreException e) {
            report.accept(new CheckResult(name(checkCheckpoint), "a checkpoint", List.of(Finding.of(e))));
            return 0;
        }
        new LogCheck(readOnly, checkCheckpoint, manifest.endPosition(), report).checkCheckpoint(manifest);
        return manifest.last().appliedIndex();
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    private @Nullable StoredLog checkLog() throws IOException {
        try {
            checkSegments();
            StoredLog checkLog = StoredLog.openData(files, directory);
            reportResult("log", "applied up to " + describe(checkLog.last()), unreported(checkLog.findings()));
            return checkLog;
        } catch (CorruptStoreException e) {
            reportResult("log", "as a whole", unreported(List.of(Finding.of(e))));
            return null;
        }
    }

    private void checkCheckpoint(Checkpoint manifest) throws IOException {
        List<Finding> findings = new ArrayList<>();
        try {
            checkSegments();
            findings.addAll(manifest.inspect(files, directory).findings());
        } catch (CorruptStoreException e) {
            findings.add(Finding.of(e));
        }
        checkIndexSnapshot(findings);
        reportResult(name(directory), "applied up to " + describe(manifest.last()), unreported(findings));
    }

    private void checkIndexSnapshot(List<Finding> findings) throws IOException {
        Path indexSnapshot = directory.resolve(IndexSnapshotManager.NAME);
        if (files.exists(indexSnapshot)) {
            try (ImageReader reader = ImageReader.open(files, indexSnapshot)) {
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
            SegmentCheck check = SegmentCheck.check(files, directory, name, storeId);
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
        private final List<Flaw> flaws = new ArrayList<>();
        private @Nullable SegmentHeader header;
        private FrameInfo last = FrameInfo.FRESH;
        private int frames;
        private long end = SegmentHeader.BYTES;
        private long syncedPosition;

        private SegmentCheck(SegmentName name, Path path) {
            this.name = name;
            this.path = path;
        }

        /** @param storeId the expected store ID, or 0 to accept the one in the header */
        static SegmentCheck check(FileSystem files, Path directory, SegmentName name, long storeId) throws IOException {
            Path path = name.in(directory);
            SegmentCheck check = new SegmentCheck(name, path);
            try (Arena arena = Arena.ofConfined()) {
                check.read(Recovery.readFile(files, path, arena), storeId);
            }
            return check;
        }

        private void read(MemorySegment content, long storeId) throws IOException {
            SegmentHeader findings = SegmentHeader.decode(content, path);
            if (findings == null) {
                flaws.add(new Flaw(0, "the segment header is damaged or foreign"));
            } else if (!SegmentName.of(findings).equals(name)) {
                flaws.add(new Flaw(0, "the segment header belongs to " + SegmentName.of(findings)));
            } else if (storeId != 0 && findings.storeId() != storeId) {
                flaws.add(new Flaw(0, "the segment belongs to another store"));
            } else {
                header = findings;
                syncedPosition = findings.syncedPosition();
                last = findings.before();
            }
            if (name.merged()) {
                // Only durable segments are merged, so everything before this one was durable too.
                syncedPosition = Math.max(syncedPosition, RecordAddress.position(name.firstSequence(), 1));
            }
            long origin = header == null ? storeId : header.storeId();
            if (origin != 0) {
                frames(content, origin);
            }
            if (header != null && header.isMerged() && flaws.isEmpty() && end != header.length()) {
                flaws.add(new Flaw(end, "the end is missing"));
            }
        }

        private void frames(MemorySegment content, long storeId) {
            long offset = SegmentHeader.BYTES;
            while (offset < content.byteSize()) {
                FrameFormat.Header frame = FrameFormat.readHeader(content, offset, origin(storeId, offset));
                if (frame != null) {
                    offset = frame(content, offset, frame);
                } else if (Recovery.isZero(content, offset)) {
                    return;
                } else {
                    flaws.add(new Flaw(offset, "the frame header is damaged"));
                    offset = next(content, offset + 1, storeId);
                }
            }
        }

        /** Checks a frame and returns the offset after it. */
        private long frame(MemorySegment content, long offset, FrameFormat.Header frame) {
            syncedPosition = Math.max(syncedPosition, frame.syncedPosition());
            FrameInfo info = frame.info();
            if (!FrameFormat.isPayloadValid(content, offset, frame)) {
                flaws.add(new Flaw(offset, "the frame does not match its checksum"));
            } else if (info.revision() < last.revision() || info.appliedIndex() < last.appliedIndex()) {
                flaws.add(new Flaw(offset, "the frame is older than the one before"));
            } else {
                frames++;
                last = info;
                end = offset + frame.totalBytes();
            }
            return offset + frame.totalBytes();
        }

        /** Returns the offset of the next valid frame header, or the file size if there is none. */
        private long next(MemorySegment content, long from, long storeId) {
            for (long offset = from; offset <= content.byteSize() - FrameFormat.HEADER_BYTES; offset++) {
                if (FrameFormat.readHeader(content, offset, origin(storeId, offset)) != null) {
                    return offset;
                }
            }
            return content.byteSize();
        }

        private FrameFormat.Origin origin(long storeId, long offset) {
            return new FrameFormat.Origin(storeId, RecordAddress.of(name.fileId(), offset));
        }
    }
}
