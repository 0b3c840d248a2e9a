/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Archive.DamagedFileException;
import dev.nightjar.formats.snapshot.BackupRecord;
import dev.nightjar.mvcc.hash.HistoryDigest;
import java.io.IOException;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;

/**
 * Follows the {@link HistoryDigest} through the records of one upload. The running digest must reach the final digest
 * of each earlier upload that overlaps this one, and must end at the digest that the server recorded. Accepts any
 * upload that has no digest. Not thread-safe.
 */
final class DigestCheck {
    private final int end;
    private final Set<Integer> unreached = new HashSet<>();
    private int digest;

    /** @param earlier the digests of uploads that end between the start and the end of this one */
    DigestCheck(Archive.Digests digests, Collection<Integer> earlier) {
        digest = digests.from();
        end = digests.to();
        if (digest != HistoryDigest.NONE) {
            unreached.addAll(earlier);
            unreached.remove(HistoryDigest.NONE);
            unreached.remove(digest);
        }
    }

    /** Adds a record of a delta. Returns false if it is known to be in one of the earlier uploads. */
    boolean add(BackupRecord record) throws IOException {
        digest = record.addTo(digest);
        if (unreached.isEmpty()) {
            return true;
        }
        unreached.remove(digest);
        return false;
    }

    void addAll(BackupRecord.Cursor records) throws IOException {
        for (BackupRecord record = records.next(); record != null; record = records.next()) {
            var _ = add(record);
        }
    }

    /** Returns the digest at the end of the upload. */
    int finish(Upload.Part last) throws DamagedFileException {
        if (digest != HistoryDigest.NONE && digest != end) {
            throw new DamagedFileException(last, "does not contain the changes that the server applied");
        }
        if (!unreached.isEmpty()) {
            throw new DamagedFileException(last, "belongs to a different history than the preceding files");
        }
        return end;
    }
}
