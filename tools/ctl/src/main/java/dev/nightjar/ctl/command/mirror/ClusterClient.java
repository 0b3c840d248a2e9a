/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.Status;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Access to the mirrored key range of the source or the destination. Reads are linearizable and stay within the range,
 * so that permissions for the range suffice. Failed calls throw {@link ClusterException}. Thread-safe.
 */
final class ClusterClient implements AutoCloseable {

    private final String name;
    private final JavaClient client;
    private final KeyRange range;
    private long clusterId; // guarded by this; 0 before the first response

    ClusterClient(String role, ConnectionOptions options, ByteString prefix) {
        this.name =
                role + " " + options.endpoints().stream().map(Endpoint::text).collect(Collectors.joining(","));
        this.range = KeyRange.prefix(prefix);
        try {
            client = new JavaClient(options, _ -> {});
        } catch (CtlException e) {
            throw new CtlException(e.exitCode(), name + ": " + e.text(), e);
        }
    }

    /**
     * Makes the first request. Unlike later ones it is not retried, so that wrong flags are reported.
     *
     * @throws CtlException if the cluster is unreachable or denies access to the range
     */
    void connect() {
        try {
            var _ = revision();
        } catch (ClusterException e) {
            String hint = e.kind() == ClusterException.Kind.TRANSIENT
                    ? "\nCheck that a server is running there, and the scheme and TLS flags."
                    : "";
            throw new CtlException(ExitCode.BAD_CONNECTION, e.text() + hint, e);
        }
    }

    synchronized long clusterId() {
        return clusterId;
    }

    KeyRange range() {
        return range;
    }

    /** Returns the current revision. */
    long revision() {
        return range(RangeRequest.newBuilder().setKey(range.key()).setCountOnly(true), Integer.MAX_VALUE)
                .getHeader()
                .getRevision();
    }

    /** Returns the number of keys in the range at a revision; 0 is the current revision. */
    long count(long revision) {
        return range(
                        RangeRequest.newBuilder()
                                .setKey(range.key())
                                .setRangeEnd(range.end())
                                .setRevision(revision)
                                .setCountOnly(true),
                        Integer.MAX_VALUE)
                .getCount();
    }

    /** Reads a key at a revision; 0 is the current revision. */
    Optional<KeyValue> get(ByteString key, long revision) {
        return range(RangeRequest.newBuilder().setKey(key).setRevision(revision), Integer.MAX_VALUE)
                .getKvsList()
                .stream()
                .findFirst();
    }

    boolean isCompacted(long revision) {
        return unless(ClusterException.Kind.COMPACTED, () -> get(range.key(), revision))
                .isEmpty();
    }

    RangeResponse range(RangeRequest.Builder request, int maxResponseBytes) {
        Request read = Request.of(KVGrpc.getRangeMethod(), request.build(), Request.Kind.PAGE, true);
        return call(read.withMaxResponseBytes(maxResponseBytes), RangeResponse.parser(), RangeResponse::getHeader);
    }

    /** Runs a transaction, or returns empty if it is too large. */
    Optional<TxnResponse> tryTxn(TxnRequest request) {
        Request write = Request.of(KVGrpc.getTxnMethod(), request, Request.Kind.WRITE, true);
        return unless(ClusterException.Kind.TOO_LARGE, () -> call(write, TxnResponse.parser(), TxnResponse::getHeader));
    }

    /** Writes a key, or returns empty if the request is too large. */
    Optional<PutResponse> tryPut(PutRequest request) {
        Request write = Request.of(KVGrpc.getPutMethod(), request, Request.Kind.WRITE, true);
        return unless(ClusterException.Kind.TOO_LARGE, () -> call(write, PutResponse.parser(), PutResponse::getHeader));
    }

    private static <R> Optional<R> unless(ClusterException.Kind expected, Supplier<R> call) {
        try {
            return Optional.of(call.get());
        } catch (ClusterException e) {
            if (e.kind() != expected) {
                throw e;
            }
            return Optional.empty();
        }
    }

    private <R extends Message> R call(Request request, Parser<R> parser, Function<R, ResponseHeader> header) {
        R response = Rpc.parse(parser, send(request).message());
        checkCluster(header.apply(response));
        return response;
    }

    Rpc.Response send(Request request) {
        try {
            return client.rpc().await(request);
        } catch (RpcException e) {
            throw failure(e.status());
        }
    }

    /** Fails if a response comes from another cluster than the first one did. */
    synchronized void checkCluster(ResponseHeader header) {
        if (clusterId == 0) {
            clusterId = header.getClusterId();
        } else if (header.getClusterId() != clusterId && header.getClusterId() != 0) {
            throw failure(
                    ClusterException.Kind.FATAL,
                    "the cluster ID changed from %x to %x; run the command again to start a new mirror"
                            .formatted(clusterId, header.getClusterId()));
        }
    }

    /** Fails if the cluster reports a revision below one that it has already reached, as after a restore. */
    void checkRevision(long reported, long minimum) {
        if (reported < minimum) {
            throw failure(ClusterException.Kind.TRANSIENT, "the revision has decreased");
        }
    }

    ClusterException failure(Status status) {
        return new ClusterException(name, status);
    }

    ClusterException failure(ClusterException.Kind kind, String message) {
        return new ClusterException(name, kind, message);
    }

    /** Makes current and future calls fail. */
    @Override
    public void close() {
        client.close();
    }
}
