/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.integrity;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.mvcc.FutureRevisionException;
import dev.nightjar.core.mvcc.KvHash;
import dev.nightjar.core.mvcc.RevisionCompactedException;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.peer.PeerQueries.Topic;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Requests hashes from peers and serves their requests. Thread-safe.
 *
 * <pre>
 *   request  = compacted revision (8 bytes) | revision (8) | a log index at which that revision exists (8)
 *   response = hash (8), {@link #LACKING}, or empty if no comparable hash is available
 * </pre>
 *
 * <p>A hash covers the changes up to a revision that survived the last compaction, so hashes are comparable only if the
 * compacted revisions are equal. Compaction hashes are comparable only with each other, because they may include a
 * deleted key that a computed hash does not.
 */
final class HashExchange {
    private static final Logger LOG = LoggerFactory.getLogger(HashExchange.class);

    /** The response of a member that has applied the log index but lacks the revision. No hash has this value. */
    static final long LACKING = -1;

    /** Several times the time needed to hash the largest store that etcd recommends. */
    private static final Duration LIMIT = Duration.ofMinutes(2);

    private final Node node;

    HashExchange(Node node) {
        this.node = node;
        node.queries().serve(Topic.HASH, this::compute);
        node.queries().serve(Topic.COMPACTION_HASH, this::lookUp);
    }

    /** Computes this member's hash up to a revision (0 for the latest) on the hash thread. */
    CompletableFuture<KvHash> own(long revision) {
        long begunNanos = System.nanoTime();
        try {
            return CompletableFuture.supplyAsync(
                    () -> {
                        long computedFromNanos = System.nanoTime();
                        KvHash hash = node.store()
                                .computeHash(
                                        revision,
                                        () -> node.isClosing() || System.nanoTime() - begunNanos > LIMIT.toNanos());
                        node.observer().hashedRevision(System.nanoTime() - computedFromNanos);
                        return hash;
                    },
                    node.hashes());
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Completes with this member's hash and the comparable hashes of its peers.
     *
     * @param topic {@link Topic#HASH} for computed hashes, {@link Topic#COMPACTION_HASH} for those of a compaction
     */
    CompletableFuture<Comparison> compare(KvHash own, Topic topic) {
        // The index is read after the hash was computed, so a member that has applied it must have the revision.
        ByteBuffer question = ByteBuffer.allocate(3 * Long.BYTES)
                .putLong(own.compactedRevision())
                .putLong(own.revision())
                .putLong(node.store().appliedIndex())
                .flip();
        Map<MemberId, CompletableFuture<ByteBuffer>> answers = new HashMap<>();
        for (Member each : node.members().all()) {
            MemberId member = new MemberId(each.getID());
            if (!member.equals(node.identity().memberId())) {
                answers.put(
                        member,
                        node.queries()
                                .ask(member, topic, question.duplicate(), LIMIT)
                                .exceptionally(failure -> {
                                    LOG.atWarn()
                                            .addKeyValue("remote-peer-id", member.toString())
                                            .addKeyValue("error", failure.getMessage())
                                            .log("failed hash kv request");
                                    return nothing();
                                }));
            }
        }
        return CompletableFuture.allOf(answers.values().toArray(CompletableFuture[]::new))
                .thenApply(_ -> {
                    Map<MemberId, Long> digests = new HashMap<>();
                    digests.put(node.identity().memberId(), digest(own));
                    answers.forEach((member, answer) -> {
                        ByteBuffer digest = answer.join();
                        if (digest.remaining() == Long.BYTES) {
                            digests.put(member, digest.getLong());
                        }
                    });
                    return new Comparison(digests, answers.size() + 1);
                });
    }

    private static long digest(KvHash hash) {
        return Integer.toUnsignedLong(hash.hash());
    }

    private static ByteBuffer answer(long digest) {
        return ByteBuffer.allocate(Long.BYTES).putLong(0, digest);
    }

    private static ByteBuffer nothing() {
        return ByteBuffer.allocate(0);
    }

    private CompletableFuture<ByteBuffer> lookUp(MemberId from, ByteBuffer question) {
        long compacted = question.getLong();
        KvHash kept = node.store().compaction().hash(question.getLong());
        return CompletableFuture.completedFuture(
                kept != null && kept.compactedRevision() == compacted ? answer(digest(kept)) : nothing());
    }

    private CompletableFuture<ByteBuffer> compute(MemberId from, ByteBuffer question) {
        long compacted = question.getLong();
        long revision = question.getLong();
        // Read before hashing, so that a revision that is applied meanwhile is not reported as missing.
        boolean hasRevision = node.store().appliedIndex() >= question.getLong();
        if (node.store().compactedRevision() != compacted) {
            return CompletableFuture.completedFuture(nothing());
        }
        return own(revision).handle((hash, failure) -> {
            Throwable reason = failure instanceof CompletionException ? failure.getCause() : failure;
            if (reason instanceof FutureRevisionException) {
                return hasRevision ? answer(LACKING) : nothing();
            }
            if (reason instanceof RevisionCompactedException) {
                return nothing();
            }
            if (reason != null) {
                throw new CompletionException(reason);
            }
            return hash.compactedRevision() == compacted ? answer(digest(hash)) : nothing();
        });
    }

    /**
     * The members' hashes of the same history.
     *
     * @param digests the hashes of the members that returned one
     * @param members the size of the cluster
     */
    record Comparison(Map<MemberId, Long> digests, int members) {
        /** The member ID in an alarm when the corrupt member cannot be identified. */
        static final MemberId NOBODY_KNOWS = new MemberId(0);

        /**
         * Returns the members that differ from a majority of the cluster, in ascending order. If hashes differ and
         * there is no majority, returns only {@link #NOBODY_KNOWS}.
         */
        List<MemberId> wrong() {
            Map<Long, Integer> counts = new HashMap<>();
            digests.values().forEach(digest -> counts.merge(digest, 1, Integer::sum));
            if (counts.size() <= 1) {
                return List.of();
            }
            for (Map.Entry<Long, Integer> each : counts.entrySet()) {
                if (each.getValue() > members / 2) {
                    return digests.keySet().stream()
                            .filter(member -> !each.getKey().equals(digests.get(member)))
                            .sorted()
                            .toList();
                }
            }
            return List.of(NOBODY_KNOWS);
        }
    }
}
