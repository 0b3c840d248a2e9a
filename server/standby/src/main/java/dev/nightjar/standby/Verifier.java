/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.formats.snapshot.SourceSnapshot;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Checks that a member of the source has the standby's data, at the standby's newest revision. Thread-safe. */
final class Verifier {

    /** When a hash would cost too much, about this many of the most recent changes are compared instead. */
    private static final int SAMPLED_CHANGES = 16;

    private final HostCluster cluster;
    private final StandbyLog log;
    private final BooleanSupplier canceled;

    Verifier(HostCluster cluster, StandbyLog log, BooleanSupplier canceled) {
        this.cluster = cluster;
        this.log = log;
        this.canceled = canceled;
    }

    private record Comparison(KvHash own, int sourceHash) {}

    /**
     * Compares the member's Raft position and the keys that changed last. A source that was restored or rolled back has other
     * changes at those revisions. Unlike a hash, this does not find older corruption.
     *
     * @return false if there is no put to compare, as after a compaction
     * @throws StandbyException which is {@code DIVERGED} if they differ
     */
    boolean compareLastChanges(SourceMember member) {
        long revision = log.revision();
        var _ = member.revisionFrom(revision);
        member.requireSameLog(log.state());
        long compacted = member.compactedRevision(log.store().compactedRevision());
        long oldest = Math.max(Math.max(1, compacted), revision - SAMPLED_CHANGES + 1);
        boolean hasPut = false;
        // Start with the newest revision, because it is the only one that is certain to differ if the histories have
        // diverged.
        for (long next = revision, sampled = 0; next >= oldest && (!hasPut || sampled < SAMPLED_CHANGES); next--) {
            List<byte[]> keys = new ArrayList<>();
            var _ = log.store()
                    .changes()
                    .scan(next, next, change -> keys.add(change.key()) && keys.size() < SAMPLED_CHANGES);
            for (byte[] key : keys) {
                hasPut |= compareKey(member, key, next);
                sampled++;
            }
        }
        return hasPut;
    }

    /** Returns whether the key exists at the revision. */
    private boolean compareKey(SourceMember member, byte[] key, long revision) {
        var request = RangeRequest.newBuilder()
                .setKey(ByteString.copyFrom(key))
                .setRevision(revision)
                .setSerializable(true);
        List<KeyValue> theirs;
        try {
            theirs = member.call(KVGrpc.getRangeMethod(), request.build()).getKvsList();
        } catch (RpcException e) {
            if (Errors.text(e.status()).equals(Errors.COMPACTED)) {
                return false;
            }
            throw e;
        }
        List<KvView> own =
                log.store().range(RangeQuery.of(key).atRevision(revision)).kvs();
        if (own.size() != theirs.size()
                || (!own.isEmpty() && !SourceSnapshot.isEqual(own.getFirst(), theirs.getFirst()))) {
            throw StandbyException.diverged("its key " + ChangedKeys.quote(request.getKey())
                    + " differs from the standby's at revision " + revision);
        }
        return !own.isEmpty();
    }

    /**
     * Records the revision if the hashes are equal, and then repeats the source's compaction.
     *
     * @return false if they cannot be compared, because of a compaction at the source
     * @throws StandbyException which is {@code DIVERGED} if they differ
     */
    boolean compareHashes(SourceMember member) {
        Comparison result = compare(member);
        if (result == null) {
            return false;
        }
        KvHash own = result.own;
        if (own.hash() != result.sourceHash) {
            throw StandbyException.diverged(
                    "its hash at revision " + own.revision() + " is " + Integer.toUnsignedString(result.sourceHash)
                            + ", and the standby's is " + Integer.toUnsignedString(own.hash()));
        }
        log.compact(own.compactedRevision());
        log.update(member.position()
                .andThen(state -> state.getStatusBuilder()
                        .setVerifiedRevision(own.revision())
                        .setVerifiedTimeMs(cluster.millis())));
        return true;
    }

    /** While no key exists, etcd's hash also covers the compacted revisions that etcd has not yet removed. */
    private boolean isRemovingLastKeys(SourceMember member, KvHash own) {
        byte[] all = SourceMember.ZERO.toByteArray();
        if (own.compactedRevision() <= 0
                || log.store()
                                .range(RangeQuery.range(all, all)
                                        .atRevision(own.revision())
                                        .withCountOnly())
                                .count()
                        > 0) {
            return false;
        }
        var count = RangeRequest.newBuilder()
                .setKey(SourceMember.ZERO)
                .setRangeEnd(SourceMember.ZERO)
                .setRevision(own.revision())
                .setCountOnly(true);
        return Rpc.join(member.startSlow(KVGrpc.getRangeMethod(), count.build()))
                        .getCount()
                == 0;
    }

    private @Nullable Comparison compare(SourceMember member) {
        long ownCompacted = log.store().compactedRevision();
        long revision = log.revision();
        long head = member.revisionFrom(revision);
        long compacted = member.compactedRevision(ownCompacted);
        if (compacted > revision || (compacted == revision && head > revision)) {
            return null;
        }
        // For a compacted revision, etcd fails or returns the hash from before the compaction.
        var request = HashKVRequest.newBuilder()
                .setRevision(compacted == revision ? 0 : revision)
                .build();
        CompletableFuture<HashKVResponse> pending = member.startSlow(MaintenanceGrpc.getHashKVMethod(), request);
        try {
            KvHash own = log.store().computeHash(revision, compacted, canceled);
            HashKVResponse source = Rpc.join(pending);
            if (source.getCompactRevision() > own.compactedRevision()) {
                own = log.store().computeHash(revision, source.getCompactRevision(), canceled);
            }
            long hashed = source.getHashRevision() != 0
                    ? source.getHashRevision()
                    : request.getRevision() != 0 ? revision : source.getHeader().getRevision();
            boolean comparable = hashed == revision
                    && source.getCompactRevision() == own.compactedRevision()
                    && (own.hash() == source.getHash() || !isRemovingLastKeys(member, own));
            return comparable ? new Comparison(own, source.getHash()) : null;
        } catch (RevisionCompactedException e) {
            return null;
        } catch (RpcException e) {
            if (Errors.text(e.status()).equals(Errors.COMPACTED)) {
                return null;
            }
            throw e;
        }
    }
}
