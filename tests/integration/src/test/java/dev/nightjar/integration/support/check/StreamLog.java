/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Demultiplexes the responses of a watch stream into one {@link WatchLog} per watch, as a client library does. Create
 * responses are matched to create requests in order, fragments are merged, and a progress notification with watch ID -1
 * applies to all watches. A response for an unknown watch or between the fragments of another response is recorded as a
 * violation. Not thread-safe.
 */
public final class StreamLog {
    private final Queue<WatchCreateRequest> pendingCreates = new ArrayDeque<>();
    private final Map<Long, WatchLog> watchesById = new HashMap<>();
    private final List<WatchLog> allWatches = new ArrayList<>();
    private final Set<Long> pendingCancels = new HashSet<>();
    private final List<String> violations = new ArrayList<>();
    private @Nullable WatchResponse fragments;

    /** Records a create request. */
    public void onCreateRequest(WatchCreateRequest request) {
        pendingCreates.add(request);
    }

    /** Records a cancel request, which may race with a cancellation by the server. */
    public void onCancelRequest(long id) {
        pendingCancels.add(id);
    }

    /** Records the next response of the stream. */
    public void accept(WatchResponse response) {
        WatchResponse complete = mergeFragments(response);
        if (complete == null) {
            return;
        }
        if (complete.getCreated()) {
            onCreated(complete);
        } else if (complete.getEventsCount() == 0 && !complete.getCanceled() && complete.getWatchId() == -1) {
            watchesById.values().stream().filter(log -> !log.isCanceled()).forEach(log -> log.add(progress(complete)));
        } else {
            WatchLog log = watchesById.get(complete.getWatchId());
            if (log == null) {
                violations.add("response for an unknown watch: " + text(complete));
            } else {
                deliver(log, complete);
            }
        }
    }

    private void onCreated(WatchResponse response) {
        WatchCreateRequest request = pendingCreates.poll();
        if (request == null) {
            violations.add("created response without a create request: " + text(response));
        } else if (!response.getCanceled()) {
            WatchLog log = new WatchLog(request);
            log.add(new Delivery.Created(response.getHeader().getRevision()));
            allWatches.add(log);
            watchesById.put(response.getWatchId(), log);
        }
    }

    private void deliver(WatchLog log, WatchResponse response) {
        if (response.getCanceled()) {
            if (log.isCanceled()
                    && response.getCompactRevision() == 0
                    && pendingCancels.remove(response.getWatchId())) {
                return;
            }
            if (response.getEventsCount() > 0) {
                violations.add("events in a canceled response: " + text(response));
            }
            log.add(new Delivery.Canceled(response.getCompactRevision()));
        } else if (response.getEventsCount() > 0) {
            log.add(new Delivery.Events(response.getHeader().getRevision(), response.getEventsList()));
        } else {
            log.add(progress(response));
        }
    }

    private static Delivery progress(WatchResponse response) {
        return new Delivery.Progress(response.getHeader().getRevision());
    }

    /** Returns the complete response, or null if more fragments are expected. */
    private @Nullable WatchResponse mergeFragments(WatchResponse response) {
        WatchResponse pending = fragments;
        if (pending == null) {
            fragments = response.getFragment() ? response : null;
            return response.getFragment() ? null : response;
        }
        if (response.getWatchId() != pending.getWatchId() || response.getEventsCount() == 0) {
            violations.add("unrelated response between fragments: " + text(response));
            return response;
        }
        if (response.getHeader().getRevision() != pending.getHeader().getRevision()) {
            violations.add("fragments of one response with different header revisions: " + text(response));
        }
        List<Event> events = response.getEventsList();
        WatchResponse merged = pending.toBuilder()
                .addAllEvents(events)
                .setFragment(response.getFragment())
                .build();
        fragments = response.getFragment() ? merged : null;
        return response.getFragment() ? null : merged;
    }

    private static String text(WatchResponse response) {
        return WireText.of(response);
    }

    /** Returns the most recent watch with this ID. */
    public Optional<WatchLog> watch(long id) {
        return Optional.ofNullable(watchesById.get(id));
    }

    /** Returns the logs of all watches, including canceled ones, in order of creation. */
    public List<WatchLog> watches() {
        return List.copyOf(allWatches);
    }

    /** Returns the stream-level violations. {@link WatchChecks} finds those of individual watches. */
    public List<String> violations() {
        return List.copyOf(violations);
    }
}
