/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.backup;

import static dev.nightjar.core.backup.BucketNames.bytes;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.auth.AuthContent;
import dev.nightjar.core.bbolt.Bucket;
import dev.nightjar.core.bbolt.Bucket.Pair;
import dev.nightjar.core.bbolt.DatabaseImage;
import dev.nightjar.core.cluster.MemberJson;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.EtcdRecord;
import dev.nightjar.core.mvcc.EtcdRecord.RevisionKey;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.PinnedHistory;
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
    private final DatabaseImage image;
    private final String version;

    private StoreBackup(PinnedHistory history, DatabaseImage image, String version) {
        this.version = version;
        this.history = history;
        this.image = image;
    }

    /** The state captured between two apply batches. */
    private record Moment(
            PinnedHistory history,
            Lease[] leases,
            AuthContent auth,
            List<Pair> alarms,
            List<Member> members,
            Set<Long> removedMembers,
            String version) {}

    /**
     * Captures the published state; the caller closes the result. Briefly blocks the apply thread, and must not be
     * called on it.
     */
    public static StoreBackup take(MvccStore store, Registries registries) {
        Moment moment = store.betweenBatches(() -> new Moment(
                PinnedHistory.of(store),
                registries.lessor().all().toArray(Lease[]::new),
                registries.auth().view().content(),
                registries.alarms().all().stream()
                        .map(alarm -> Pair.of(alarm.toByteArray(), new byte[0]))
                        .toList(),
                registries.members().all(),
                registries.members().removed().keySet(),
                registries.version().full()));
        LeasePairs leases = new LeasePairs(moment.leases, registries.lessor());
        return new StoreBackup(moment.history, new DatabaseImage(buckets(moment, leases)), moment.version);
    }

    private static List<Bucket> buckets(Moment moment, LeasePairs leases) {
        AuthContent auth = moment.auth;
        return List.of(
                bucket(BucketNames.ALARM, moment.alarms),
                bucket(
                        BucketNames.AUTH,
                        List.of(
                                pair(BucketNames.AUTH_ENABLED, new byte[] {(byte) (auth.enabled() ? 1 : 0)}),
                                pair(BucketNames.AUTH_REVISION, number(auth.revision())))),
                bucket(
                        BucketNames.AUTH_ROLES,
                        auth.roles().stream()
                                .map(role -> Pair.of(role.getName().toByteArray(), role.toByteArray()))
                                .toList()),
                bucket(
                        BucketNames.AUTH_USERS,
                        auth.users().stream()
                                .map(user -> Pair.of(user.getName().toByteArray(), user.toByteArray()))
                                .toList()),
                bucket(BucketNames.CLUSTER, List.of(pair(BucketNames.CLUSTER_VERSION, bytes(moment.version)))),
                new Bucket(BucketNames.KEY, () -> changes(moment.history)),
                new Bucket(BucketNames.LEASE, leases::walk),
                bucket(
                        BucketNames.MEMBERS,
                        moment.members.stream()
                                .map(member -> pair(Long.toHexString(member.getID()), bytes(MemberJson.of(member))))
                                .toList()),
                bucket(
                        BucketNames.MEMBERS_REMOVED,
                        moment.removedMembers.stream()
                                .map(id -> pair(Long.toHexString(id), bytes(BucketNames.REMOVED)))
                                .toList()),
                bucket(BucketNames.META, meta(moment)));
    }

    private static List<Pair> meta(Moment moment) {
        PinnedHistory history = moment.history;
        List<Pair> meta = new ArrayList<>(List.of(
                pair(BucketNames.CONFIGURATION, bytes(MemberJson.configuration(moment.members))),
                pair(BucketNames.APPLIED_INDEX, number(history.appliedIndex())),
                pair(BucketNames.STORAGE_VERSION, bytes(moment.version)),
                pair(BucketNames.APPLIED_TERM, number(history.appliedTerm()))));
        if (history.compactedRevision() > 0) {
            byte[] compacted = new RevisionKey(history.compactedRevision(), 0, false).bytes();
            meta.add(pair(BucketNames.FINISHED_COMPACTION, compacted));
            meta.add(pair(BucketNames.SCHEDULED_COMPACTION, compacted));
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

    private static byte[] number(long value) {
        return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
    }

    private static Bucket.Walk changes(PinnedHistory history) {
        PinnedHistory.Walk changes = history.walk();
        return () -> {
            List<EtcdRecord> some = changes.next();
            return some == null ? null : pairs(some);
        };
    }

    private static List<Pair> pairs(List<EtcdRecord> changes) {
        List<Pair> pairs = new ArrayList<>(changes.size());
        for (EtcdRecord change : changes) {
            pairs.add(new Change(change));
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
        public void writeValue(byte[] target, int at) {
            change.writeValue(target, at);
        }
    }

    /** Returns the database, which must be measured before it is read. */
    public DatabaseImage image() {
        return image;
    }

    /** Returns etcd's storage version of the database. */
    public String version() {
        return version;
    }

    public long revision() {
        return history.revision();
    }

    /** Returns whether this backup delays a compaction or the release of disk space. Thread-safe. */
    public boolean holdsSpace() {
        return history.holdsSpace();
    }

    @Override
    public void close() {
        history.close();
    }

    /** The leases in etcd's encoding, sorted by ID. There may be a million, so they are encoded lazily. */
    private static final class LeasePairs {

        private static final int AT_ONCE = 256;

        private final Lease[] leases;
        private final long[] remainingSeconds;

        /** @param leases sorted in place and retained */
        LeasePairs(Lease[] leases, Lessor lessor) {
            this.leases = leases;
            this.remainingSeconds = new long[leases.length];
            Arrays.sort(leases, (a, b) -> Long.compareUnsigned(a.id(), b.id()));
            for (int i = 0; i < leases.length; i++) {
                Lease lease = leases[i];
                long left = lessor.remainingMillis(lease);
                remainingSeconds[i] = Math.clamp(Math.ceilDiv(left, 1000), 1, Math.max(1, lease.ttlSeconds()));
            }
        }

        Bucket.Walk walk() {
            return new Bucket.Walk() {
                private int next;

                @Override
                public @Nullable List<Pair> next() {
                    if (next == leases.length) {
                        return null;
                    }
                    List<Pair> some = new ArrayList<>(AT_ONCE);
                    for (int end = Math.min(leases.length, next + AT_ONCE); next < end; next++) {
                        some.add(new StoredLease(leases[next].id(), leases[next].ttlSeconds(), remainingSeconds[next])
                                .pair());
                    }
                    return some;
                }
            };
        }
    }
}
