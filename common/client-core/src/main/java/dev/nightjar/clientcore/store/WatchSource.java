/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.CompactedException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.store.ResumingWatch.Mode;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/** A {@link ResumingWatch} with the batches and exceptions of the public API. */
final class WatchSource implements Source<WatchBatch> {
    private final Rpc rpc;
    private final Messages messages;
    private final boolean resumes;
    private final boolean notifiesProgress;
    private final ResumingWatch watcher;

    /**
     * Creates a watcher and waits until it is registered.
     *
     * @param resumes false to fail with the stream, which is then not shared, and to deliver all progress responses
     */
    WatchSource(Rpc rpc, Messages messages, Watch watch, boolean resumes) {
        this.rpc = rpc;
        this.messages = messages;
        this.resumes = resumes;
        notifiesProgress = watch.progress();
        watcher = ResumingWatch.open(
                rpc, messages.request(watch).getCreateRequest(), resumes ? Mode.FAILOVER : Mode.SINGLE_STREAM);
    }

    /** Returns the revision up to which all events have been polled. */
    long revision() {
        return watcher.revision();
    }

    /** The server ignores this while the watcher is catching up. */
    void requestProgress() {
        watcher.call().requestProgress();
    }

    boolean reportsProgress() {
        return watcher.call().reportsProgress();
    }

    @Override
    public void onChange(Runnable listener) {
        watcher.onChange(listener);
    }

    @Override
    public @Nullable WatchBatch poll() {
        try {
            for (WatchResponse response = watcher.poll(); response != null; response = watcher.poll()) {
                if (response.getCompactRevision() > 0) {
                    throw new CompactedException(Errors.COMPACTED, response.getCompactRevision());
                }
                if (response.getCanceled()) {
                    throw new RpcException(Errors.ofCancelReason(response.getCancelReason()), false);
                }
                if (response.getEventsCount() > 0
                        || !resumes
                        || (notifiesProgress && response.getWatchId() != ResumingWatch.REQUESTED_PROGRESS_ID)) {
                    return new WatchBatch(revision(), messages.events(response));
                }
            }
            return null;
        } catch (RpcException e) {
            throw Errors.isResponseTooLarge(e.status()) ? tooLarge(Errors.text(e.status())) : rpc.convert(e);
        }
    }

    /** The remedy is the same as after a compaction. */
    private CompactedException tooLarge(String reason) {
        return new CompactedException(
                "the events from revision " + (revision() + 1) + " on arrive at once, and are too much for the heap ("
                        + reason + "); read the keys again",
                0);
    }

    @Override
    public void checkOpen() {
        Status status = watcher.call().status();
        if (status != null && !resumes && !Errors.isResponseTooLarge(status)) {
            throw Errors.of(status);
        }
        rpc.threads().checkOpen();
    }

    @Override
    public void setPaused(boolean paused) {
        watcher.call().setPaused(paused);
    }

    @Override
    public void close() {
        watcher.close();
    }
}
