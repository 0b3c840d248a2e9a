/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.mvcc.KvHash;
import dev.nightjar.mvcc.RangeQuery;
import dev.nightjar.mvcc.RevisionCompactedException;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Compares the standby's hash with that of a member of the source, at the standby's newest revision. Thread-safe. */
final class HashCheck {

    private final LocalCluster cluster;
    private final StandbyLog log;
    private final BooleanSupplier canceled;
    private final AtomicInteger running = new AtomicInteger();

    HashCheck(LocalCluster cluster, StandbyLog log, BooleanSupplier canceled) {
        this.cluster = cluster;
        this.log = log;
        this.canceled = canceled;
    }

    private record Comparison(KvHash own, int sourceHash) {}

    /** Returns whether a member of the source may be hashing, during which etcd applies no writes. */
    boolean isRunning() {
        return running.get() > 0;
    }

    /**
     * Records the revision if the hashes are equal, and then repeats the source's compaction.
     *
     * @return false if they cannot be compared, because of a compaction at the source
     * @throws StandbyException which is {@code DIVERGED} if they differ
     */
    boolean verify(SourceMember member) {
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

    /** While no key exists, etcd's hash also covers what it has compacted and not yet removed. */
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
        running.incrementAndGet();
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
        } finally {
            running.decrementAndGet();
        }
    }
}
