/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.api.etcdserverpb.HashKVRequest;
import dev.nightjar.api.etcdserverpb.HashKVResponse;
import dev.nightjar.api.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.core.mvcc.KvHash;
import dev.nightjar.core.mvcc.RevisionCompactedException;
import dev.nightjar.rpc.Errors;
import dev.nightjar.rpc.Rpc;
import dev.nightjar.rpc.RpcException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Compares the standby's hash with that of a member of the source, at the standby's newest revision. Thread-safe. */
final class HashCheck {

    /** An etcd without keys also hashes what it has compacted and not yet removed, so a difference is confirmed. */
    private static final Duration CONFIRMATION_DELAY = Duration.ofSeconds(2);

    private final LocalCluster cluster;
    private final StandbyLog log;
    private final Runnable checkOpen;
    private final BooleanSupplier canceled;

    /** @param checkOpen throws once {@code canceled} is true */
    HashCheck(LocalCluster cluster, StandbyLog log, Runnable checkOpen, BooleanSupplier canceled) {
        this.cluster = cluster;
        this.log = log;
        this.checkOpen = checkOpen;
        this.canceled = canceled;
    }

    private record Comparison(KvHash own, int sourceHash) {
        boolean differs() {
            return own.hash() != sourceHash;
        }
    }

    /**
     * Records the revision if the hashes are equal, and then repeats the source's compaction.
     *
     * @return false if they cannot be compared, because the source has compacted that revision
     * @throws StandbyException which is {@code DIVERGED} if they differ
     */
    boolean verify(SourceMember member) {
        Comparison first = compare(member);
        Comparison result = first;
        if (first != null && first.differs()) {
            log.pause(CONFIRMATION_DELAY, checkOpen);
            result = Objects.requireNonNullElse(compare(member), first);
        }
        if (result == null) {
            return false;
        }
        KvHash own = result.own;
        if (result.differs()) {
            throw StandbyException.diverged(
                    "its hash at revision " + own.revision() + " is " + Integer.toUnsignedString(result.sourceHash)
                            + ", and the standby's is " + Integer.toUnsignedString(own.hash()));
        }
        log.compact(own.compactedRevision());
        log.updateStatus(status -> status.setVerifiedRevision(own.revision()).setVerifiedTimeMs(cluster.millis()));
        return true;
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
            return hashed == revision && source.getCompactRevision() == own.compactedRevision()
                    ? new Comparison(own, source.getHash())
                    : null;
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
