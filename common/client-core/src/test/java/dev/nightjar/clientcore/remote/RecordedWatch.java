/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;

/** A subscriber that can pause, and compares what it has received with the history. */
final class RecordedWatch implements Flow.Subscriber<WatchBatch> {
    final List<Throwable> errors = new ArrayList<>();

    private final List<String> events = new ArrayList<>();
    private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
    private final FakeHistory history;
    private final String prefix;
    private final long firstRevision;
    private long revision;
    private boolean paused;
    private boolean requested;

    /** @param startRevision 0 for the next write */
    RecordedWatch(FakeCluster cluster, String prefix, long startRevision) {
        this.prefix = prefix;
        history = cluster.history;
        firstRevision = startRevision == 0 ? history.revision + 1 : startRevision;
        cluster.store
                .watch(Watch.prefix(prefix).withStartRevision(startRevision))
                .subscribe(this);
    }

    void setPaused(boolean pause) {
        paused = pause;
        if (!paused && !requested) {
            requested = true;
            subscription.resultNow().request(1);
        }
    }

    void cancel() {
        subscription.resultNow().cancel();
    }

    /** Checks that every event has arrived once and in order, and each transaction in one batch. */
    void assertComplete() {
        assertThat(errors).isEmpty();
        assertThat(events)
                .isEqualTo(history.between(ByteString.copyFromUtf8(prefix), firstRevision, history.revision).stream()
                        .map(put -> put.getKey().toStringUtf8() + "@" + put.getModRevision())
                        .toList());
    }

    @Override
    public void onSubscribe(Flow.Subscription accepted) {
        subscription.complete(accepted);
        setPaused(false);
    }

    @Override
    public void onNext(WatchBatch batch) {
        if (!requested || batch.events().getFirst().revision() <= revision) {
            errors.add(new AssertionError("an unrequested or overlapping batch after revision " + revision));
        }
        revision = batch.revision();
        batch.events().forEach(event -> events.add(event.key() + "@" + event.revision()));
        requested = false;
        setPaused(paused);
    }

    @Override
    public void onError(Throwable error) {
        errors.add(error);
    }

    @Override
    public void onComplete() {
        errors.add(new AssertionError("a watch never completes"));
    }
}
