/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.membership;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.node.proposal.PendingWrite;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Tells all members this member's name and addresses, again and again until that is replicated. Owned by the ticker.
 */
public final class SelfPublication {
    /** Between two tries: about what an election takes at best. */
    private static final long PAUSE_MILLIS = 100;

    private final Member self;
    private final Consumer<PendingWrite> log;
    private final BooleanSupplier joined;
    private final ScheduledExecutorService ticker;
    private final CompletableFuture<Void> published = new CompletableFuture<>();

    /** @param joined whether the Raft configuration gives this member the role that the registry does */
    public SelfPublication(
            Member self, Consumer<PendingWrite> log, BooleanSupplier joined, ScheduledExecutorService ticker) {
        this.self = self;
        this.log = log;
        this.joined = joined;
        this.ticker = ticker;
    }

    /** Completes when it is replicated, or exceptionally when the member stops before. */
    public CompletableFuture<Void> published() {
        return published;
    }

    public void begin() {
        log.accept(PendingWrite.of(CommandType.MEMBER_SET, self.toByteArray(), ticker, this::ended));
    }

    /** Once a new voter reports that it is ready, an operator may stop another one. */
    private void awaitJoined() {
        if (joined.getAsBoolean()) {
            published.complete(null);
        } else {
            var _ = ticker.schedule(this::awaitJoined, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    @SuppressWarnings("FutureReturnValueIgnored") // ends with the ticker
    private void ended(Result result) {
        if (!(result instanceof Result.Failed failed)) {
            awaitJoined();
        } else if (failed.error() == ApiError.STOPPED) {
            published.completeExceptionally(
                    new IllegalStateException(failed.error().text()));
        } else {
            ticker.schedule(this::begin, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
    }
}
