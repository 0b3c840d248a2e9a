/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import static dev.nightjar.formats.snapshot.Buckets.bytes;

import dev.nightjar.formats.bbolt.Bucket;
import dev.nightjar.formats.bbolt.Bucket.Pair;
import dev.nightjar.formats.bbolt.DatabaseEncoder;
import dev.nightjar.mvcc.PinnedHistory;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.hash.EtcdRecord;
import dev.nightjar.mvcc.hash.EtcdRecord.RevisionKey;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.cluster.MemberJson;
import dev.nightjar.state.lease.Lease;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time view of a store, encoded as an etcd database. Only leases and auth data are copied; the history is
 * pinned and read in place, unaffected by concurrent writes, compactions and segment merges. Not thread-safe.
 */
public final class StoreBackup implements AutoCloseable {

    private final PinnedHistory history;
    private final DatabaseEncoder encoder;
    private final String version;

    private StoreBackup(PinnedHistory history, DatabaseEncoder encoder, String version) {
        this.version = version;
        this.history = history;
        this.encoder = encoder;
    }

    /** The state captured between two apply batches. */
    private record CapturedState(
            PinnedHistory history,
            Lease[] leases,
            AuthSnapshot auth,
            List<Pair> alarms,
            List<Member> members,
            Set<Long> removedMembers,
            String version) {}

    /**
     * Captures the published state; the caller closes the result. Briefly blocks the apply thread, and must not be
     * called on it.
     */
    public static StoreBackup take(StoreReader store, Registries registries) {
        CapturedState state = store.betweenBatches(() -> new CapturedState(
                PinnedHistory.of(store),
                registries.lessor().all().toArray(Lease[]::new),
                registries.auth().view().snapshot(),
                registries.alarms().all().stream()
                        .map(alarm -> Pair.of(alarm.toByteArray(), new byte[0]))
                        .toList(),
                registries.members().all(),
                registries.members().removed().keySet(),
                registries.version().withPatch()));
        LeasePairs leases = new LeasePairs(state.leases);
        return new StoreBackup(state.history, new DatabaseEncoder(buckets(state, leases)), state.version);
    }

    private static List<Bucket> buckets(CapturedState state, LeasePairs leases) {
        AuthSnapshot auth = state.auth;
        PinnedHistory history = state.history; // the buckets must not keep the captured leases reachable
        return List.of(
                bucket(Buckets.ALARM, state.alarms),
                bucket(
                        Buckets.AUTH,
                        List.of(
                                pair(Buckets.AUTH_ENABLED, new byte[] {(byte) (auth.enabled() ? 1 : 0)}),
                                pair(Buckets.AUTH_REVISION, encodeLong(auth.revision())))),
                bucket(
                        Buckets.AUTH_ROLES,
                        auth.roles().stream()
                                .map(role -> Pair.of(role.getName().toByteArray(), role.toByteArray()))
                                .toList()),
                bucket(
                        Buckets.AUTH_USERS,
                        auth.users().stream()
                                .map(user -> Pair.of(user.getName().toByteArray(), user.toByteArray()))
                                .toList()),
                bucket(Buckets.CLUSTER, List.of(pair(Buckets.CLUSTER_VERSION, bytes(state.version)))),
                new Bucket(Buckets.KEY, () -> changes(history)),
                new Bucket(Buckets.LEASE, leases::cursor),
                bucket(
                        Buckets.MEMBERS,
                        state.members.stream()
                                .map(member -> pair(Long.toHexString(member.getID()), bytes(MemberJson.of(member))))
                                .toList()),
                bucket(
                        Buckets.MEMBERS_REMOVED,
                        state.removedMembers.stream()
                                .map(id -> pair(Long.toHexString(id), bytes(Buckets.REMOVED)))
                                .toList()),
                bucket(Buckets.META, meta(state)),
                bucket(Buckets.STAMPS, List.of())); // filled with the keys
    }

    private static List<Pair> meta(CapturedState state) {
        PinnedHistory history = state.history;
        List<Pair> meta = new ArrayList<>(List.of(
                pair(Buckets.CONFIGURATION, bytes(MemberJson.configuration(state.members))),
                pair(Buckets.APPLIED_INDEX, encodeLong(history.appliedIndex())),
                pair(Buckets.STORAGE_VERSION, bytes(state.version)),
                pair(Buckets.APPLIED_TERM, encodeLong(history.appliedTerm()))));
        if (history.compactedRevision() > 0) {
            byte[] compacted = new RevisionKey(history.compactedRevision(), 0, false).bytes();
            meta.add(pair(Buckets.FINISHED_COMPACTION, compacted));
            meta.add(pair(Buckets.SCHEDULED_COMPACTION, compacted));
        }
        return meta;
    }

    /** Returns a bucket of the pairs, sorted by key. */
    private static Bucket bucket(String name, List<Pair> pairs) {
        return Bucket.of(
                name,
                pairs.stream()
                        .sorted((a, b) -> Arrays.compareUnsigned(a.key(), b.key()))
                        .toList());
    }

    private static Pair pair(String key, byte[] value) {
        return Pair.of(bytes(key), value);
    }

    private static byte[] encodeLong(long value) {
        return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
    }

    private static Bucket.Cursor changes(PinnedHistory history) {
        PinnedHistory.Cursor changes = history.cursor();
        StampBucket.Writer stamps = new StampBucket.Writer();
        return () -> {
            List<EtcdRecord> batch = changes.next();
            return batch == null ? null : pairs(batch, stamps.chunk(batch, history::stampOf));
        };
    }

    private static List<Pair> pairs(List<EtcdRecord> changes, @Nullable Pair stamps) {
        List<Pair> pairs = new ArrayList<>(changes.size() + 1);
        for (EtcdRecord change : changes) {
            pairs.add(new Change(change));
        }
        if (stamps != null) {
            pairs.add(stamps);
        }
        return pairs;
    }

    /** A change whose value is not copied until it is written. */
    private record Change(EtcdRecord change) implements Pair {
        @Override
        public byte[] key() {
            return change.key();
        }

        @Override
        public int valueLength() {
            return change.valueLength();
        }

        @Override
        public void writeValue(byte[] target, int pos) {
            change.writeValue(target, pos);
        }
    }

    /** Returns the database, which must be measured before it is read. */
    public DatabaseEncoder encoder() {
        return encoder;
    }

    /** Returns etcd's storage version of the database. */
    public String version() {
        return version;
    }

    public long revision() {
        return history.revision();
    }

    /** Returns what this backup keeps from being reclaimed. Thread-safe. */
    public Retention retention() {
        return history.retention();
    }

    @Override
    public void close() {
        history.close();
    }

    /** The leases in etcd's encoding, sorted by ID. There may be a million, so they are encoded lazily. */
    private static final class LeasePairs {

        private static final int BATCH_SIZE = 256;

        private final List<StoredLease> leases;

        /** @param captured sorted in place */
        LeasePairs(Lease[] captured) {
            Arrays.sort(captured, (a, b) -> Long.compareUnsigned(a.id(), b.id()));
            leases = StoredLease.copyOf(captured);
        }

        Bucket.Cursor cursor() {
            return new Bucket.Cursor() {
                private int next;

                @Override
                public @Nullable List<Pair> next() {
                    if (next == leases.size()) {
                        return null;
                    }
                    List<Pair> batch = new ArrayList<>(BATCH_SIZE);
                    for (int end = Math.min(leases.size(), next + BATCH_SIZE); next < end; next++) {
                        batch.add(leases.get(next).toPair());
                    }
                    return batch;
                }
            };
        }
    }
}
