/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Archive.Content;
import dev.nightjar.backup.Archive.DamagedFileException;
import dev.nightjar.backup.Catalog.Entry;
import dev.nightjar.core.backup.BackupRecord;
import dev.nightjar.core.mvcc.KvHash;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Reads the records of a chain up to a target, each revision once. Downloads a few files ahead. Not thread-safe. */
final class ChainReader implements BackupRecord.Cursor, AutoCloseable {
    /** Most deltas are small, so that the latency of the store limits a restore. */
    private static final int MAX_DOWNLOADS = 16;

    private static final long MAX_BYTES_AHEAD = 4 << 20;

    private final Archive archive;
    private final RestoreTarget target;
    private final long indexBeforeTarget;
    private final LongConsumer onRead;
    private final ExecutorService executor = Executors.newFixedThreadPool(
            MAX_DOWNLOADS,
            Thread.ofPlatform().name("nightjar-backup-download-", 0).daemon().factory());
    private final Queue<Entry> remaining;
    private final Queue<Download> downloads = new ArrayDeque<>();
    private int nextPart;

    private @Nullable Content file;
    private BackupRecord.Cursor records = () -> null;

    /** The last upload that was read to its end, and its header. */
    private @Nullable Content finished;

    private @Nullable KvHash hash;
    private long revision = 1;
    private long millis;

    private record Download(Future<Content> content, long bytes) {}

    /** @param onRead receives the size of each file */
    ChainReader(
            Archive archive, Branch.Chain chain, RestoreTarget target, long indexBeforeTarget, LongConsumer onRead) {
        this.archive = archive;
        this.remaining = new ArrayDeque<>(chain.entries());
        this.target = target;
        this.indexBeforeTarget = indexBeforeTarget;
        this.onRead = onRead;
    }

    /** Must not be called again after it has returned null. */
    @Override
    public @Nullable BackupRecord next() throws IOException {
        while (true) {
            BackupRecord record = records.next();
            if (record == null) {
                if (!nextFile()) {
                    return null;
                }
                continue;
            }
            Upload upload = Objects.requireNonNull(file).part().upload();
            if (upload.isBase()) {
                millis = Math.max(millis, record.stamp().millis());
                return record;
            }
            if (record.isRevision()
                    && record.revision()
                            <= Objects.requireNonNull(finished).part().upload().revision()) {
                continue; // the delta overlaps the previous upload
            }
            if (upload.to() > indexBeforeTarget && target.excludes(record, revision)) {
                if (target.revision() > revision) {
                    throw new IOException(
                            "revision " + target.revision() + " has never existed: a restore has raised revision "
                                    + revision + " to " + record.revision());
                }
                return null;
            }
            advance(record, file.part());
            return record;
        }
    }

    private void advance(BackupRecord record, Upload.Part part) throws DamagedFileException {
        if (record.kind() == BackupRecord.Kind.RAISE) {
            hash = null; // its revision is compacted now
        } else if (record.revision() > revision + 1) {
            throw new DamagedFileException(part, "does not continue revision " + revision);
        }
        revision = Math.max(revision, record.revision());
        millis = record.stamp().millis();
    }

    private boolean nextFile() throws IOException {
        if (file != null && file.part().isLast()) {
            Upload upload = file.part().upload();
            if (!upload.isBase() && revision != upload.revision()) {
                throw new DamagedFileException(file.part(), "does not end at the revision in its name");
            }
            revision = upload.revision();
            hash = file.header().hash() == null ? hash : file.header().hash();
            finished = file;
        }
        startDownloads();
        Download download = downloads.poll();
        if (download == null) {
            return false;
        }
        startDownloads();
        file = await(download.content);
        onRead.accept(download.bytes);

        if (finished != null && !lineageOf(file).contains(finished.part().upload())) {
            throw new DamagedFileException(file.part(), "belongs to another branch than the file before it");
        }
        records = archive.records(file);
        return true;
    }

    private static Lineage lineageOf(Content content) {
        return new Lineage(content.part().upload().history(), content.header().epochs());
    }

    private void startDownloads() {
        while (!remaining.isEmpty()
                && downloads.size() < MAX_DOWNLOADS
                && downloads.stream().mapToLong(Download::bytes).sum() < MAX_BYTES_AHEAD) {
            Entry entry = remaining.element();
            Upload.Part part = entry.part(nextPart++);
            downloads.add(new Download(executor.submit(() -> archive.read(part)), entry.bytes() / entry.parts()));
            if (part.isLast()) {
                remaining.remove();
                nextPart = 0;
            }
        }
    }

    private static Content await(Future<Content> download) throws IOException {
        try {
            return download.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while reading the backup");
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
        }
    }

    /** Returns the revision of the records so far. */
    long revision() {
        return revision;
    }

    /** Returns the time of the last change so far, or 0 if it is unknown. */
    long millis() {
        return millis;
    }

    /** Returns the compacted revision at the end of the last upload that was read completely. */
    long compactedRevision() {
        return Objects.requireNonNull(finished).header().compactedRevision();
    }

    /** Returns the newest hash of the server that the records so far can reproduce. */
    @Nullable
    KvHash hash() {
        return hash;
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
