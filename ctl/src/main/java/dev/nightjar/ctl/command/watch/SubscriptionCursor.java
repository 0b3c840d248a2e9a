/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.api.v1.Changes;
import dev.nightjar.api.v1.Event;
import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.api.v1.SubscribeResponse;
import java.util.List;
import java.util.Optional;

/**
 * The position of a subscription across its streams. Not thread-safe.
 *
 * <p>A stream can fail between the parts of a large transaction, which the next stream then sends from its start. The
 * cursor drops the events that were already delivered, so the transaction does not have to be held in memory.
 */
final class SubscriptionCursor {

    private final SubscribeRequest.Builder request;

    /** The events that have been delivered since the last resume revision. */
    private long deliveredEvents;

    /** How many of those the current stream has yet to repeat. */
    private long duplicateEvents;

    SubscriptionCursor(SubscribeRequest request) {
        this.request = request.toBuilder();
    }

    /** Returns the request for the next stream. */
    SubscribeRequest resume() {
        duplicateEvents = deliveredEvents;
        return request.build();
    }

    /** Advances past a response, and returns what is new in it. */
    Optional<SubscribeResponse> advance(SubscribeResponse response) {
        if (response.getClusterId() != 0) {
            request.setClusterId(response.getClusterId());
        }
        if (response.hasReset()) {
            moveTo(0);
            return Optional.of(response);
        }
        if (deliveredEvents > 0 && !response.hasChanges()) {
            return Optional.empty(); // a bookmark would make the delivered part of the transaction look complete
        }
        SubscribeResponse fresh = dropDuplicates(response);
        if (fresh.getResumeRevision() != 0) {
            moveTo(fresh.getResumeRevision());
            return Optional.of(fresh);
        }
        deliveredEvents += fresh.getChanges().getEventsCount();
        return fresh.hasSnapshot() || fresh.getChanges().getEventsCount() > 0 ? Optional.of(fresh) : Optional.empty();
    }

    private SubscribeResponse dropDuplicates(SubscribeResponse response) {
        if (duplicateEvents == 0) {
            return response;
        }
        List<Event> events = response.getChanges().getEventsList();
        int dropped = (int) Math.min(duplicateEvents, events.size());
        duplicateEvents -= dropped;
        return response.toBuilder()
                .setChanges(Changes.newBuilder().addAllEvents(events.subList(dropped, events.size())))
                .build();
    }

    private void moveTo(long revision) {
        request.setResumeAfter(revision);
        deliveredEvents = 0;
        duplicateEvents = 0;
    }
}
