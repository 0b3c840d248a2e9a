/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.api.v1.Changes;
import dev.nightjar.api.v1.Event;
import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.api.v1.SubscribeResponse;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The position of a subscription across its streams. Not thread-safe.
 *
 * <p>A stream can fail between the parts of a large transaction, which the next stream then sends from its start. The
 * cursor drops the events that were already delivered, so the transaction does not have to be held in memory. It
 * compares their checksums, because a recovery can keep the position of the token and still replace that transaction.
 */
final class SubscriptionCursor {

    private final SubscribeRequest.Builder request;

    /** The events that have been delivered since the last resume revision. */
    private long deliveredEvents;

    /** How many of those the current stream has yet to repeat. */
    private long duplicateEvents;

    private final CRC32C deliveredChecksum = new CRC32C();
    private final CRC32C duplicateChecksum = new CRC32C();

    SubscriptionCursor(SubscribeRequest request) {
        this.request = request.toBuilder();
    }

    /** Returns the request for the next stream. */
    SubscribeRequest resume() {
        duplicateEvents = deliveredEvents;
        duplicateChecksum.reset();
        return request.build();
    }

    /**
     * Advances past a response, and returns what is new in it.
     *
     * @throws StatusException if delivered events are no longer in the history; the next stream starts with a reset
     */
    Optional<SubscribeResponse> advance(SubscribeResponse response) throws StatusException {
        if (response.hasReset()) {
            moveTo("");
            return Optional.of(response);
        }
        if (deliveredEvents > 0 && !response.hasChanges()) {
            return Optional.empty(); // a bookmark would make the delivered part of the transaction look complete
        }
        SubscribeResponse fresh = dropDuplicates(response);
        if (fresh.getResumeRevision() != 0) {
            moveTo(fresh.getResumeToken());
            return Optional.of(fresh);
        }
        deliveredEvents += fresh.getChanges().getEventsCount();
        fresh.getChanges().getEventsList().forEach(event -> deliveredChecksum.update(event.toByteArray()));
        return fresh.hasSnapshot() || fresh.getChanges().getEventsCount() > 0 ? Optional.of(fresh) : Optional.empty();
    }

    private SubscribeResponse dropDuplicates(SubscribeResponse response) throws StatusException {
        if (duplicateEvents == 0) {
            return response;
        }
        List<Event> events = response.getChanges().getEventsList();
        int dropped = (int) Math.min(duplicateEvents, events.size());
        duplicateEvents -= dropped;
        events.subList(0, dropped).forEach(event -> duplicateChecksum.update(event.toByteArray()));
        boolean replaced = duplicateEvents == 0
                ? duplicateChecksum.getValue() != deliveredChecksum.getValue()
                : response.getResumeRevision() != 0;
        if (replaced) {
            moveTo("");
            throw Status.UNAVAILABLE
                    .withDescription("an incomplete transaction was rolled back")
                    .asException();
        }
        return response.toBuilder()
                .setChanges(Changes.newBuilder().addAllEvents(events.subList(dropped, events.size())))
                .build();
    }

    private void moveTo(String token) {
        request.setResumeToken(token);
        deliveredChecksum.reset();
        deliveredEvents = 0;
        duplicateEvents = 0;
    }
}
