/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.protobuf.ByteString;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.hash.EtcdRecord.RevisionKey;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.state.auth.AuthSnapshot;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A snapshot of a standby's source, which the leader examines before any of it enters the log. Not thread-safe. */
public final class SourceSnapshot {

    /**
     * The version limit for a snapshot that the leader has already accepted. All members must accept it too, regardless
     * of their own version.
     */
    static final String ANY_VERSION = "999.0";

    /** Bounds the memory of a comparison. Only a compaction in progress leaves old changes of so many keys. */
    private static final int MAX_DIFFERING_KEYS = 100_000;

    private final MemorySegment database;
    private final long compactedRevision;

    /**
     * @param file a database with its checksum; must stay mapped
     * @param maxVersion the newest supported etcd version
     * @throws IOException if the file is damaged or too new
     */
    public SourceSnapshot(MemorySegment file, String maxVersion) throws IOException {
        database = SnapshotFile.verifyChecksum(file);
        compactedRevision =
                StoreRestore.from(Database.open(database), maxVersion).compactedRevision();
    }

    /** Returns the compacted revision, or -1. */
    public long compactedRevision() {
        return compactedRevision;
    }

    public AuthSnapshot auth() throws IOException {
        return StoreRestore.readAuth(Database.open(database));
    }

    public StateSize stateSize() throws IOException {
        return StateSize.estimate(Database.open(database));
    }

    /**
     * What the changes in a snapshot show.
     *
     * @param bytes the size of the keys and values
     * @param conflict why the snapshot cannot be a later state of the standby's data; null if it can
     */
    public record Content(long bytes, @Nullable String conflict) {}

    /**
     * Reads everything that a restore would, and compares it with the standby's data: changes up to the standby's
     * newest revision must be equal, and later ones must continue the standby's version of the key.
     *
     * @param store must not change meanwhile; null if the standby has no data yet
     * @throws IOException if a restore would fail
     */
    public Content examine(@Nullable StoreReader store) throws IOException {
        Database source = Database.open(database);
        Comparison comparison = new Comparison(store);
        StampBucket.Reader stamps = new StampBucket.Reader(source);
        source.read(Buckets.KEY, (key, value) -> {
            RevisionKey revision = RevisionKey.parse(key);
            var _ = stamps.find(revision.revision());
            comparison.add(revision, StoreRestore.readChange(revision, value), value.byteSize());
        });
        source.read(Buckets.LEASE, (_, value) -> StoredLease.parse(Buckets.copyValue(Buckets.LEASE, value)));
        var _ = auth();
        return new Content(comparison.bytes, comparison.conflict());
    }

    /**
     * Passes the events that a watch from {@code revision + 1} would receive to a visitor, until that returns false. The
     * compacted revision must not be above {@code revision}.
     *
     * @return whether the visitor has returned true for all of them
     */
    public boolean readEventsAfter(long revision, Predicate<Event> visitor) throws IOException {
        Database source = Database.open(database);
        StampBucket.Reader stamps = new StampBucket.Reader(source);
        boolean[] more = {true};
        source.read(Buckets.KEY, (key, value) -> {
            RevisionKey position = RevisionKey.parse(key);
            KeyValue change =
                    more[0] && position.revision() > revision ? StoreRestore.readChange(position, value) : null;
            if (change != null) {
                Event.Builder event = Event.newBuilder()
                        .setType(position.tombstone() ? Event.Type.DELETE : Event.Type.PUT)
                        .setKv(dev.nightjar.proto.v1.KeyValue.newBuilder()
                                .setKey(change.getKey())
                                .setValue(change.getValue())
                                .setLease(change.getLease())
                                .setVersion(change.getVersion())
                                .setCreateRevision(change.getCreateRevision())
                                .setModRevision(position.revision()));
                Stamp stamp = stamps.find(position.revision());
                if (stamp.millis() > 0) {
                    event.setTimeMs(stamp.millis()).setAuthor(stamp.author().toMessage());
                }
                more[0] = visitor.test(event.build());
            }
        });
        return more[0];
    }

    /**
     * Returns whether the standby's version of a key equals the source's. {@code own} is null if the standby does not
     * have the key.
     */
    public static boolean isEqual(@Nullable KvView own, KeyValue change) {
        return own != null
                && own.modRevision() == change.getModRevision()
                && own.createRevision() == change.getCreateRevision()
                && own.version() == change.getVersion()
                && own.lease() == change.getLease()
                && own.value().equals(change.getValue().asReadOnlyByteBuffer());
    }

    private final class Comparison {

        private final @Nullable StoreReader store;
        private final long ownRevision;

        /**
         * The keys whose last change read so far differs from the standby's version. A later change up to
         * {@link #revision} may still supersede that change.
         */
        private final Set<ByteString> differing = new HashSet<>();

        /** The revision of the current change, or the compacted one for all changes up to it. */
        private long revision = Math.max(1, compactedRevision);

        private long bytes;
        private @Nullable String conflict;

        Comparison(@Nullable StoreReader store) {
            this.store = store;
            ownRevision = store == null ? 0 : store.publishedRevision();
        }

        /** @param change null for the revision to which a restore has skipped */
        void add(RevisionKey key, @Nullable KeyValue change, long size) throws IOException {
            if (conflict == null && key.revision() > revision && !differing.isEmpty()) {
                conflict = describe(differing.iterator().next());
            }
            revision = Math.max(revision, key.revision());
            bytes += size;
            if (store == null || conflict != null) {
                return;
            }
            if (change == null) {
                conflict = key.revision() > ownRevision ? "it was restored to revision " + key.revision() : null;
            } else if (key.revision() <= ownRevision) {
                if (own(store, change, own -> key.tombstone() ? own == null : isEqual(own, change))) {
                    differing.remove(change.getKey());
                } else if (own(store, change, own -> own != null && own.modRevision() < key.revision())) {
                    conflict = describe(change.getKey());
                } else if (differing.add(change.getKey()) && differing.size() > MAX_DIFFERING_KEYS) {
                    throw new IOException(
                            "too many keys differ from the standby's; the source is compacting, or was replaced");
                }
            } else if (!key.tombstone()
                    && change.getCreateRevision() <= ownRevision
                    && !own(store, change, own -> isEarlier(own, change))) {
                conflict = describe(change.getKey());
            }
        }

        /** Tests the standby's version of a key at the current revision, or the nearest one that the standby has. */
        private boolean own(StoreReader standby, KeyValue change, Predicate<@Nullable KvView> test) {
            long nearest = Math.min(Math.max(revision, standby.compactedRevision()), ownRevision);
            return standby.range(
                    RangeQuery.of(change.getKey().toByteArray()).atRevision(nearest),
                    result -> test.test(
                            result.kvs().isEmpty() ? null : result.kvs().getFirst()));
        }

        private static boolean isEarlier(@Nullable KvView own, KeyValue change) {
            return own != null
                    && own.createRevision() == change.getCreateRevision()
                    && own.version() < change.getVersion();
        }

        private String describe(ByteString key) {
            return "its key \"" + key.substring(0, Math.min(key.size(), 200)).toStringUtf8()
                    + "\" has a different history up to revision " + ownRevision;
        }

        @Nullable
        String conflict() {
            if (conflict != null || store == null) {
                return conflict;
            }
            if (revision < ownRevision || compactedRevision < store.compactedRevision()) {
                return "it has gone back to revision " + revision + ", compacted at " + compactedRevision;
            }
            return differing.isEmpty() ? null : describe(differing.iterator().next());
        }
    }
}
