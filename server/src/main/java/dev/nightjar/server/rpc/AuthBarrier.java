/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import dev.nightjar.server.node.Node;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Read barriers for calls whose authorization depends on entries that this member may not have applied. Thread-safe.
 *
 * <p>Concurrent barriers share one round trip to the leader, so the wait does not depend on the index in a token.
 * Callers that have not been authorized yet wait within a limit on their number and on the size of their requests.
 */
final class AuthBarrier {
    /** Longer than a healthy cluster needs, shorter than the timeouts of clients. */
    private static final Duration BRIEF_TIMEOUT = Duration.ofSeconds(2);

    /** Estimated heap use of a waiting call with a small request. */
    private static final int CALL_BYTES = 2048;

    private static final int HEAP_DIVISOR = 32;

    /** Also bounds the retries of waiting calls while there is no leader. */
    private static final int MAX_LIMIT_BYTES = 32 << 20;

    enum Wait {
        /** For calls that can be decided without a quorum; fails at once if there is no leader. */
        BRIEF,
        /** Up to the request timeout, also during an election. */
        FULL
    }

    /** Provides read barriers, see {@link #await}. */
    @FunctionalInterface
    interface Source {
        void await(Executor loop, Wait wait, Consumer<@Nullable ApiError> then);
    }

    private final Source source;
    private final int limitBytes;
    private final Semaphore calls;

    /** A separate limit, so that a few large requests cannot displace the small ones. */
    private final Semaphore largeRequestBytes;

    /** @param limitBytes heap for waiting calls, and as much again for their large requests */
    AuthBarrier(Source source, int limitBytes) {
        this.source = source;
        this.limitBytes = limitBytes;
        this.calls = new Semaphore(limitBytes / CALL_BYTES);
        this.largeRequestBytes = new Semaphore(limitBytes);
    }

    static AuthBarrier of(Node node) {
        Source source = (loop, wait, then) -> {
            if (wait == Wait.FULL) {
                node.afterReadBarrier(loop, then);
            } else if (node.leaderKnown()) {
                node.afterReadBarrier(loop, BRIEF_TIMEOUT, then);
            } else {
                then.accept(ApiError.NO_LEADER);
            }
        };
        return new AuthBarrier(
                source, (int) Math.min(Runtime.getRuntime().maxMemory() / HEAP_DIVISOR, MAX_LIMIT_BYTES));
    }

    /** Calls back on the event loop, possibly before returning, with null or the reason why there is no barrier. */
    void await(Executor loop, Wait wait, Consumer<@Nullable ApiError> then) {
        source.await(loop, wait, then);
    }

    /** Like {@link #await}, for a caller that is not authorized yet and whose call holds so many bytes. */
    void awaitLimited(Executor loop, Wait wait, int heldBytes, Consumer<@Nullable ApiError> then) {
        int bytes = heldBytes > CALL_BYTES ? Math.min(heldBytes, limitBytes) : 0;
        if (!calls.tryAcquire()) {
            then.accept(ApiError.TOO_MANY_REQUESTS);
        } else if (!largeRequestBytes.tryAcquire(bytes)) {
            calls.release();
            then.accept(ApiError.TOO_MANY_REQUESTS);
        } else {
            await(loop, wait, error -> {
                calls.release();
                largeRequestBytes.release(bytes);
                then.accept(error);
            });
        }
    }
}
