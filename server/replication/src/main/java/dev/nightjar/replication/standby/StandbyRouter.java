/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.standby;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.proto.v1.DescribeStandbyResponse;
import dev.nightjar.proto.v1.PromoteStandbyResponse;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.VerifyStandbyResponse;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.standby.Standby;
import dev.nightjar.standby.StandbyException;
import dev.nightjar.standby.policy.FailureKind;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.cluster.StandbyRegistry;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to the standby's leader, which alone contacts the source. Thread-safe. Futures fail with a {@link
 * StandbyException}.
 *
 * <p>A request is one byte. A response is one byte for the outcome, and a message or the text of an error.
 */
public final class StandbyRouter implements ReadBarrier.Source {

    private static final byte CATCH_UP = 1;
    private static final byte STATUS = 2;
    private static final byte PROMOTE = 3;
    private static final byte FORCE = 4;
    private static final byte VERIFY = 5;

    private static final byte OK = 0;
    private static final byte TRANSIENT = 1;
    private static final byte REFUSED = 2;

    private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration PROMOTION_TIMEOUT = Duration.ofHours(1);

    private final Standby standby;
    private final StandbyRegistry registry;
    private final RaftStatus raft;
    private final PeerQueries queries;
    private final TaskRunner tasks;
    private final Duration requestTimeout;

    /**
     * Whether a catch-up is in progress. A read cannot use a catch-up that began before it, so all reads that arrive
     * meanwhile share the next one.
     */
    @GuardedBy("this")
    private boolean catchingUp;

    @GuardedBy("this")
    private @Nullable CompletableFuture<ByteBuffer> nextCatchUp;

    /** Starts to serve the requests of other members. */
    public StandbyRouter(
            Standby standby,
            StandbyRegistry registry,
            RaftStatus raft,
            PeerQueries queries,
            TaskRunner tasks,
            Duration requestTimeout) {
        this.standby = standby;
        this.registry = registry;
        this.raft = raft;
        this.queries = queries;
        this.tasks = tasks;
        this.requestTimeout = requestTimeout;
        queries.serve(PeerQueries.Topic.STANDBY, (_, request) -> serve(request.get()));
    }

    @Override
    public boolean isActive() {
        return registry.isReadOnly();
    }

    @Override
    public synchronized CompletableFuture<?> catchUp() {
        CompletableFuture<ByteBuffer> round = Objects.requireNonNullElseGet(nextCatchUp, CompletableFuture::new);
        nextCatchUp = round;
        if (!catchingUp) {
            startCatchUp();
        }
        return round;
    }

    private synchronized void startCatchUp() {
        CompletableFuture<ByteBuffer> round = nextCatchUp;
        nextCatchUp = null;
        catchingUp = round != null;
        if (round != null) {
            Supervisor.observe(
                    sendWithRetry(CATCH_UP, requestTimeout, System.nanoTime()).whenComplete((response, failure) -> {
                        var _ = failure == null ? round.complete(response) : round.completeExceptionally(failure);
                        startCatchUp();
                    }));
        }
    }

    /** Returns the leader's status, or else this member's. */
    public CompletableFuture<DescribeStandbyResponse> describe() {
        if (!registry.exists()) {
            return CompletableFuture.completedFuture(DescribeStandbyResponse.getDefaultInstance());
        }
        return send(STATUS, STATUS_TIMEOUT)
                .thenApply(response -> parse(StandbyStatus.parser(), response))
                .exceptionally(failure -> {
                    StandbyStatus local = standby.status();
                    return local.getError().isEmpty() && registry.isReadOnly()
                            ? local.toBuilder()
                                    .setError(StandbyException.of(failure).getMessage())
                                    .build()
                            : local;
                })
                .thenApply(status ->
                        DescribeStandbyResponse.newBuilder().setStandby(status).build());
    }

    public CompletableFuture<PromoteStandbyResponse> promote(boolean force) {
        return send(force ? FORCE : PROMOTE, PROMOTION_TIMEOUT)
                .thenApply(response -> parse(PromoteStandbyResponse.parser(), response));
    }

    public CompletableFuture<VerifyStandbyResponse> verify() {
        return send(VERIFY, PROMOTION_TIMEOUT).thenApply(response -> parse(VerifyStandbyResponse.parser(), response));
    }

    private CompletableFuture<ByteBuffer> sendWithRetry(byte request, Duration timeout, long startNanos) {
        return send(request, timeout).exceptionallyCompose(failure -> {
            boolean expired = System.nanoTime() - startNanos > timeout.toNanos() || tasks.isClosed();
            if (expired || StandbyException.of(failure).kind() != FailureKind.TRANSIENT) {
                return CompletableFuture.failedFuture(failure);
            }
            return CompletableFuture.runAsync(() -> {}, task -> tasks.executeAfter(PeerQueries.RETRY_MILLIS, task))
                    .thenCompose(_ -> sendWithRetry(request, timeout, startNanos));
        });
    }

    private CompletableFuture<ByteBuffer> send(byte request, Duration timeout) {
        MemberId leader = raft.status().leader();
        if (leader == null) {
            return CompletableFuture.failedFuture(
                    new StandbyException(FailureKind.TRANSIENT, "the standby has no leader"));
        }
        CompletableFuture<ByteBuffer> sent = leader.equals(raft.identity().memberId())
                ? serve(request)
                : queries.sendOnce(leader, PeerQueries.Topic.STANDBY, ByteBuffer.wrap(new byte[] {request}), timeout);
        return sent.handle((response, failure) -> {
            if (failure != null) {
                throw new StandbyException(FailureKind.TRANSIENT, "the standby's leader has not responded");
            }
            int outcome = response.get();
            if (outcome != OK) {
                throw new StandbyException(
                        outcome == TRANSIENT ? FailureKind.TRANSIENT : FailureKind.REFUSED,
                        StandardCharsets.UTF_8.decode(response).toString());
            }
            return response;
        });
    }

    private CompletableFuture<ByteBuffer> serve(byte request) {
        CompletableFuture<? extends Message> result = switch (request) {
            case CATCH_UP ->
                CompletableFuture.runAsync(() -> standby.catchUp(requestTimeout), tasks)
                        .thenApply(_ -> StandbyStatus.getDefaultInstance());
            case STATUS -> CompletableFuture.completedFuture(standby.status());
            case PROMOTE, FORCE ->
                standby.promote(request == FORCE)
                        .thenApply(pause -> PromoteStandbyResponse.newBuilder()
                                .setStandby(standby.status())
                                .setPauseMs(pause.toMillis())
                                .build());
            case VERIFY ->
                standby.verify()
                        .thenApply(_ -> VerifyStandbyResponse.newBuilder()
                                .setStandby(standby.status())
                                .build());
            default -> CompletableFuture.failedFuture(new IllegalArgumentException("unknown standby request"));
        };
        return result.handle((message, failure) -> {
            StandbyException error = failure == null ? null : StandbyException.of(failure);
            byte[] body = error == null
                    ? message.toByteArray()
                    : String.valueOf(error.getMessage()).getBytes(StandardCharsets.UTF_8);
            return ByteBuffer.allocate(1 + body.length)
                    .put(error == null ? OK : error.kind() == FailureKind.TRANSIENT ? TRANSIENT : REFUSED)
                    .put(body)
                    .flip();
        });
    }

    private static <M extends Message> M parse(Parser<M> parser, ByteBuffer response) {
        try {
            return ProtoParser.parse(parser, response);
        } catch (InvalidProtocolBufferException e) {
            throw new UncheckedIOException(e);
        }
    }
}
