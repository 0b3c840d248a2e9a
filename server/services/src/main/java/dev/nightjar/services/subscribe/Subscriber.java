/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.mvcc.ReadView;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.Statuses;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.cluster.Timeline;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state machine of one authorized subscription. Confined to the call's event loop.
 *
 * <pre>
 *   From       To         When
 *   waiting    snapshot   the call is writable, and the client needs a reset
 *   waiting    changes    the call is writable, and the client can resume
 *   snapshot   changes    the synced marker has been sent
 *   any        waiting    history is lost, or the client has stalled while it delays a compaction
 * </pre>
 *
 * <p>A waiting subscriber has neither a view nor a watcher. A {@link ChunkSender} sends the snapshot,
 * a {@link ChangeFeed} sends the changes, and a {@link SnapshotPin} keeps compaction from coming between them.
 */
final class Subscriber implements SubscriptionControl, BookmarkTimers.Stream {
    private static final Logger LOG = LoggerFactory.getLogger(Subscriber.class);

    private final RawCall call;
    private final Authorization authorization;
    private final SubscribeOptions options;
    private final Authorization.Permit permit;
    private final SubscribeContext context;
    private final ReadPath reads;
    private final Consumer<Status> finish;
    private final ResponseSender responses;
    private final Timeline timeline;
    private final long fingerprint;

    /** Why the next start needs a snapshot; null if it may resume. */
    private Reset.@Nullable Reason resetReason;

    private @Nullable ChangeFeed feed;
    private @Nullable Registration feedRegistration;
    private @Nullable ChunkSender snapshot;
    private @Nullable SnapshotPin pin;
    private BookmarkTimers.@Nullable Timer bookmarkTimer;
    private boolean awaitingBarrier;
    private boolean closed;

    /** @param finish ends the call, which must {@link #close} this subscriber */
    Subscriber(
            RawCall call,
            Authorization authorization,
            SubscribeOptions options,
            SubscribeContext context,
            Consumer<Status> finish) {
        this.call = call;
        this.authorization = authorization;
        this.options = options;
        this.context = context;
        this.reads = context.reads();
        this.finish = finish;
        timeline = context.registries().epochs().timeline();
        fingerprint = options.fingerprint();
        ResumeToken token = options.resumeToken();
        responses = new ResponseSender(call, this::tokenAt, token == null ? 0 : token.revision());
        permit = authorization.permit(options::checkRead, () -> run(this::checkPermission));
    }

    private String tokenAt(long revision) {
        return new ResumeToken(timeline.epochAt(revision), revision, fingerprint).encode();
    }

    /**
     * Starts the subscription. Only one that this member can resume skips the read barrier: a first snapshot is
     * linearizable, and a position that is unknown here may merely not be applied yet.
     */
    void open() {
        context.observer().onSubscriptionCountChanged(1);
        bookmarkTimer = context.bookmarks().start(this, options.bookmarkIntervalNanos());
        if (initialResetReason() == null) {
            advance();
            return;
        }
        awaitingBarrier = true;
        reads.barrier().await(call.eventLoop(), error -> {
            awaitingBarrier = false;
            if (error == null) {
                resetReason = initialResetReason();
                run(this::advance);
            } else {
                finish.accept(Statuses.status(error));
            }
        });
    }

    private Reset.@Nullable Reason initialResetReason() {
        long published = reads.store().publishedRevision();
        ResumeToken token = options.resumeToken();
        if (token == null) {
            return options.changesAfter() > published ? Reset.Reason.DIVERGED : Reset.Reason.INITIAL;
        }
        if (token.fingerprint() != fingerprint
                || token.revision() > published
                || !timeline.contains(token.epoch(), token.revision())) {
            return Reset.Reason.DIVERGED;
        }
        return isResumable() ? null : Reset.Reason.COMPACTED;
    }

    private boolean isResumable() {
        long revision = responses.resumeRevision();
        return revision != 0 && revision >= reads.store().compactedRevision();
    }

    /** Continues in the current state, if the call is writable. */
    void advance() {
        if (closed || awaitingBarrier || !call.isWritable()) {
            return;
        }
        if (feed != null) {
            feed.onWritable();
            if (snapshot != null) {
                snapshot.advance();
            }
        } else if (checkPermission()) {
            start();
        }
    }

    private void start() {
        ChangeFeed changes = new ChangeFeed(
                call, authorization.caller().user(), responses, options, reads.store(), context.shards(), this);
        feed = changes;
        feedRegistration = authorization.limitRetention(changes::retention, () -> run(() -> restart(false)));
        if (resetReason != null || !isResumable()) {
            Reset.Reason reason = Objects.requireNonNullElse(resetReason, Reset.Reason.COMPACTED);
            if (options.changesOnly()) {
                skipSnapshot(changes, reason);
            } else {
                startSnapshot(changes, reason);
            }
        } else if (tryWatch(changes, responses.resumeRevision())) {
            responses.bookmark(responses.resumeRevision());
            changes.resume();
        }
    }

    private void skipSnapshot(ChangeFeed changes, Reset.Reason reason) {
        long revision = reason == Reset.Reason.INITIAL
                ? options.changesAfter()
                : reads.store().publishedRevision();
        resetReason = null;
        if (revision < reads.store().compactedRevision()) {
            restart(true);
        } else if (tryWatch(changes, revision)) {
            responses.reset(reason);
            responses.synced(revision);
            changes.resume();
        }
    }

    private void startSnapshot(ChangeFeed changes, Reset.Reason reason) {
        ReadView view = reads.store().view(0);
        pin = new SnapshotPin(view, call, authorization, responses, changes, context.minReadRate(), this);
        if (tryWatch(changes, view.revision())) {
            resetReason = null;
            snapshot = new ChunkSender(
                    call,
                    context.readers(),
                    new SnapshotReader(call, responses, options, view, this, this::onSnapshotComplete));
            context.observer().onSubscriptionReset(reason);
            responses.reset(reason);
            advance();
        }
    }

    /** Returns false if a concurrent compaction has caused a restart instead. */
    private boolean tryWatch(ChangeFeed changes, long revision) {
        changes.watchAfter(revision);
        return feed != null;
    }

    private void onSnapshotComplete() {
        closeSnapshot();
        if (pin != null && feed != null) {
            pin.onSnapshotComplete();
            feed.resume();
        }
    }

    @Override
    public long idleNanos() {
        return responses.idleNanos();
    }

    @Override
    public void onIdle() {
        if (feed != null) {
            run(feed::sendBookmark);
        }
    }

    /** Like an auth change, a change of the timeline is visible before any later revision is. */
    @Override
    public boolean checkPermission() {
        ApiError denied = permit.check();
        if (denied != null) {
            finish.accept(Statuses.status(denied));
        } else if (timeline.isAbandoned()) {
            finish.accept(Status.UNAVAILABLE.withDescription("the member's history was replaced; subscribe again"));
        }
        return !closed;
    }

    @Override
    public void restart(boolean historyLost) {
        if (historyLost && resetReason == null) {
            resetReason = Reset.Reason.COMPACTED;
        }
        release();
        // In a task of its own, because the watch engine is not reentrant.
        call.eventLoop().execute(() -> run(this::advance));
    }

    @Override
    public void abort(Throwable cause) {
        LOG.atError().setCause(cause).log("subscription failed");
        finish.accept(Statuses.status(cause, Statuses.INTERNAL_ERROR));
    }

    void close() {
        closed = true;
        release();
        if (bookmarkTimer != null) {
            bookmarkTimer.cancel();
        }
        permit.close();
        context.observer().onSubscriptionCountChanged(-1);
    }

    private void closeSnapshot() {
        if (snapshot != null) {
            snapshot.close();
            snapshot = null;
        }
    }

    private void release() {
        if (feedRegistration != null) {
            feedRegistration.close();
            feedRegistration = null;
        }
        closeSnapshot();
        if (pin != null) {
            pin.close();
            pin = null;
        }
        if (feed != null) {
            feed.close();
            feed = null;
        }
    }
}
