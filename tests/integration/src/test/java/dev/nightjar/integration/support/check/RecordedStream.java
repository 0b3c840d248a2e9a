/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import java.util.ArrayList;
import java.util.List;

/** The recorded requests and responses of one watch stream, in order. Thread-safe. */
final class RecordedStream implements TrafficRecorder.MessageListener {
    private final TrafficRecorder recorder;
    private final List<Object> messages = new ArrayList<>();
    private boolean truncated;

    RecordedStream(TrafficRecorder recorder) {
        this.recorder = recorder;
    }

    @Override
    public void onRequest(Object message) {
        add(message, 0);
    }

    @Override
    public void onResponse(Object message) {
        add(message, message instanceof WatchResponse response ? response.getEventsCount() : 0);
    }

    private synchronized void add(Object message, int events) {
        truncated |= !recorder.tryReserve(events);
        if (!truncated) {
            messages.add(message);
        }
    }

    /** Replays the messages that precede the first response beyond {@code revision}. */
    synchronized StreamLog replayUpTo(long revision) {
        StreamLog log = new StreamLog();
        for (Object message : messages) {
            if (message instanceof WatchRequest request) {
                if (request.hasCreateRequest()) {
                    log.onCreateRequest(request.getCreateRequest());
                } else if (request.hasCancelRequest()) {
                    log.onCancelRequest(request.getCancelRequest().getWatchId());
                }
            } else if (message instanceof WatchResponse response) {
                if (lastRevision(response) > revision) {
                    break;
                }
                log.accept(response);
            }
        }
        return log;
    }

    /** Returns the highest revision that a response covers. A cancel response covers none, regardless of its header. */
    private static long lastRevision(WatchResponse response) {
        int events = response.getEventsCount();
        if (events > 0) {
            return response.getEvents(events - 1).getKv().getModRevision();
        }
        return response.getCanceled() ? 0 : response.getHeader().getRevision();
    }
}
