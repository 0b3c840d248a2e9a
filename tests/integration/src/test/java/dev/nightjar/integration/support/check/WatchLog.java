/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.mvccpb.Event;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The create request of one watch and its responses, in order. Not thread-safe; written by the thread that reads the
 * stream.
 */
public final class WatchLog {
    private final WatchCreateRequest request;
    private final List<Delivery> deliveries = new ArrayList<>();
    private long lastDeliveredRevision;
    private boolean canceled;

    public WatchLog(WatchCreateRequest request) {
        this.request = request;
    }

    public void add(Delivery delivery) {
        deliveries.add(delivery);
        switch (delivery) {
            case Delivery.Events events ->
                lastDeliveredRevision = Math.max(lastDeliveredRevision, events.lastRevision());
            case Delivery.Progress(long revision) -> lastDeliveredRevision = Math.max(lastDeliveredRevision, revision);
            case Delivery.Canceled _ -> canceled = true;
            case Delivery.Created _ -> {}
        }
    }

    public WatchCreateRequest request() {
        return request;
    }

    public List<Delivery> deliveries() {
        return List.copyOf(deliveries);
    }

    /** Returns the responses that have events, in order. */
    List<Delivery.Events> batches() {
        return deliveries.stream()
                .filter(Delivery.Events.class::isInstance)
                .map(Delivery.Events.class::cast)
                .toList();
    }

    /** Returns all events, in order. */
    public List<Event> events() {
        return batches().stream().flatMap(batch -> batch.events().stream()).toList();
    }

    /** Groups the events of several watches by revision, retaining duplicates. */
    public static Map<Long, List<Event>> eventsByRevision(Stream<WatchLog> watches) {
        return watches.flatMap(watch -> watch.events().stream())
                .collect(Collectors.groupingBy(event -> event.getKv().getModRevision()));
    }

    /** Returns the effective start revision: the requested one, or else the one after the created response. */
    public long startRevision() {
        if (request.getStartRevision() > 0) {
            return request.getStartRevision();
        }
        return deliveries.stream()
                .filter(Delivery.Created.class::isInstance)
                .mapToLong(delivery -> ((Delivery.Created) delivery).revision() + 1)
                .findFirst()
                .orElse(Long.MAX_VALUE);
    }

    /** Returns a copy whose created response has a revision below that of the first event. */
    WatchLog createdBeforeFirstEvent() {
        long latest =
                batches().isEmpty() ? Long.MAX_VALUE : batches().getFirst().firstRevision() - 1;
        WatchLog copy = new WatchLog(request);
        for (Delivery delivery : deliveries) {
            copy.add(
                    delivery instanceof Delivery.Created(long revision)
                            ? new Delivery.Created(Math.min(revision, latest))
                            : delivery);
        }
        return copy;
    }

    /**
     * Returns the highest revision covered by an event or a progress notification, or the revision before the start if
     * there is none.
     */
    public long lastKnownRevision() {
        return Math.max(lastDeliveredRevision, startRevision() - 1);
    }

    /** Like {@link #lastKnownRevision}, but does not rely on the created response. */
    long lastDeliveredRevision() {
        return lastDeliveredRevision;
    }

    /** Returns whether a canceled response was received. */
    public boolean isCanceled() {
        return canceled;
    }

    /** Returns a predicate for the events that match the key range and the filters of the watch. */
    Predicate<Event> eventFilter() {
        KeyRange range = KeyRange.of(request);
        boolean puts = !request.getFiltersList().contains(WatchCreateRequest.FilterType.NOPUT);
        boolean deletes = !request.getFiltersList().contains(WatchCreateRequest.FilterType.NODELETE);
        return event ->
                range.contains(event.getKv().getKey()) && (event.getType() == Event.EventType.PUT ? puts : deletes);
    }
}
