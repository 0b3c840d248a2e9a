/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.replication.WritePath;
import dev.nightjar.replication.admission.StateLimit;
import dev.nightjar.replication.admission.StoreQuota;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.services.Verdict.Pass;
import dev.nightjar.services.Verdict.Reject;
import dev.nightjar.services.Verdict.Wait;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Result;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The path of every unary request, from its handler's {@link Request description} to its action or the Raft log.
 * Thread-safe; each request is confined to its call's event loop.
 *
 * <p>A put takes these steps:
 *
 * <ol>
 *   <li>When its headers arrive, {@link CallInterceptor} checks this member's role, and {@link AuthorizedCall} rejects a caller
 *       without valid credentials.
 *   <li>{@link UnaryCall} passes its message to {@code KvServer.put}, which parses and describes it.
 *   <li>It runs through the {@link Stage stages} in order. Each one lets it pass, makes it wait or rejects it. Only
 *       CONNECTION_MEMORY, FIELDS, PERMISSION, QUOTA and STATE_MEMORY concern a put without {@code prev_kv}.
 *   <li>It is proposed. {@code ProposalBatcher} adds it to a log entry, and Raft syncs that on a quorum.
 *   <li>{@code Applier} checks the permission again and changes the store, on every member.
 *   <li>The result returns to the event loop, where the handler's callback encodes the response.
 * </ol>
 *
 * <p>A call with several steps, such as a lock or a large range, {@linkplain UnaryCall#submit submits} a request for each.
 * Two kinds of write are proposed elsewhere: membership changes, which are Raft's own entries, and the removal of a canceled
 * lock request's key, which outlives its call.
 */
public record RequestPipeline(
        WritePath writes,
        StoreQuota quota,
        StateLimit stateLimit,
        ReadBarrier readBarrier,
        Authenticator authenticator,
        RequestSizeLimit sizeLimit,
        RequestObserver observer) {
    /**
     * The stages run in the order of etcd's checks, because the order decides which error a request with several faults
     * gets.
     */
    enum Stage {
        /** Charges a request that holds more heap than its message. */
        REQUEST_MEMORY,
        /** Waits until there is memory for a new connection, or for a call that lasts long. */
        CONNECTION_MEMORY,
        /** Rejects a request that is invalid or too large, unless a later stage may find an error that etcd reports first. */
        FIELDS,
        /** Makes a linearizable read wait until this member has applied all acknowledged writes. */
        READ_BARRIER,
        /**
         * Checks the caller, after a read barrier if this member's state may be too old for that. It precedes the quota, so
         * that a denied write cannot raise the alarm. After each later wait, the credentials and the method's
         * {@link AccessPolicy} are checked again.
         */
        PERMISSION,
        /** Waits for a compaction or a merge to free space, or raises the {@code NOSPACE} alarm. */
        QUOTA,
        /** Reports what {@link #FIELDS} has postponed, and the request's {@linkplain Request#lateError late error}. */
        LATE_ERRORS,
        /** Makes a large response wait until the client has read the earlier ones on its connection. */
        SEND_QUEUE,
        /** Waits until the server has memory for the response and its cursor. */
        RESPONSE_MEMORY,
        /** Rejects a write whose keys or leases would not fit every voter, unless a running compaction frees enough. */
        STATE_MEMORY
    }

    private static final List<Stage> STAGES = List.of(Stage.values());

    /** A write that has waited this long for memory fails with a retryable error. */
    private static final long MAX_STATE_WAIT_NANOS = TimeUnit.SECONDS.toNanos(30);

    void submit(UnaryCall call, CallAdmission admission, Request request) {
        new Run(call, admission, request).proceed();
    }

    /** Reserves memory for a response whose size is known only while it is read, if that needs no waiting. */
    public static boolean tryReserveNow(UnaryCall call, long bytes) {
        // Only a small response is queued for memory from the pool. A larger response is better sent in chunks.
        long minBytes = bytes <= CallAccount.SMALL_BYTES ? bytes : 0;
        return bytes <= CallAccount.EXEMPT_BYTES || call.raw().memory().tryReserve(minBytes, bytes) == bytes;
    }

    /** One request. A stage that waits continues with {@link #retry} or {@link #complete}. */
    private final class Run {
        private final UnaryCall call;
        private final CallAdmission admission;
        private final Request request;
        private int next;
        private StoreQuota.@Nullable SpaceRequest space;
        private OptionalLong stateDeadlineNanos = OptionalLong.empty();
        private @Nullable Proposal proposal;

        Run(UnaryCall call, CallAdmission admission, Request request) {
            this.call = call;
            this.admission = admission;
            this.request = request;
        }

        void proceed() {
            for (; next < STAGES.size(); next++) {
                switch (decide(STAGES.get(next))) {
                    case Pass _ -> {}
                    case Wait _ -> {
                        return;
                    }
                    case Reject(Status status) -> {
                        call.finish(status);
                        return;
                    }
                }
            }
            if (proposal == null) {
                request.action.run();
            } else {
                writes.submit(proposal);
            }
        }

        private Verdict decide(Stage stage) {
            return switch (stage) {
                case REQUEST_MEMORY -> retainRequest();
                case CONNECTION_MEMORY -> admission.admit(call.raw(), this::retry, call::finish);
                case FIELDS -> checkFields();
                case READ_BARRIER -> awaitReadBarrier();
                case PERMISSION -> authorize();
                case QUOTA -> checkQuota();
                case LATE_ERRORS -> rejectIf(fieldError() == null ? request.lateError : fieldError());
                case SEND_QUEUE -> awaitSendQueue();
                case RESPONSE_MEMORY -> reserveResponse();
                case STATE_MEMORY -> reserveState();
            };
        }

        /** Runs the current stage again. */
        private void retry() {
            boolean wasAuthorized = next > STAGES.indexOf(Stage.PERMISSION);
            if (call.isClosed()) {
                call.finish(Status.CANCELLED); // releases the request's memory
            } else if (!wasAuthorized || call.reauthorize()) {
                call.runStep(this::proceed);
            }
        }

        /** Ends the current stage with the result of its wait. */
        private void complete(@Nullable ApiError error) {
            next++;
            retryUnless(error);
        }

        private void retryUnless(@Nullable ApiError error) {
            if (error == null) {
                retry();
            } else {
                call.fail(error);
            }
        }

        /** Retries the stage after a delay, for resources whose release is not signaled. */
        private Verdict retryLater() {
            CallTasks.retryLater(call.raw(), this::retry);
            return Verdict.WAIT;
        }

        private Verdict rejectIf(@Nullable ApiError error) {
            return error == null
                    ? Verdict.PASS
                    : new Reject(call.authorization().status(error));
        }

        private Verdict retainRequest() {
            return request.retainedBytes == 0 || call.raw().memory().request().tryRetain(request.retainedBytes)
                    ? Verdict.PASS
                    : new Reject(ResourcePool.TOO_MANY_BYTES);
        }

        private Verdict checkFields() {
            ApiError error = fieldError();
            boolean quotaComesFirst = request.quotaBytes > 0 && !authenticator.isEnabled();
            boolean postponed = error != null && (quotaComesFirst || !call.isPermitted(Authorization.Check.NONE));
            return postponed ? Verdict.PASS : rejectIf(error);
        }

        private @Nullable ApiError fieldError() {
            return request.invalid == null && request.bytes > 0 && sizeLimit.isExceededBy(request.bytes)
                    ? ApiError.REQUEST_TOO_LARGE
                    : request.invalid;
        }

        private Verdict awaitReadBarrier() {
            if (request.barrier == Request.Barrier.NONE) {
                return Verdict.PASS;
            }
            long startNanos = call.isTraced() ? System.nanoTime() : 0;
            Consumer<@Nullable ApiError> callback = error -> {
                if (call.isTraced()) {
                    call.recordStep("read barrier", startNanos, System.nanoTime());
                }
                complete(error);
            };
            if (request.barrier == Request.Barrier.KEYS) {
                readBarrier.awaitKeys(call.eventLoop(), callback);
            } else {
                readBarrier.await(call.eventLoop(), callback);
            }
            return Verdict.WAIT;
        }

        private Verdict authorize() {
            return request.barrier == Request.Barrier.NONE
                    ? call.authorization().authorize(request.permission, request.isWrite(), this::retry)
                    : rejectIf(call.authorization().check(request.permission));
        }

        private Verdict checkQuota() {
            if (space == null) {
                space = quota.requestSpace(request.quotaBytes);
            }
            if (space == null) {
                return Verdict.PASS;
            }
            return space.tryComplete(call.eventLoop(), this::complete) ? Verdict.WAIT : retryLater();
        }

        private Verdict awaitSendQueue() {
            if (request.response.queueBytes() == 0) {
                return Verdict.PASS;
            }
            call.raw().reserveResponse(request.response.queueBytes(), () -> complete(null));
            return Verdict.WAIT;
        }

        private Verdict reserveResponse() {
            ResponseSize size = request.response;
            CallAccount memory = call.raw().memory();
            if (size.minBytes() == 0
                    || (memory.tryHoldCursor(size.cursorBytes())
                            && memory.tryReserve(size.minBytes(), size.maxBytes()) > 0)) {
                return Verdict.PASS;
            }
            call.onMemoryAvailable(this::retry);
            return Verdict.WAIT;
        }

        private Verdict reserveState() {
            if (request.command == null) {
                return Verdict.PASS;
            }
            proposal = new Proposal(call, request.command, request.onFailure);
            StateLimit.Shortage shortage = stateLimit.admit(proposal, request.growth);
            if (shortage == null) {
                return Verdict.PASS;
            } else if (stateDeadlineNanos.isEmpty()) {
                // Another member may have acknowledged a compaction or a revocation that this one has yet to apply.
                stateDeadlineNanos = OptionalLong.of(System.nanoTime() + MAX_STATE_WAIT_NANOS);
                readBarrier.await(call.eventLoop(), this::retryUnless);
                return Verdict.WAIT;
            } else if (!shortage.reclaimable()) {
                return rejectIf(stateLimit.reject(shortage));
            } else if (System.nanoTime() - stateDeadlineNanos.getAsLong() > 0) {
                return rejectIf(ApiError.TOO_MANY_REQUESTS);
            }
            quota.onCompactionAwaited();
            return retryLater();
        }
    }

    /** A write on its way through the Raft log. */
    private final class Proposal extends PendingWrite {
        private final UnaryCall call;
        private final Request.Command command;
        private final @Nullable Consumer<ApiError> onFailure;
        private final long startNanos = System.nanoTime();

        Proposal(UnaryCall call, Request.Command command, @Nullable Consumer<ApiError> onFailure) {
            super(command.type(), command.body(), call.eventLoop());
            this.call = call;
            this.command = command;
            this.onFailure = onFailure;
            withCaller(call.writer());
            if (call.isTraced()) {
                setTracer(call::recordStep);
            }
        }

        @Override
        protected void complete(Result result) {
            ApiError error = result.errorOrNull();
            observer.onWrite(command.type().label(command.body()), error, System.nanoTime() - startNanos);
            reportPhases();
            if (error == null) {
                call.runStep(() -> command.onSuccess().accept(result));
            } else if (onFailure == null) {
                call.fail(error);
            } else {
                onFailure.accept(error);
            }
        }
    }
}
