/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * What a stream has seen of a cluster's history. The etcd API does not name a history, and a restored cluster may reuse
 * its ID and its revisions, so a stream checks its mark before it resumes.
 *
 * @param revision the highest revision that is known to exist
 * @param key the last key that was put, or any readable key if {@code keyRevision} is 0
 * @param hash of that key's entry
 */
record HistoryMark(long clusterId, long revision, Bytes key, long keyRevision, int hash) {
    static HistoryMark of(ResponseHeader header, KeyRange readable) {
        return new HistoryMark(
                header.getClusterId(),
                header.getRevision(),
                KeyRange.from(readable.key()).key(),
                0,
                0);
    }

    /** Returns the mark after some events. */
    HistoryMark advance(long newRevision, List<Event> events) {
        var mark = new HistoryMark(clusterId, Math.max(revision, newRevision), key, keyRevision, hash);
        for (int i = events.size() - 1; i >= 0; i--) {
            if (events.get(i).type() == Event.Type.PUT) {
                return mark.with(events.get(i).entry());
            }
        }
        return mark;
    }

    /** Remembers an entry, if it is the newest so far. */
    HistoryMark with(KeyValue entry) {
        return entry.modRevision() > keyRevision
                ? new HistoryMark(clusterId, revision, entry.key(), entry.modRevision(), hashOf(entry))
                : this;
    }

    private static int hashOf(KeyValue entry) {
        return Objects.hash(entry.value(), entry.modRevision(), entry.version(), entry.leaseId());
    }

    /** Finds out with a linearizable read whether the cluster still agrees with this mark. */
    CompletableFuture<Boolean> verify(Rpc rpc, Messages messages) {
        return verifyAt(keyRevision, rpc, messages);
    }

    private CompletableFuture<Boolean> verifyAt(long readRevision, Rpc rpc, Messages messages) {
        RangeRequest read = messages.request(Op.range(KeyRange.of(key)).withRevision(readRevision));
        return rpc.start(Request.of(KVGrpc.getRangeMethod(), read, Request.Kind.IDEMPOTENT, true))
                .thenApply(response ->
                        matches(Rpc.parse(RangeResponse.parser(), response.message()), readRevision == 0, messages))
                .exceptionallyCompose(
                        error -> switch (Errors.text(RpcException.of(error).status())) {
                            case Errors.COMPACTED -> verifyAt(0, rpc, messages);
                            case Errors.FUTURE_REVISION -> CompletableFuture.completedFuture(false);
                            default -> CompletableFuture.failedFuture(error);
                        });
    }

    /** At the current revision, a key that is newer or missing proves nothing. */
    private boolean matches(RangeResponse response, boolean current, Messages messages) {
        return response.getHeader().getClusterId() == clusterId
                && response.getHeader().getRevision() >= revision
                && messages.result(response, 0).entries().stream()
                        .findFirst()
                        .map(entry -> entry.modRevision() > keyRevision || hashOf(entry) == hash)
                        .orElse(current);
    }
}
