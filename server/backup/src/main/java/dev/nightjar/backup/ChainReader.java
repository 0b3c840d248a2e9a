/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Archive.Content;
import dev.nightjar.backup.Archive.DamagedFileException;
import dev.nightjar.formats.snapshot.BackupRecord;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.hash.KvHash;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Reads the records of a chain up to a target, each revision once, and checks its links. Not thread-safe. */
final class ChainReader implements BackupRecord.Cursor, AutoCloseable {
    private final Archive archive;
    private final RestoreTarget target;
    private final long indexBeforeTarget;
    private final LongConsumer onRead;
    private final Downloads downloads;

    private @Nullable OpenFile file;

    /** The last file of the last upload that was read to its end. */
    private @Nullable Content finished;

    private int digest = HistoryDigest.NONE;
    private @Nullable KvHash hash;
    private long revision = 1;
    private long millis;

    /**
     * The latest credible timestamp so far. The next field says whether the last record's timestamp is much earlier.
     */
    private long latestMillis;

    private boolean isClockBehind;

    private @Nullable Upload hashed;

    /** @param check is shared by the files of an upload */
    private record OpenFile(Content content, Archive.Body body, DigestCheck check) {
        Upload.Part part() {
            return content.part();
        }
    }

    /** @param onRead receives the size of each file */
    ChainReader(
            Archive archive, Branch.Chain chain, RestoreTarget target, long indexBeforeTarget, LongConsumer onRead) {
        this.archive = archive;
        this.downloads = new Downloads(archive, chain.entries());
        this.target = target;
        this.indexBeforeTarget = indexBeforeTarget;
        this.onRead = onRead;
    }

    /** Must not be called again after it has returned null. */
    @Override
    public @Nullable BackupRecord next() throws IOException {
        while (true) {
            BackupRecord record = file == null ? null : file.body.records().next();
            if (record == null) {
                if (!nextFile()) {
                    requireCredibleTime(0);
                    return null;
                }
                continue;
            }
            Upload upload = Objects.requireNonNull(file).part().upload();
            if (upload.isBase()) {
                millis = Math.max(millis, record.stamp().millis());
                return record;
            }
            if (!file.check.add(record)
                    || (record.isRevision()
                            && record.revision()
                                    <= Objects.requireNonNull(finished)
                                            .part()
                                            .upload()
                                            .revision())) {
                continue; // the delta overlaps the previous upload
            }
            if (upload.to() > indexBeforeTarget && target.excludes(record, revision)) {
                if (target.revision() > revision) {
                    throw new IOException(
                            "revision " + target.revision() + " has never existed: a restore bumped the revision from "
                                    + revision + " to " + record.revision());
                }
                checkRemainingRecords(file);
                requireCredibleTime(record.stamp().millis());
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
            throw new DamagedFileException(part, "does not start directly after revision " + revision);
        }
        revision = Math.max(revision, record.revision());
        millis = record.stamp().millis();
        observeTime(millis);
    }

    private void observeTime(long changeMillis) {
        isClockBehind = UploadPolicy.isBehind(changeMillis, latestMillis);
        if (!target.isInFuture(changeMillis)) {
            latestMillis = Math.max(latestMillis, changeMillis);
        }
    }

    /**
     * Fails unless the changes just before and after the target time have credible timestamps. A file's name shows only
     * the time of its last change.
     *
     * @param nextMillis the time of the first change that is left out, or 0
     */
    private void requireCredibleTime(long nextMillis) throws IOException {
        if (target.isTime() && isClockBehind) {
            throw target.ambiguous(
                    "revision " + revision + " has an earlier time than a preceding change, which was made at "
                            + Upload.formatTime(latestMillis));
        } else if (target.isTime() && target.isInFuture(nextMillis)) {
            throw target.ambiguous(
                    "the change after revision " + revision + " has the time " + Upload.formatTime(nextMillis));
        }
    }

    /**
     * Reads the rest of a delta, because the records before the target can be verified only by the digest at its end.
     */
    private void checkRemainingRecords(OpenFile first) throws IOException {
        for (OpenFile open = first; ; open = open(open.check)) {
            open.check.addAll(open.body.records());
            if (open.part().isLast()) {
                var _ = open.check.finish(open.part());
                return;
            }
        }
    }

    private boolean nextFile() throws IOException {
        if (file != null && file.part().isLast()) {
            digest = file.check.finish(file.part());
            Upload upload = file.part().upload();
            if (!upload.isBase() && revision != upload.revision()) {
                throw new DamagedFileException(file.part(), "does not end at the revision in its name");
            }
            revision = upload.revision();
            if (upload.isBase()) {
                observeTime(millis);
            }
            if (target.isAfter(upload)) {
                isClockBehind = UploadPolicy.isBehind(upload.millis(), latestMillis);
            }
            if (file.body.digests().hash() != null) {
                hash = file.body.digests().hash();
                hashed = upload;
            }
            finished = file.content;
            file = null;
        }
        if (!downloads.hasNext()) {
            return false;
        }
        file = open(file == null ? null : file.check);
        return true;
    }

    /** @param check null for the first file of an upload */
    private OpenFile open(@Nullable DigestCheck check) throws IOException {
        Downloads.Download download = downloads.next();
        Content content = download.await();
        onRead.accept(download.bytes());
        if (finished != null && !content.lineage().contains(finished.part().upload())) {
            throw new DamagedFileException(
                    content.part(), "belongs to a different branch of the history than the preceding file");
        }
        Archive.Body body = archive.decrypt(content);
        return new OpenFile(content, body, check == null ? new DigestCheck(body.digests(), List.of(digest)) : check);
    }

    /** Returns the digest at the end of the last upload that was read completely. */
    int digest() {
        return digest;
    }

    /** Returns the revision of the records so far. */
    long revision() {
        return revision;
    }

    /** Returns the time of the last change so far, or 0 if it is unknown. */
    long millis() {
        return millis;
    }

    /** Returns the compacted revision at the end of the last upload that was read completely, or -1. */
    long compactedRevision() {
        return finished == null ? -1 : finished.header().compactedRevision();
    }

    /** Returns the newest hash of the server that the records so far can reproduce. */
    @Nullable
    KvHash hash() {
        return hash;
    }

    /** Returns the upload that contains the hash returned by {@link #hash}. */
    Upload hashedUpload() {
        return Objects.requireNonNull(hashed);
    }

    @Override
    public void close() {
        downloads.close();
    }
}
