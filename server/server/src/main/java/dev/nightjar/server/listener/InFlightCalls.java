/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.wire.WireObserver;
import io.grpc.Status;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the client calls that a graceful shutdown waits for, and forwards all events to another observer. Streams that
 * only the client ends, such as watches, are not counted. Thread-safe.
 */
public final class InFlightCalls implements WireObserver {

    private final WireObserver delegate;
    private final AtomicLong active = new AtomicLong();
    private final AtomicLong started = new AtomicLong();

    /** Used only by {@link #pollIdle}, which is never called concurrently. */
    private long startedAtLastPoll;

    public InFlightCalls(WireObserver delegate) {
        this.delegate = delegate;
    }

    /** Returns whether no call is in flight and none has started since the previous poll. */
    boolean pollIdle() {
        long startedNow = started.get();
        boolean idle = active.get() == 0 && startedNow == startedAtLastPoll;
        startedAtLastPoll = startedNow;
        return idle;
    }

    @Override
    public void callStarted(String fullMethod) {
        if (!ClientServices.LONG_LIVED_METHODS.contains(fullMethod)) {
            started.incrementAndGet();
            active.incrementAndGet();
        }
        delegate.callStarted(fullMethod);
    }

    @Override
    public void callEnded(String fullMethod, Status.Code code, long nanos) {
        if (!ClientServices.LONG_LIVED_METHODS.contains(fullMethod)) {
            active.decrementAndGet();
        }
        delegate.callEnded(fullMethod, code, nanos);
    }

    @Override
    public void messageReceived(String fullMethod, int bytes) {
        delegate.messageReceived(fullMethod, bytes);
    }

    @Override
    public void messagesSent(String fullMethod, int messages, int bytes) {
        delegate.messagesSent(fullMethod, messages, bytes);
    }

    @Override
    public void connectionCountChanged(int delta) {
        delegate.connectionCountChanged(delta);
    }
}
