/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.integrity;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.peer.PeerQueries.Topic;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.state.cluster.MemberRegistry;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Requests hashes from peers and serves their requests. Thread-safe.
 *
 * <pre>
 *   request  = compacted revision (8 bytes) | revision (8) | a log index at which that revision exists (8)
 *   response = hash (8), {@link #MISSING_REVISION}, or empty if no comparable hash is available
 * </pre>
 *
 * <p>A hash covers the changes up to a revision that survived the last compaction, so hashes are comparable only if the
 * compacted revisions are equal. Compaction hashes are comparable only with each other, because they may include a
 * deleted key that a computed hash does not.
 */
public final class HashExchange {
    private static final Logger LOG = LoggerFactory.getLogger(HashExchange.class);

    /** The response of a member that has applied the log index but lacks the revision. No hash has this value. */
    static final long MISSING_REVISION = -1;

    /** How long a peer may take, in addition to the allowance for the size of the store. */
    private static final Duration BASE_TIMEOUT = Duration.ofMinutes(2);

    /** A peer may take this many times as long as this member, because it also hashes for itself and for others. */
    private static final int PEER_TIME_FACTOR = 8;

    private volatile long longestHashNanos;

    private final MemberId self;
    private final StoreReader store;
    private final MemberRegistry members;
    private final PeerQueries queries;
    private final Executor hashExecutor;
    private final BooleanSupplier closing;
    private final MaintenanceObserver observer;

    /** @param closing whether the member is shutting down, which aborts a hash */
    public HashExchange(
            MemberId self,
            StoreReader store,
            MemberRegistry members,
            PeerQueries queries,
            Executor hashExecutor,
            BooleanSupplier closing,
            MaintenanceObserver observer) {
        this.self = self;
        this.store = store;
        this.members = members;
        this.queries = queries;
        this.hashExecutor = hashExecutor;
        this.closing = closing;
        this.observer = observer;
        queries.serve(Topic.HASH, this::serveHash);
        queries.serve(Topic.COMPACTION_HASH, this::serveCompactionHash);
    }

    /** Computes this member's hash up to a revision (0 for the latest) on the hash thread. */
    CompletableFuture<KvHash> localHash(long revision) {
        try {
            return CompletableFuture.supplyAsync(
                    () -> {
                        long startNanos = System.nanoTime();
                        KvHash hash = store.computeHash(revision, closing);
                        long elapsedNanos = System.nanoTime() - startNanos;
                        longestHashNanos = Math.max(longestHashNanos, elapsedNanos);
                        observer.onHashKv(elapsedNanos);
                        return hash;
                    },
                    hashExecutor);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Completes with this member's hash and the comparable hashes of its peers, excluding read replicas.
     *
     * @param topic {@link Topic#HASH} for computed hashes, {@link Topic#COMPACTION_HASH} for those of a compaction
     */
    CompletableFuture<Comparison> compare(KvHash localHash, Topic topic) {
        // The index is read after the hash was computed, so a member that has applied it must have the revision.
        ByteBuffer request = ByteBuffer.allocate(3 * Long.BYTES)
                .putLong(localHash.compactedRevision())
                .putLong(localHash.revision())
                .putLong(store.appliedIndex())
                .flip();
        Map<MemberId, CompletableFuture<ByteBuffer>> responses = new HashMap<>();
        for (Member member : members.withoutReplicas()) {
            MemberId peer = new MemberId(member.getID());
            if (!peer.equals(self)) {
                responses.put(peer, query(peer, topic, request.duplicate()));
            }
        }
        return CompletableFuture.allOf(responses.values().toArray(CompletableFuture[]::new))
                .thenApply(_ -> {
                    Map<MemberId, Long> digests = new HashMap<>();
                    digests.put(self, digest(localHash));
                    responses.forEach((member, response) -> {
                        ByteBuffer digest = response.join();
                        if (digest.remaining() == Long.BYTES) {
                            digests.put(member, digest.getLong());
                        }
                    });
                    return new Comparison(digests, responses.size() + 1);
                });
    }

    private CompletableFuture<ByteBuffer> query(MemberId peer, Topic topic, ByteBuffer request) {
        Duration timeout = BASE_TIMEOUT.plusNanos(PEER_TIME_FACTOR * longestHashNanos);
        return queries.send(peer, topic, request, timeout).exceptionally(failure -> {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", peer.toString())
                    .addKeyValue("error", failure.getMessage())
                    .log("failed hash kv request");
            return emptyResponse();
        });
    }

    private static long digest(KvHash hash) {
        return Integer.toUnsignedLong(hash.hash());
    }

    private static ByteBuffer response(long digest) {
        return ByteBuffer.allocate(Long.BYTES).putLong(0, digest);
    }

    private static ByteBuffer emptyResponse() {
        return ByteBuffer.allocate(0);
    }

    private CompletableFuture<ByteBuffer> serveCompactionHash(MemberId from, ByteBuffer request) {
        long compacted = request.getLong();
        KvHash stored = store.compaction().hash(request.getLong());
        return CompletableFuture.completedFuture(
                stored != null && stored.compactedRevision() == compacted ? response(digest(stored)) : emptyResponse());
    }

    private CompletableFuture<ByteBuffer> serveHash(MemberId from, ByteBuffer request) {
        long compacted = request.getLong();
        long revision = request.getLong();
        // Read before hashing, so that a revision that is applied meanwhile is not reported as missing.
        boolean hasRevision = store.appliedIndex() >= request.getLong();
        if (store.compactedRevision() != compacted) {
            return CompletableFuture.completedFuture(emptyResponse());
        }
        return localHash(revision).handle((hash, failure) -> {
            Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
            if (cause instanceof FutureRevisionException) {
                return hasRevision ? response(MISSING_REVISION) : emptyResponse();
            }
            if (cause instanceof RevisionCompactedException) {
                return emptyResponse();
            }
            if (cause != null) {
                throw new CompletionException(cause);
            }
            return hash.compactedRevision() == compacted ? response(digest(hash)) : emptyResponse();
        });
    }

    /**
     * The members' hashes of the same history.
     *
     * @param digests the hashes of the members that returned one
     * @param clusterSize the size of the cluster
     */
    record Comparison(Map<MemberId, Long> digests, int clusterSize) {
        /** The member ID in an alarm when the corrupt member cannot be identified. */
        static final MemberId UNKNOWN_MEMBER = new MemberId(0);

        /**
         * Returns the members that differ from a majority of the cluster, in ascending order. If hashes differ and
         * there is no majority, returns only {@link #UNKNOWN_MEMBER}.
         */
        List<MemberId> corruptMembers() {
            Map<Long, Integer> counts = new HashMap<>();
            digests.values().forEach(digest -> counts.merge(digest, 1, Integer::sum));
            if (counts.size() <= 1) {
                return List.of();
            }
            for (Map.Entry<Long, Integer> entry : counts.entrySet()) {
                if (entry.getValue() > clusterSize / 2) {
                    return digests.keySet().stream()
                            .filter(member -> !entry.getKey().equals(digests.get(member)))
                            .sorted()
                            .toList();
                }
            }
            return List.of(UNKNOWN_MEMBER);
        }

        /** Returns whether a majority of the other members agree on a hash that differs from that of {@code member}. */
        boolean isOutvoted(MemberId member) {
            Map<MemberId, Long> others = new HashMap<>(digests);
            Long own = others.remove(member);
            return others.values().stream()
                    .anyMatch(digest -> !digest.equals(own)
                            && Collections.frequency(others.values(), digest) > (clusterSize - 1) / 2);
        }
    }
}
