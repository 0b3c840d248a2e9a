/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Watches all keys of one member, and resumes after errors and compactions. It fails if a revision is skipped without a
 * cancellation, repeated, or split between responses. Only {@link #await} may be called while another thread polls.
 */
final class RevisionLog implements AutoCloseable {
    private final ApiClient api;

    /** The hash codes of each revision's events. */
    private final Map<Long, List<Integer>> revisions = new HashMap<>();

    private volatile long nextRevision;
    private long compactedRevision;
    private @Nullable WatchCall call;

    RevisionLog(ApiClient api, long firstRevision) {
        this.api = api;
        nextRevision = firstRevision;
    }

    /** Records the responses that have arrived. */
    void poll() {
        if (call == null) {
            call = WatchCall.open(api);
            call.create(WatchCall.allKeys().setStartRevision(nextRevision));
        }
        WatchCall current = call;
        Stream.generate(() -> current.poll(Duration.ZERO))
                .takeWhile(Optional::isPresent)
                .forEach(response -> add(response.orElseThrow()));
        if (current.hasEnded()) {
            close();
        }
    }

    private void add(WatchResponse response) {
        if (response.getCanceled()) {
            assertThat(response.getCompactRevision()).as("%s", response).isGreaterThan(nextRevision);
            compactedRevision = response.getCompactRevision();
            nextRevision = compactedRevision;
            close();
        }
        Map<Long, List<Integer>> received = new LinkedHashMap<>();
        for (Event event : response.getEventsList()) {
            received.computeIfAbsent(event.getKv().getModRevision(), _ -> new ArrayList<>())
                    .add(event.toByteString().hashCode());
        }
        received.forEach((revision, events) -> {
            assertThat(revision).as("the next revision").isEqualTo(nextRevision);
            revisions.put(revision, events);
            nextRevision = revision + 1;
        });
    }

    void await(long revision) {
        Await.until("the events of revision " + revision, TIMEOUT, () -> nextRevision > revision);
    }

    /** Asserts that all watchers saw the same events, and that they missed only revisions that the source has compacted. */
    static void assertConsistent(List<RevisionLog> logs, long compactedAtSource) {
        Map<Long, List<Integer>> all = new HashMap<>();
        for (RevisionLog log : logs) {
            assertThat(log.compactedRevision).isLessThanOrEqualTo(compactedAtSource);
            log.revisions.forEach((revision, events) -> assertThat(events)
                    .as("revision %d of watcher %d", revision, logs.indexOf(log))
                    .isEqualTo(all.computeIfAbsent(revision, _ -> events)));
        }
    }

    @Override
    public void close() {
        if (call != null) {
            call.close();
            call = null;
        }
    }
}
