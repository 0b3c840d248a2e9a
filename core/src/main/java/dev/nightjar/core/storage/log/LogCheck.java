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
import dev.nightjar.core.storage.Place;
import dev.nightjar.core.storage.log.CheckResult.Finding;
import dev.nightjar.core.storage.log.SegmentScans.Flaw;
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
    private final List<SegmentWalk> walks = new ArrayList<>();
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
        FileSystem looking = new ReadOnlyFileSystem(files);
        StoreDirectory.Look look;
        try {
            look = StoreDirectory.look(looking, root);
        } catch (CorruptStoreException e) {
            report.accept(new CheckResult("store", "the format file", List.of(Finding.of(e))));
            return null;
        }
        Path data = look.data();
        if (data == null) {
            report.accept(new CheckResult("store", "empty", look.findings()));
            return null;
        }
        report.accept(new CheckResult("store", "the segments are in " + data.getFileName(), look.findings()));
        long synced;
        try {
            synced = StoredLog.syncedPosition(looking, data);
        } catch (CorruptStoreException e) {
            report.accept(new CheckResult("store", "the corruption marker", List.of(Finding.of(e))));
            return null;
        }
        return new LogCheck(looking, data, synced, report).log();
    }

    /**
     * Checks the segments, manifest and index snapshot checksums of a checkpoint.
     *
     * @return its applied index, or 0 if the manifest is unreadable
     */
    public static long checkCheckpoint(FileSystem files, Path checkpoint, Consumer<CheckResult> report)
            throws IOException {
        FileSystem looking = new ReadOnlyFileSystem(files);
        Checkpoint manifest;
        try {
            manifest = Checkpoint.read(looking, checkpoint);
        } catch (CorruptStoreException e) {
            report.accept(new CheckResult(name(checkpoint), "a checkpoint", List.of(Finding.of(e))));
            return 0;
        }
        new LogCheck(looking, checkpoint, manifest.endPosition(), report).checkpoint(manifest);
        return manifest.last().appliedIndex();
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    private @Nullable StoredLog log() throws IOException {
        try {
            walkAll();
            StoredLog log = StoredLog.inData(files, directory);
            result("log", "applied up to " + text(log.last()), unreported(log.findings()));
            return log;
        } catch (CorruptStoreException e) {
            result("log", "as a whole", unreported(List.of(Finding.of(e))));
            return null;
        }
    }

    private void checkpoint(Checkpoint manifest) throws IOException {
        List<Finding> found = new ArrayList<>();
        try {
            walkAll();
            found.addAll(manifest.inspect(files, directory).findings());
        } catch (CorruptStoreException e) {
            found.add(Finding.of(e));
        }
        readImage(found);
        result(name(directory), "applied up to " + text(manifest.last()), unreported(found));
    }

    private void readImage(List<Finding> found) throws IOException {
        Path image = directory.resolve(Images.NAME);
        if (files.exists(image)) {
            try (ImageReader reader = ImageReader.open(files, image)) {
                while (reader.next() != null) {
                    // Reading a chunk verifies its checksum.
                }
            } catch (CorruptStoreException e) {
                found.add(Finding.of(e));
            }
        }
    }

    private static String text(FrameInfo info) {
        return "entry " + info.appliedIndex() + ", revision " + info.revision();
    }

    private void walkAll() throws IOException {
        long storeId = 0;
        int sequence = 0;
        for (SegmentName name : Recovery.names(files, directory)) {
            if (name.firstSequence() <= sequence) {
                // Superseded by the preceding merged segment.
                continue;
            }
            SegmentWalk walk = SegmentWalk.walk(files, directory, name, storeId);
            walks.add(walk);
            syncedPosition = Math.max(syncedPosition, walk.syncedPosition);
            SegmentHeader header = walk.header;
            sequence = header == null ? name.firstSequence() : header.lastSequence();
            if (header != null) {
                storeId = header.storeId();
            }
        }
        for (SegmentWalk walk : walks) {
            tell(walk);
        }
    }

    private void tell(SegmentWalk walk) {
        List<Finding> found = new ArrayList<>();
        SegmentHeader header = walk.header;
        int sequence = header == null ? walk.name.firstSequence() : header.lastSequence();
        boolean isAlwaysDurable = walk.name.packed() || (walk == walks.getFirst() && header == null);
        for (Flaw flaw : walk.flaws) {
            boolean wasDurable = isAlwaysDurable || syncedPosition > Place.position(sequence, flaw.offset());
            found.add(
                    wasDurable
                            ? Finding.damage(walk.path, flaw.offset(), flaw.what())
                            : Finding.cutAtStart(walk.path, flaw.offset(), flaw.what()));
        }
        reported.addAll(found);
        String subject = name(directory) + "/" + name(walk.path);
        result(subject, walk.frames + " frames, " + walk.end + " bytes", found);
    }

    private List<Finding> unreported(List<Finding> findings) {
        return findings.stream()
                .filter(finding -> reported.stream()
                        .noneMatch(known -> known.file().equals(finding.file())
                                && known.offset() == finding.offset()
                                && (known.isDamage() || !finding.isDamage())))
                .toList();
    }

    private void result(String subject, String detail, List<Finding> findings) {
        report.accept(new CheckResult(subject, detail, findings));
    }

    /** Checks every byte of one segment file in isolation. Unlike {@link Recovery}, it continues after an error. */
    private static final class SegmentWalk {

        private final SegmentName name;
        private final Path path;
        private final List<Flaw> flaws = new ArrayList<>();
        private @Nullable SegmentHeader header;
        private FrameInfo last = FrameInfo.FRESH;
        private int frames;
        private long end = SegmentHeader.BYTES;
        private long syncedPosition;

        private SegmentWalk(SegmentName name, Path path) {
            this.name = name;
            this.path = path;
        }

        /** @param storeId the expected store ID, or 0 to accept the one in the header */
        static SegmentWalk walk(FileSystem files, Path directory, SegmentName name, long storeId) throws IOException {
            Path path = name.in(directory);
            SegmentWalk walk = new SegmentWalk(name, path);
            try (Arena arena = Arena.ofConfined()) {
                walk.read(Recovery.readFile(files, path, arena), storeId);
            }
            return walk;
        }

        private void read(MemorySegment content, long storeId) throws IOException {
            SegmentHeader found = SegmentHeader.decode(content, path);
            if (found == null) {
                flaws.add(new Flaw(0, "the segment header is damaged or foreign"));
            } else if (!SegmentName.of(found).equals(name)) {
                flaws.add(new Flaw(0, "the segment header belongs to " + SegmentName.of(found)));
            } else if (storeId != 0 && found.storeId() != storeId) {
                flaws.add(new Flaw(0, "the segment belongs to another store"));
            } else {
                header = found;
                syncedPosition = found.syncedPosition();
                last = found.before();
            }
            if (name.packed()) {
                // Only durable segments are merged, so everything before this one was durable too.
                syncedPosition = Math.max(syncedPosition, Place.position(name.firstSequence(), 1));
            }
            long origin = header == null ? storeId : header.storeId();
            if (origin != 0) {
                frames(content, origin);
            }
            if (header != null && header.isPacked() && flaws.isEmpty() && end != header.length()) {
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
            return new FrameFormat.Origin(storeId, Place.of(name.fileId(), offset));
        }
    }
}
