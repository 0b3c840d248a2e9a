/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.replication.admission.StateGrowth;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A handler's description of a request: what the {@link RequestPipeline} must check, and what happens afterwards. Each
 * property is checked by the stage that its method's comment names. A request that does not set the property passes
 * that stage. Confined to the call's event loop.
 *
 * <p>A waiting request is charged with the size of its message, so its callbacks must not retain much more than that.
 */
public final class Request {
    /** The writes that a read must see. */
    public enum Barrier {
        NONE,
        /** The writes that this cluster has acknowledged. */
        CLUSTER,
        /** On a standby, also the writes that its source has acknowledged. */
        KEYS
    }

    /** What a write proposes. */
    record Command(CommandType type, byte[] body, Consumer<Result> onSuccess) {}

    final Runnable action;
    final @Nullable Command command;

    @Nullable
    Consumer<ApiError> onFailure;

    long retainedBytes;
    int bytes;

    @Nullable
    ApiError invalid;

    Barrier barrier = Barrier.NONE;
    Authorization.Check permission = Authorization.Check.NONE;
    long quotaBytes;

    @Nullable
    ApiError lateError;

    ResponseSize response = ResponseSize.SMALL;
    StateGrowth growth = StateGrowth.NONE;

    private Request(Runnable action, @Nullable Command command) {
        this.action = action;
        this.command = command;
        bytes = command == null ? 0 : command.body.length;
    }

    /** Describes a request that this member serves by running an action. */
    public static Request of(Runnable action) {
        return new Request(action, null);
    }

    /** Describes a request that is proposed to the Raft log in the caller's name. */
    public static Request write(CommandType type, byte[] body, Consumer<Result> onSuccess) {
        return new Request(() -> {}, new Command(type, body, onSuccess));
    }

    /**
     * A request that has a size but no command counts too, because it may be a write that its handler describes again
     * later.
     */
    boolean isWrite() {
        return command != null || bytes > 0;
    }

    /** Receives the error of a proposal, which otherwise fails the call. */
    public Request onFailure(Consumer<ApiError> callback) {
        onFailure = callback;
        return this;
    }

    /** REQUEST_MEMORY: the heap that the call holds from now on, if that is much more than its message. */
    public Request retains(long heapBytes) {
        retainedBytes = heapBytes;
        return this;
    }

    /** FIELDS: the size that {@code --max-request-bytes} limits. For a write it defaults to the size as received. */
    public Request bytes(int size) {
        bytes = size;
        return this;
    }

    /** FIELDS: what is wrong with the request, if anything. */
    public Request invalid(@Nullable ApiError error) {
        invalid = error;
        return this;
    }

    /** READ_BARRIER. */
    public Request barrier(Barrier kind) {
        barrier = kind;
        return this;
    }

    /** PERMISSION: what the caller needs in addition to the method's {@link AccessPolicy}. */
    public Request permission(Authorization.Check check) {
        permission = check;
        return this;
    }

    /** QUOTA: the bytes that the request adds to the store. With 0 it is accepted even if the store is full. */
    public Request quota(long costBytes) {
        quotaBytes = costBytes;
        return this;
    }

    /** LATE_ERRORS: an error that depends on the data, or that etcd finds only when it applies the request. */
    public Request lateError(@Nullable ApiError error) {
        lateError = error;
        return this;
    }

    /** SEND_QUEUE and RESPONSE_MEMORY. */
    public Request response(ResponseSize size) {
        response = size;
        return this;
    }

    /** STATE_MEMORY: what a write may add to the memory of every member. */
    public Request growth(StateGrowth added) {
        growth = added;
        return this;
    }
}
