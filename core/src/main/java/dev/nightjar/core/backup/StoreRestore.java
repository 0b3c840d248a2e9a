/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.backup;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.bbolt.Database;
import dev.nightjar.core.bbolt.MalformedDatabaseException;
import dev.nightjar.core.mvcc.EtcdRecord.RevisionKey;
import dev.nightjar.core.mvcc.offline.HistoryWriter;
import dev.nightjar.core.storage.RecordStore;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Set;

/**
 * Makes a store of what a database of etcd holds. One thread, once, in this order:
 *
 * <pre>
 *   writeHistory    into the files of a fresh store: all changes, in memory for their index
 *   writeRest       into that store, opened: leases, alarms, users, members
 * </pre>
 */
public final class StoreRestore {

    /** Buckets that count; of the others the structure is checked. */
    private static final Set<String> READ = Set.of(
            BucketNames.KEY,
            BucketNames.META,
            BucketNames.LEASE,
            BucketNames.ALARM,
            BucketNames.AUTH,
            BucketNames.AUTH_USERS,
            BucketNames.AUTH_ROLES);

    /** As far as a store can count. */
    private static final long MOST_REVISION = (1L << 47) - 1;

    private final Database source;
    private final EtcdMeta meta;

    /** The revision that etcd was raised to without a change, 0 if it was not. */
    private long raisedRevision;

    private StoreRestore(Database source, EtcdMeta meta) {
        this.source = source;
        this.meta = meta;
    }

    /**
     * Begins with a database, which nobody else reads.
     *
     * @param newest version of etcd whose form is known
     * @throws IOException if it is not etcd's, or of a later version
     */
    public static StoreRestore from(Database source, String newest) throws IOException {
        EtcdMeta meta = EtcdMeta.read(source);
        if (order(meta.version()) > order(newest)) {
            throw new IOException(
                    "the file is of etcd " + meta.version() + ", and this version reads those up to " + newest);
        }
        return new StoreRestore(source, meta);
    }

    /** Greater for a later version; 0 if there is none, as in files from before etcd 3.6. */
    private static int order(String version) {
        String[] numbers = version.split("\\.", -1);
        try {
            return numbers.length < 2 ? 0 : 1000 * Integer.parseInt(numbers[0]) + Integer.parseInt(numbers[1]);
        } catch (NumberFormatException e) {
            return 0;
        }
    }

    /**
     * Writes all changes.
     *
     * @param target a fresh store, closed here
     * @param raiseBy by how much the newest revision is to be raised; all before is compacted then. 0 not to
     */
    public void writeHistory(RecordStore target, long raiseBy) throws IOException {
        try (HistoryWriter writer = new HistoryWriter(target)) {
            source.read(BucketNames.KEY, (key, value) -> write(writer, key, value));
            long revision =
                    Math.max(Math.max(writer.revision(), raisedRevision), Math.max(meta.compactedRevision(), 1));
            long compacted = meta.compactedRevision();
            if (raiseBy > 0) {
                revision += raiseBy;
                raisedRevision = revision;
                compacted = revision;
            }
            if (revision > MOST_REVISION) {
                throw new IOException("revision " + revision + " is more than a store can count");
            }
            writer.end(revision, compacted);
        }
    }

    private void write(HistoryWriter writer, byte[] key, MemorySegment value) throws IOException {
        RevisionKey place = RevisionKey.parse(key);
        long revision = place.revision();
        long sub = place.sub();
        if (revision <= 0 || revision > MOST_REVISION || sub < 0 || sub > Integer.MAX_VALUE) {
            throw new MalformedDatabaseException("the file is damaged: a change has revision " + revision + "_" + sub);
        }
        if (value.byteSize() == 0 && !place.tombstone()) {
            raisedRevision = revision;
            return;
        }
        KeyValue change = parse(revision, value);
        if (place.tombstone()) {
            writer.delete(revision, (int) sub, change.getKey().toByteArray());
        } else if (change.getModRevision() != revision
                || change.getVersion() < 1
                || change.getCreateRevision() < 1
                || change.getCreateRevision() > revision) {
            throw damaged(revision);
        } else {
            writer.put(revision, (int) sub, change);
        }
    }

    private static KeyValue parse(long revision, MemorySegment value) throws MalformedDatabaseException {
        KeyValue change;
        try {
            change = ProtoParser.parse(KeyValue.parser(), value.asByteBuffer());
        } catch (InvalidProtocolBufferException e) {
            throw new MalformedDatabaseException(
                    "the file is damaged: the change of revision " + revision + " is none", e);
        }
        if (change.getKey().isEmpty()) {
            throw damaged(revision);
        }
        return change;
    }

    private static MalformedDatabaseException damaged(long revision) {
        return new MalformedDatabaseException(
                "the file is damaged: the change of revision " + revision + " cannot be read");
    }

    /** Writes all else, and reads what is left of the file, so that no damage of it goes unnoticed. */
    public void writeRest(RestoredState target) throws IOException {
        try {
            writeRows(target);
        } catch (InvalidProtocolBufferException e) {
            throw new MalformedDatabaseException("the file is damaged: a lease or an alarm cannot be read", e);
        }
    }

    private void writeRows(RestoredState target) throws IOException {
        target.raise(raisedRevision);
        source.read(BucketNames.LEASE, (id, lease) -> target.lease(EtcdMeta.bytes(BucketNames.LEASE, lease)));
        source.read(BucketNames.ALARM, (alarm, nothing) -> target.alarm(alarm));
        target.auth(AuthBuckets.read(source));
        for (String bucket : source.buckets()) {
            if (!READ.contains(bucket)) {
                source.read(bucket, (key, value) -> {});
            }
        }
        source.checkPages();
    }
}
