/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.bbolt.MalformedDatabaseException;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.hash.EtcdRecord.RevisionKey;
import dev.nightjar.mvcc.offline.HistoryWriter;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.cluster.EpochRegistry;
import dev.nightjar.state.cluster.Timeline;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Restores a store from an etcd database. Not thread-safe. */
public final class StoreRestore implements RestoreSource {

    /** Buckets that are restored. The others are only checked for structure. */
    private static final Set<String> RESTORED_BUCKETS = Set.of(
            Buckets.KEY,
            Buckets.META,
            Buckets.LEASE,
            Buckets.ALARM,
            Buckets.AUTH,
            Buckets.AUTH_USERS,
            Buckets.AUTH_ROLES,
            Buckets.STAMPS);

    /** Null for an empty store. */
    private final @Nullable Database source;

    /** The newest compaction that etcd accepted, finished or not; -1 if there was none. */
    private final long compactedRevision;

    private final boolean isCompacting;

    /** The revision set by {@code --bump-revision}, or 0 if there was no bump. */
    private long bumpedRevision;

    private final RevisionTimes.Restore times = new RevisionTimes.Restore();

    private StoreRestore(@Nullable Database source, long compactedRevision, boolean isCompacting) {
        this.source = source;
        this.isCompacting = isCompacting;
        this.compactedRevision = compactedRevision;
    }

    /** Starts a restore without data, which yields an empty store at a bumped revision. */
    public static StoreRestore empty() {
        return new StoreRestore(null, -1, false);
    }

    /**
     * Starts a restore from a database that has not been read yet.
     *
     * @param maxVersion the newest supported etcd version
     * @throws IOException if the database is not etcd's, or has a newer version
     */
    public static StoreRestore from(Database source, String maxVersion) throws IOException {
        for (String bucket : List.of(Buckets.KEY, Buckets.META)) {
            if (!source.buckets().contains(bucket)) {
                throw new MalformedDatabaseException(
                        "the file is not an etcd database: it has no bucket \"" + bucket + "\"");
            }
        }
        Map<String, byte[]> meta = new HashMap<>();
        source.read(
                Buckets.META,
                (key, value) ->
                        meta.put(new String(key, StandardCharsets.UTF_8), Buckets.copyValue(Buckets.META, value)));
        long finished = revision(meta, Buckets.FINISHED_COMPACTION);
        long compacted = Math.max(finished, revision(meta, Buckets.SCHEDULED_COMPACTION));
        String version = new String(meta.getOrDefault(Buckets.STORAGE_VERSION, new byte[0]), StandardCharsets.UTF_8);
        if (versionOrdinal(version) > versionOrdinal(maxVersion)) {
            throw new IOException(
                    "the snapshot was written by etcd " + version + "; the newest supported version is " + maxVersion);
        }
        return new StoreRestore(source, compacted, compacted > finished);
    }

    private static long revision(Map<String, byte[]> meta, String name) throws MalformedDatabaseException {
        byte[] value = meta.get(name);
        if (value == null) {
            return -1;
        }
        if (value.length < Long.BYTES) {
            throw new MalformedDatabaseException("the file is damaged: \"" + name + "\" is not a valid revision");
        }
        long revision = ByteBuffer.wrap(value).getLong();
        return revision <= 0 ? -1 : revision;
    }

    /** Returns a number that sorts like the version; 0 if there is none, as before etcd 3.6. */
    private static int versionOrdinal(String version) {
        String[] numbers = version.split("\\.", -1);
        try {
            return numbers.length < 2 ? 0 : 1000 * Integer.parseInt(numbers[0]) + Integer.parseInt(numbers[1]);
        } catch (NumberFormatException e) {
            return 0;
        }
    }

    @Override
    public void writeHistory(RecordStore target, long revisionBump) throws IOException {
        try (HistoryWriter writer = new HistoryWriter(target, () -> compactedRevision)) {
            if (source != null) {
                StampBucket.Reader stamps = new StampBucket.Reader(source);
                source.read(Buckets.KEY, (key, value) -> write(writer, stamps, key, value));
            }
            long revision = Math.max(Math.max(writer.revision(), bumpedRevision), Math.max(compactedRevision, 1));
            long compacted = compactedRevision;
            if (revisionBump > 0) {
                revision += revisionBump;
                bumpedRevision = revision;
                compacted = revision;
            }
            if (revision > MvccStore.MAX_REVISION) {
                throw new IOException("revision " + revision + " exceeds the maximum revision");
            }
            times.addEmpty(revision);
            writer.end(revision, compacted);
        }
    }

    private void write(HistoryWriter writer, StampBucket.Reader stamps, byte[] key, MemorySegment value)
            throws IOException {
        RevisionKey revisionKey = RevisionKey.parse(key);
        long revision = revisionKey.revision();
        KeyValue change = readChange(revisionKey, value);
        if (change == null) {
            bumpedRevision = revision;
            times.addEmpty(revision);
            return;
        }
        Stamp stamp = stamps.find(revision);
        writer.setStamp(stamp);
        times.add(revision, stamp.millis());
        if (revisionKey.tombstone()) {
            writer.delete(revision, (int) revisionKey.sub(), change.getKey().toByteArray());
        } else {
            writer.put(revision, (int) revisionKey.sub(), change);
        }
    }

    /** Validates a pair of the key bucket. Returns null for the record of a bumped revision. */
    static @Nullable KeyValue readChange(RevisionKey key, MemorySegment value) throws MalformedDatabaseException {
        long revision = key.revision();
        long sub = key.sub();
        if (revision <= 0 || revision > MvccStore.MAX_REVISION || sub < 0 || sub > Integer.MAX_VALUE) {
            throw new MalformedDatabaseException("the file is damaged: a change has revision " + revision + "_" + sub);
        }
        if (value.byteSize() == 0 && !key.tombstone()) {
            return null;
        }
        KeyValue change = parse(revision, value);
        if (!key.tombstone()
                && (change.getModRevision() != revision
                        || change.getVersion() < 1
                        || change.getCreateRevision() < 1
                        || change.getCreateRevision() > revision)) {
            throw damaged(revision);
        }
        return change;
    }

    private static KeyValue parse(long revision, MemorySegment value) throws MalformedDatabaseException {
        KeyValue change;
        try {
            change = ProtoParser.parse(KeyValue.parser(), value.asByteBuffer());
        } catch (InvalidProtocolBufferException e) {
            throw new MalformedDatabaseException(
                    "the file is damaged: the change of revision " + revision + " is not a valid KeyValue", e);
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

    /** Also verifies the remaining pages of the database. */
    @Override
    public void writeMetadata(RestoredState target) throws IOException {
        try {
            writeRows(target);
        } catch (InvalidProtocolBufferException e) {
            throw new MalformedDatabaseException("the file is damaged: a lease or an alarm cannot be read", e);
        }
    }

    /** {@code etcdutl} leaves its bump with a scheduled compaction, which a server finishes before it serves. */
    @Override
    public boolean hasUnusedBump() {
        return isCompacting && bumpedRevision == compactedRevision;
    }

    /** Returns the compacted revision of the database, or -1. */
    long compactedRevision() {
        return compactedRevision;
    }

    /** Writes the rows that belong to the history. */
    void writeHistoryRows(StoreWriter target) {
        if (bumpedRevision != 0) {
            target.putRaisedRevision(bumpedRevision);
        }
        if (source != null) {
            times.writeTo(target);
        }
    }

    private void writeRows(RestoredState target) throws IOException {
        writeHistoryRows(target.store);
        if (source == null) {
            return;
        }
        source.read(
                Buckets.LEASE,
                (id, lease) -> target.restoreLease(StoredLease.parse(Buckets.copyValue(Buckets.LEASE, lease))));
        source.read(Buckets.ALARM, (alarm, _) -> target.restoreAlarm(alarm));
        target.registries.auth().restore(readAuth(source));
        for (String bucket : source.buckets()) {
            if (!RESTORED_BUCKETS.contains(bucket)) {
                source.read(bucket, (key, value) -> {});
            }
        }
        source.checkPages();
    }

    static AuthSnapshot readAuth(Database database) throws IOException {
        boolean[] enabled = {false};
        long[] revision = {1};
        database.read(Buckets.AUTH, (key, value) -> {
            byte[] bytes = Buckets.copyValue(Buckets.AUTH, value);
            String name = new String(key, StandardCharsets.UTF_8);
            if (name.equals(Buckets.AUTH_ENABLED)) {
                enabled[0] = bytes.length == 1 && bytes[0] == 1;
            } else if (name.equals(Buckets.AUTH_REVISION) && bytes.length == Long.BYTES) {
                revision[0] = Math.max(1, ByteBuffer.wrap(bytes).getLong());
            }
        });
        return new AuthSnapshot(
                enabled[0],
                revision[0],
                readMessages(database, Buckets.AUTH_USERS, User.parser()),
                readMessages(database, Buckets.AUTH_ROLES, Role.parser()));
    }

    private static <T extends Message> List<T> readMessages(Database database, String bucket, Parser<T> parser)
            throws IOException {
        List<T> messages = new ArrayList<>();
        database.read(bucket, (name, value) -> {
            try {
                messages.add(ProtoParser.parse(parser, Buckets.copyValue(bucket, value)));
            } catch (InvalidProtocolBufferException e) {
                throw new MalformedDatabaseException(
                        "the file is damaged: \"" + new String(name, StandardCharsets.UTF_8) + "\" in bucket \""
                                + bucket + "\" cannot be read",
                        e);
            }
        });
        return messages;
    }

    /** The leases, alarms and members of a store that is being restored. Not thread-safe. */
    public static final class RestoredState {

        /** Bounds the size of a frame, as the number of leases is unlimited. */
        private static final long FRAME_BYTES = 1 << 20;

        final StoreWriter store;
        final Registries registries;
        private final long index;
        private final long term;

        /** @param index Raft index that the restored state corresponds to */
        public RestoredState(StoreWriter store, Registries registries, long index, long term) {
            this.store = store;
            this.registries = registries;
            this.index = index;
            this.term = term;
        }

        void restoreLease(StoredLease stored) throws IOException {
            long id = stored.id();
            long ttl = stored.ttlSeconds();
            if (id == 0 || ttl <= 0 || ttl > Lessor.MAX_TTL_SECONDS) {
                throw new MalformedDatabaseException("the file is damaged: lease " + Long.toHexString(id)
                        + " has an invalid ID or TTL: " + ttl + " seconds");
            }
            registries.lessor().restore(id, ttl);
            commitIfFull();
        }

        void commitIfFull() {
            if (store.uncommittedBytes() >= FRAME_BYTES) {
                commit();
            }
        }

        void restoreAlarm(byte[] alarm) throws IOException {
            AlarmMember raised = ProtoParser.parse(AlarmMember.parser(), alarm);
            var _ = registries
                    .alarms()
                    .apply(AlarmRequest.newBuilder()
                            .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                            .setMemberID(raised.getMemberID())
                            .setAlarm(raised.getAlarm())
                            .build());
        }

        /** See {@link EpochRegistry#restore}. */
        public void continueHistory(List<Timeline.Start> epochs, int digest) {
            store.setDigest(digest);
            registries.epochs().restore(epochs);
        }

        /** Adds a member of the new cluster. The members in the backup are not restored. */
        public void addMember(Member newMember) {
            registries.members().set(newMember);
        }

        /** Commits what has been restored so far. */
        public void commit() {
            var _ = store.commit(index, term);
            store.publish();
        }
    }
}
