/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.wire.transport.Connection;
import io.netty.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * Reads one decoded message at a time from an HTTP/1.1 connection, whose auto-read is off, and closes the connection if
 * an expected request does not arrive in time. Not thread-safe; confined to the event loop.
 *
 * <p>Between requests, the header timeout starts with the first bytes of the next one.
 */
final class Http1Reader {
    private enum State {
        IDLE,
        SCHEDULED,
        READING
    }

    private final Connection connection;
    private State state = State.IDLE;
    private boolean suspended;

    /** Whether nothing has arrived since the last response. */
    private boolean betweenRequests;

    private @Nullable Future<?> timeout;

    Http1Reader(Connection connection) {
        this.connection = connection;
    }

    /** Reads the next request after a response. */
    void readNextRequest() {
        cancelTimeout();
        readAfterPoll();
        betweenRequests = true;
    }

    /** Reads the first request, or the remainder of the current one, under the header timeout. */
    void readWithTimeout() {
        startTimeout();
        readAfterPoll();
    }

    /** Called when the awaited input has arrived, or the connection has closed. */
    void stopWaiting() {
        betweenRequests = false;
        cancelTimeout();
    }

    private void startTimeout() {
        cancelTimeout();
        long timeoutNanos = connection.config().tuning().headerTimeout().toNanos();
        timeout = connection.schedule(this::onTimeout, timeoutNanos);
    }

    private void cancelTimeout() {
        if (timeout != null) {
            timeout.cancel(false);
            timeout = null;
        }
    }

    /** Reads in a separate task, because a queued message would otherwise be delivered reentrantly. */
    void readLater() {
        if (trySchedule()) {
            connection.eventLoop().execute(this::read);
        }
    }

    /** Reads after the next I/O poll, so that a client with thousands of pipelined requests cannot starve others. */
    void readAfterPoll() {
        if (trySchedule()) {
            connection.executeAfterPoll(this::read);
        }
    }

    /** Ignores read requests while suspended. */
    void setSuspended(boolean suspended) {
        this.suspended = suspended;
    }

    void onMessage() {
        state = State.IDLE;
    }

    /** Continues reading if the bytes so far did not complete a message. */
    void onReadComplete() {
        if (state != State.READING) {
            return;
        }
        if (betweenRequests) {
            betweenRequests = false;
            startTimeout();
        }
        read();
    }

    private boolean trySchedule() {
        if (state != State.IDLE || suspended) {
            return false;
        }
        state = State.SCHEDULED;
        return true;
    }

    private void read() {
        state = State.READING;
        connection.channel().read();
    }

    private void onTimeout() {
        stopWaiting();
        var _ = connection.channel().close();
    }
}
