/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.hash;

import dev.nightjar.mvcc.index.KeyScan;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.storage.RecordStore;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;
import java.util.zip.CRC32C;

/**
 * A hash of the key-value history, used to compare members. It equals etcd's hash of the same history and does not
 * depend on the progress of physical compaction.
 *
 * <p>The hash covers every change up to the revision. Of the changes up to the compacted revision it covers only puts
 * that are still visible at the hashed revision, or, if no key exists there, at the compacted revision.
 *
 * @param hash CRC-32C of etcd's bucket name, followed by the key and value of each {@link EtcdRecord}
 * @param compactedRevision the compacted revision, or -1 if there is none
 * @param revision the revision that was hashed
 */
public record KvHash(int hash, long compactedRevision, long revision) {

    /**
     * Computes the hash at a revision, or at the published one for 0. Reads the whole history.
     *
     * @param minCompacted the store is hashed as if it had been compacted to at least this revision
     */
    public static KvHash compute(ReadScope scope, long requestedRevision, long minCompacted, BooleanSupplier canceled) {
        PublishedState published = scope.published();
        RecordStore.Snapshot log;
        long revision;
        long compacted;
        long stamp = scope.index().lock().readLock();
        try {
            revision = requestedRevision == 0 ? published.revision() : requestedRevision;
            compacted = Math.max(minCompacted, published.compactedRevision());
            if (revision > published.revision()) {
                throw new FutureRevisionException();
            }
            if (revision > 0 && revision < compacted) {
                throw new RevisionCompactedException(compacted);
            }
            log = scope.log();
            published.pin(compacted);
        } finally {
            scope.index().lock().unlockRead(stamp);
        }
        long pinned = compacted;
        try {
            long visibleAt = anyKeyExists(scope, revision) ? revision : compacted;
            // Move the pin forward, so that compaction can proceed up to there.
            published.pin(visibleAt);
            published.unpin(pinned);
            pinned = visibleAt;
            Hasher hasher = new Hasher(scope, log.cursor(0, revision), compacted, visibleAt);
            while (hasher.step(Long.MAX_VALUE)) {
                if (canceled.getAsBoolean()) {
                    throw new CancellationException();
                }
            }
            return new KvHash(hasher.value(), compacted, revision);
        } finally {
            published.unpin(pinned);
        }
    }

    /** Returns whether any key exists at a revision. etcd's record of a raised revision counts as a key. */
    public static boolean anyKeyExists(ReadScope scope, long revision) {
        if (scope.raisedRevision() != 0) {
            return true;
        }
        KeyScan scan = new KeyScan(scope.index(), new byte[0], null, revision, 1);
        while (!scan.isDone() && !scan.isFull()) {
            scan.lockAndReadChunk();
        }
        return scan.isFull();
    }

    /** Computes a hash in bounded steps, like etcd's {@code kvHasher}. Not thread-safe. */
    public static final class Hasher {

        /** Soft limit on the bytes read per step: about a millisecond of work. */
        public static final long STEP_BYTES = 1 << 20;

        private final EtcdRecord.Scanner scanner;
        private final CRC32C crc = new CRC32C();
        private final byte[] buffer = new byte[16 << 10];

        /** See {@link EtcdRecord.Scanner} for the parameters. */
        public Hasher(ReadScope scope, RecordStore.Cursor changes, long bound, long visibleAt) {
            scanner = new EtcdRecord.Scanner(scope, changes, bound, visibleAt, false);
            crc.update("key".getBytes(StandardCharsets.US_ASCII));
        }

        /**
         * Hashes about {@code maxRecords} or {@link #STEP_BYTES}, whichever is less, and returns whether more remain.
         */
        public boolean step(long maxRecords) {
            long endBytes = scanner.scannedBytes() + STEP_BYTES;
            long startRecords = scanner.scannedRecords();
            while (!scanner.isDone()
                    && scanner.scannedBytes() < endBytes
                    && scanner.scannedRecords() - startRecords < maxRecords) {
                for (EtcdRecord record : scanner.next()) {
                    record.updateChecksum(crc, buffer);
                }
            }
            return !scanner.isDone();
        }

        public long nextRevision() {
            return scanner.nextRevision();
        }

        public int value() {
            return (int) crc.getValue();
        }
    }
}
