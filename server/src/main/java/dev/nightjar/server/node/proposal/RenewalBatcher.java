/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.node.proposal.RenewalRouter.Renewals;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends lease renewals in batches, one at a time: those that arrive meanwhile form the next. Owned by an event loop.
 */
final class RenewalBatcher implements Renewals {
    /** Leases of one batch: other writes do not notice what it takes to apply them. */
    static final int MAX_LEASES = 1000;

    private static final Logger LOG = LoggerFactory.getLogger(RenewalBatcher.class);

    private final BiConsumer<long[], Consumer<Result>> sender;
    private final Executor loop;
    private final ArrayDeque<Renewal> waiting = new ArrayDeque<>();

    /** Whether a batch is in flight or scheduled. */
    private boolean sending;

    private record Renewal(long lease, Callback callback) {}

    /**
     * @param sender sends lease ids; calls back on the event loop with {@link Result.Renewed} or {@link Result.Failed}
     */
    RenewalBatcher(BiConsumer<long[], Consumer<Result>> sender, Executor loop) {
        this.sender = sender;
        this.loop = loop;
    }

    @Override
    public void renew(long lease, Callback callback) {
        waiting.add(new Renewal(lease, callback));
        if (!sending) {
            sending = true;
            loop.execute(this::send);
        }
    }

    private void send() {
        List<Renewal> batch = new ArrayList<>();
        while (batch.size() < MAX_LEASES && !waiting.isEmpty()) {
            batch.add(waiting.remove());
        }
        sender.accept(batch.stream().mapToLong(Renewal::lease).toArray(), result -> complete(batch, result));
    }

    private void complete(List<Renewal> batch, Result result) {
        sending = !waiting.isEmpty();
        if (sending) {
            loop.execute(this::send);
        }
        ApiError error = result instanceof Result.Failed(ApiError why) ? why : null;
        for (int i = 0; i < batch.size(); i++) {
            try {
                long ttlSeconds = error == null ? ((Result.Renewed) result).ttlSeconds()[i] : 0;
                batch.get(i).callback().done(ttlSeconds, error);
            } catch (RuntimeException e) {
                LOG.atError().setCause(e).log("could not respond to a lease renewal");
            }
        }
    }
}
