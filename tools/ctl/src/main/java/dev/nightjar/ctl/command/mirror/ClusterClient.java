/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.api.etcdserverpb.ResponseHeader;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.api.etcdserverpb.TxnResponse;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.ConnectionOptions;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.Endpoint;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.client.KeyRange;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Access to the mirrored key range of the source or the destination. Reads are linearizable and stay within the range,
 * so that permissions for the range suffice. Failed calls throw {@link ClusterException}. Thread-safe.
 */
final class ClusterClient implements AutoCloseable {

    private final String name;
    private final ConnectionOptions options;
    private final KeyRange range;
    private @Nullable Connection connection; // guarded by this
    private int connectAttempts; // guarded by this
    private long clusterId; // guarded by this; 0 before the first response
    private boolean closed; // guarded by this

    ClusterClient(String role, ConnectionOptions options, ByteString prefix) {
        this.name =
                role + " " + options.endpoints().stream().map(Endpoint::text).collect(Collectors.joining(","));
        this.options = options;
        this.range = KeyRange.prefix(prefix);
    }

    /**
     * Makes the first connection. Unlike later ones it is not retried, so that wrong flags are reported.
     *
     * @throws CtlException if the cluster is unreachable or denies access to the range
     */
    void connect() {
        try {
            reconnect();
            var _ = revision();
        } catch (ClusterException e) {
            String hint = e.kind() == ClusterException.Kind.TRANSIENT
                    ? "\nCheck that a server is running there, and the scheme and TLS flags."
                    : "";
            throw new CtlException(ExitCode.BAD_CONNECTION, e.text() + hint, e);
        }
    }

    /** Replaces the connection. The new one prefers the next endpoint, to get away from a member without a quorum. */
    void reconnect() {
        List<Endpoint> endpoints = new ArrayList<>(options.endpoints());
        synchronized (this) {
            Collections.rotate(endpoints, -connectAttempts);
            connectAttempts = (connectAttempts + 1) % endpoints.size();
        }
        Connection opened;
        try {
            opened = Connection.open(options.withEndpoints(endpoints));
        } catch (CtlException e) {
            throw e.getCause() instanceof StatusRuntimeException cause
                    ? failure(cause.getStatus())
                    : new CtlException(e.exitCode(), name + ": " + e.text(), e);
        }
        synchronized (this) {
            if (connection != null) {
                connection.close();
            }
            connection = opened;
            if (closed) {
                opened.close();
            }
        }
    }

    /** Returns the role and the endpoints. */
    String name() {
        return name;
    }

    synchronized Connection connection() {
        return Objects.requireNonNull(connection, "not connected");
    }

    synchronized long clusterId() {
        return clusterId;
    }

    KeyRange range() {
        return range;
    }

    Duration commandTimeout() {
        return options.commandTimeout();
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
        return call(
                kv -> kv.withMaxInboundMessageSize(maxResponseBytes).range(request.build()), RangeResponse::getHeader);
    }

    /** Runs a transaction, or returns empty if it is too large. */
    Optional<TxnResponse> tryTxn(TxnRequest request) {
        return unless(ClusterException.Kind.TOO_LARGE, () -> call(kv -> kv.txn(request), TxnResponse::getHeader));
    }

    /** Writes a key, or returns empty if the request is too large. */
    Optional<PutResponse> tryPut(PutRequest request) {
        return unless(ClusterException.Kind.TOO_LARGE, () -> call(kv -> kv.put(request), PutResponse::getHeader));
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

    private <R> R call(Function<KVGrpc.KVBlockingStub, R> method, Function<R, ResponseHeader> header) {
        try {
            R response = method.apply(connection().kv());
            checkCluster(header.apply(response));
            return response;
        } catch (StatusRuntimeException e) {
            throw failure(e.getStatus());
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
    public synchronized void close() {
        closed = true;
        if (connection != null) {
            connection.close();
        }
    }
}
