/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.node.WritePath;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.AuthView;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The checks that every write to the keys passes before it may enter the log. Thread-safe. */
public record WriteChecks(WritePath writes, Supplier<AuthView> authView, RequestSizeLimit sizeLimit) {

    /** The cost of a write that is accepted even if the store is full. */
    public static final long NO_QUOTA = -1;

    /**
     * What the checks need to know about a request.
     *
     * @param bytes its size as received; as in etcd, unknown fields count
     * @param invalid what is wrong with its fields, if anything
     * @param cost the bytes that it needs of the quota, or {@link #NO_QUOTA}
     */
    public record Write(int bytes, @Nullable ApiError invalid, Authorization.Check permission, long cost) {}

    /**
     * Checks a write on its event loop. The order decides which error a request with several faults gets:
     *
     * <ol>
     *   <li>With authentication, its fields and size. As in etcd, they are reported regardless of permissions.
     *   <li>The permission, so that a denied write cannot raise the quota alarm. Apply checks it again.
     *   <li>The quota, for which the write may wait.
     *   <li>Without authentication, its fields and size. etcd reports a full store first.
     * </ol>
     *
     * @param onRejected receives all errors but a denial, which ends the call or delivers its request again
     * @param prepare called at once if the write is valid and permitted. It returns the step that runs after all checks,
     *     which must not retain more than the message
     */
    public void admit(UnaryCall call, Write write, Consumer<ApiError> onRejected, Supplier<Runnable> prepare) {
        ApiError invalid = write.invalid == null && sizeLimit.isExceededBy(write.bytes)
                ? ApiError.REQUEST_TOO_LARGE
                : write.invalid;
        if (authView.get().enabled()) {
            if (invalid != null) {
                onRejected.accept(invalid);
                return;
            }
            if (!call.authorizeWrite(write.permission)) {
                return;
            }
        }
        Runnable step = invalid == null ? prepare.get() : () -> onRejected.accept(invalid);
        if (write.cost == NO_QUOTA) {
            step.run();
        } else {
            call.afterQuotaCheck(writes, write.cost, onRejected, step);
        }
    }
}
