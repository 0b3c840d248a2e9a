/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.mvcc.ReadView;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.wire.RawCall;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Protects a snapshot's revision and all later ones from compaction until the subscriber has caught up. Without it, a
 * snapshot that takes longer than the compaction interval would be reset for ever. Confined to the call's event loop.
 *
 * <p>A pin that delays a compaction is given up if it retains too much, if the client reads less than the
 * {@link MinReadRate}, or if its lag does not shrink after the snapshot.
 */
final class SnapshotPin {
    private final ReadView view;
    private final RawCall call;
    private final Registration registration;
    private final ResponseSender responses;
    private final ChangeFeed feed;
    private final MinReadRate minReadRate;
    private final SubscriptionControl control;
    /** The next check; null once the pin is released. */
    private @Nullable Future<?> timer;

    private boolean catchingUp;
    private long lastReadBytes;
    private long lastLag = Long.MAX_VALUE;

    /** Takes ownership of the view. */
    SnapshotPin(
            ReadView view,
            RawCall call,
            Authorization authorization,
            ResponseSender responses,
            ChangeFeed feed,
            MinReadRate minReadRate,
            SubscriptionControl control) {
        this.view = view;
        this.call = call;
        this.responses = responses;
        this.feed = feed;
        this.minReadRate = minReadRate;
        this.control = control;
        registration = authorization.limitRetention(view::retention, () -> control.run(this::onEvicted));
        lastReadBytes = responses.readBytes();
        scheduleCheck();
    }

    /** Lends the pinned history to the watcher, until that is synced. */
    void onSnapshotComplete() {
        catchingUp = true;
        feed.catchUpFrom(view.history(), this::close);
    }

    /** Releases the revision. Idempotent. */
    void close() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
            registration.close();
            feed.endCatchUp();
            view.close();
        }
    }

    private void scheduleCheck() {
        timer = call.eventLoop()
                .schedule(() -> control.run(this::check), minReadRate.periodNanos(), TimeUnit.NANOSECONDS);
    }

    private void check() {
        long readBytes = responses.readBytes();
        long lag = catchingUp ? feed.lag() : Long.MAX_VALUE;
        // Waiting for a reader thread is not the client's fault, and ends by itself.
        boolean blocked = !call.isWritable() || call.memory().isLow();
        boolean slow = blocked && readBytes - lastReadBytes < minReadRate.bytes();
        boolean expired = view.blocksCompaction() && (slow || (catchingUp && lag >= lastLag));
        lastReadBytes = readBytes;
        lastLag = lag;
        if (catchingUp && feed.isSynced()) {
            close();
        } else if (expired) {
            registration.evict();
        } else {
            scheduleCheck();
        }
    }

    private void onEvicted() {
        if (catchingUp) {
            close();
        } else {
            control.restart(true);
        }
    }
}
