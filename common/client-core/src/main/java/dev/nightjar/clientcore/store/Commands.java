/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.CompactedException;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.Lease;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.Member;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Request.Kind;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.CompactionResponse;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeResponse;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.v1.FindRevisionRequest;
import dev.nightjar.proto.v1.FindRevisionResponse;
import dev.nightjar.proto.v1.HistoryGrpc;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The unary requests of a store, for its blocking and its asynchronous methods alike.
 *
 * @param requireLeader whether a member without a leader should reject requests that need one, instead of waiting
 */
record Commands(Messages messages, boolean requireLeader) {
    /**
     * A request, and how to convert its response.
     *
     * @param operation the name for observers
     * @param unimplemented the error text for a server that lacks the method, or null to use the server's
     */
    record Command<T>(
            String operation,
            Request request,
            Function<byte[], T> decoder,
            @Nullable String unimplemented) {
        Command<T> ifUnimplemented(String text) {
            return new Command<>(operation, request, decoder, text);
        }
    }

    private <Q extends Message, R extends Message, T> Command<T> command(
            String operation,
            MethodDescriptor<Q, R> method,
            Kind kind,
            Q message,
            Parser<R> parser,
            Function<R, T> converter) {
        boolean local = message instanceof RangeRequest read && read.getSerializable();
        return new Command<>(
                operation,
                Request.of(method, message, kind, requireLeader && !local)
                        .withMaxResponseBytes(Call.MAX_RESPONSE_BYTES),
                response -> converter.apply(Rpc.parse(parser, response)),
                null);
    }

    Command<Result.Range> range(Op.Range read) {
        return command(
                read.range().end().isEmpty() ? "get" : "range",
                KVGrpc.getRangeMethod(),
                Kind.IDEMPOTENT,
                messages.request(read),
                RangeResponse.parser(),
                response -> messages.result(response, response.getHeader().getRevision()));
    }

    Command<Result.Put> put(Op.Put write) {
        return command(
                "put",
                KVGrpc.getPutMethod(),
                Kind.WRITE,
                messages.request(write),
                PutResponse.parser(),
                response -> messages.result(response, response.getHeader().getRevision()));
    }

    Command<Result.Delete> delete(Op.Delete deletion) {
        return command(
                "delete",
                KVGrpc.getDeleteRangeMethod(),
                Kind.WRITE,
                messages.request(deletion),
                DeleteRangeResponse.parser(),
                response -> messages.result(response, response.getHeader().getRevision()));
    }

    Command<Result.Txn> txn(Op.Txn transaction) {
        return command(
                "txn",
                KVGrpc.getTxnMethod(),
                isReadOnly(transaction) ? Kind.IDEMPOTENT : Kind.WRITE,
                messages.request(transaction),
                TxnResponse.parser(),
                response -> messages.result(response, response.getHeader().getRevision()));
    }

    private static boolean isReadOnly(Op op) {
        return op instanceof Op.Txn txn
                ? Stream.concat(txn.success().stream(), txn.failure().stream()).allMatch(Commands::isReadOnly)
                : op instanceof Op.Range;
    }

    Command<CompactionResponse> compact(long revision) {
        var request = CompactionRequest.newBuilder().setRevision(revision).build();
        return command(
                "compact",
                KVGrpc.getCompactMethod(),
                Kind.WRITE,
                request,
                CompactionResponse.parser(),
                Function.identity());
    }

    Command<Long> revisionAt(Instant time) {
        long millis = TimeUnit.MILLISECONDS.convert(Duration.between(Instant.EPOCH, time)); // saturates
        var request = FindRevisionRequest.newBuilder().setTimeMs(millis).build();
        return command(
                        "revisionAt",
                        HistoryGrpc.getFindRevisionMethod(),
                        Kind.IDEMPOTENT,
                        request,
                        FindRevisionResponse.parser(),
                        response -> foundRevision(time, response))
                .ifUnimplemented("cannot find a revision by time: etcd keeps no times, and"
                        + " grpc-proxy does not forward the request");
    }

    private static long foundRevision(Instant time, FindRevisionResponse response) {
        if (response.getRevision() != 0) {
            return response.getRevision();
        }
        if (response.getOldestRevision() == 0) {
            throw new InvalidRequestException("the cluster has recorded no times yet");
        }
        String oldest = "; the oldest available time is " + Instant.ofEpochMilli(response.getOldestTimeMs())
                + " (revision " + response.getOldestRevision() + ")";
        throw response.getCompacted()
                ? new CompactedException(
                        "the history at " + time + " has been compacted" + oldest, response.getOldestRevision())
                : new InvalidRequestException(time + " is before the first recorded time" + oldest);
    }

    Command<Lease> grantLease(Duration ttl) {
        if (ttl.isNegative() || ttl.isZero()) {
            throw new IllegalArgumentException("the time to live is not positive: " + ttl);
        }
        long seconds = Math.max(ttl.getSeconds(), ttl.getSeconds() + Integer.signum(ttl.getNano())); // may overflow
        var request = LeaseGrantRequest.newBuilder().setTTL(seconds).build();
        return command(
                "grantLease",
                LeaseGrpc.getLeaseGrantMethod(),
                Kind.WRITE,
                request,
                LeaseGrantResponse.parser(),
                response -> withFullTtl(response.getID(), response.getTTL()));
    }

    Command<Lease> renewLease(long id) {
        var request = LeaseKeepAliveRequest.newBuilder().setID(id).build();
        return command(
                "renewLease",
                LeaseGrpc.getLeaseKeepAliveMethod(),
                Kind.KEEP_ALIVE,
                request,
                LeaseKeepAliveResponse.parser(),
                response -> withFullTtl(id, response.getTTL()));
    }

    private static Lease withFullTtl(long id, long ttlSeconds) {
        if (ttlSeconds <= 0) {
            throw new LeaseNotFoundException(Errors.LEASE_NOT_FOUND);
        }
        return new Lease(id, Duration.ofSeconds(ttlSeconds), Duration.ofSeconds(ttlSeconds), List.of());
    }

    Command<LeaseRevokeResponse> revokeLease(long id) {
        var request = LeaseRevokeRequest.newBuilder().setID(id).build();
        return command(
                "revokeLease",
                LeaseGrpc.getLeaseRevokeMethod(),
                Kind.WRITE,
                request,
                LeaseRevokeResponse.parser(),
                Function.identity());
    }

    Command<Optional<Lease>> lease(long id) {
        var request =
                LeaseTimeToLiveRequest.newBuilder().setID(id).setKeys(true).build();
        return command(
                "lease",
                LeaseGrpc.getLeaseTimeToLiveMethod(),
                Kind.IDEMPOTENT,
                request,
                LeaseTimeToLiveResponse.parser(),
                response -> response.getGrantedTTL() == 0
                        ? Optional.empty()
                        : Optional.of(new Lease(
                                id,
                                Duration.ofSeconds(response.getGrantedTTL()),
                                Duration.ofSeconds(Math.max(0, response.getTTL())),
                                messages.keys(response.getKeysList()))));
    }

    Command<List<Long>> leaseIds() {
        return command(
                "leaseIds",
                LeaseGrpc.getLeaseLeasesMethod(),
                Kind.IDEMPOTENT,
                LeaseLeasesRequest.getDefaultInstance(),
                LeaseLeasesResponse.parser(),
                response -> response.getLeasesList().stream()
                        .map(LeaseStatus::getID)
                        .toList());
    }

    Command<List<Member>> members() {
        var request = MemberListRequest.newBuilder().setLinearizable(true).build();
        return command(
                "members",
                ClusterGrpc.getMemberListMethod(),
                Kind.IDEMPOTENT,
                request,
                MemberListResponse.parser(),
                response -> RpcStore.toMembers(response.getMembersList()));
    }
}
