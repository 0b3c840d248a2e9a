/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import dev.nightjar.wire.transport.Connection;
import io.netty.util.concurrent.Future;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Detects dead clients. A client that is idle for the keepalive interval is pinged, and is disconnected if nothing
 * arrives within the keepalive timeout. A client that does not send its initial SETTINGS in time is disconnected too.
 * Not thread-safe; confined to the event loop.
 */
final class KeepAliveManager {
    private static final long PING_PAYLOAD = 0x616c_6976_653f_3f3fL;

    private enum State {
        AWAITING_SETTINGS,
        ACTIVE,
        PING_SENT
    }

    private final Connection connection;
    private final LongConsumer sendPing;
    private final Runnable disconnect;
    private final long intervalNanos;
    private final long timeoutNanos;
    private State state = State.AWAITING_SETTINGS;
    private @Nullable Future<?> timer;
    private long lastReadNanos;
    private long pingSentNanos;

    KeepAliveManager(Connection connection, LongConsumer sendPing, Runnable disconnect) {
        this.connection = connection;
        this.sendPing = sendPing;
        this.disconnect = disconnect;
        intervalNanos = connection.config().limits().keepaliveInterval().toNanos();
        timeoutNanos = connection.config().limits().keepaliveTimeout().toNanos();
    }

    void start() {
        timer = connection.schedule(
                disconnect, connection.config().tuning().headerTimeout().toNanos());
    }

    void stop() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
    }

    void onSettings() {
        if (state == State.AWAITING_SETTINGS && timer != null) {
            state = State.ACTIVE;
            timer.cancel(false);
            scheduleCheck(intervalNanos);
        }
    }

    void onRead() {
        lastReadNanos = System.nanoTime();
    }

    private void scheduleCheck(long delayNanos) {
        timer = intervalNanos > 0 && timeoutNanos > 0 ? connection.schedule(this::check, delayNanos) : null;
    }

    private void check() {
        long now = System.nanoTime();
        long idleNanos = now - lastReadNanos;
        if (state == State.PING_SENT && lastReadNanos - pingSentNanos < 0) {
            disconnect.run();
        } else if (idleNanos < intervalNanos) {
            state = State.ACTIVE;
            scheduleCheck(intervalNanos - idleNanos);
        } else {
            state = State.PING_SENT;
            pingSentNanos = now;
            sendPing.accept(PING_PAYLOAD);
            scheduleCheck(timeoutNanos);
        }
    }

    /**
     * Limits the client's pings. Under gRPC's keepalive policy (gRFC A8), a ping that follows the previous one too
     * closely is a strike, and the third strike is a violation. A flood is a violation even without that policy.
     * Sending headers or data clears both counts, because clients measure the bandwidth with pings.
     */
    static final class Enforcer {
        /** Far more than any keepalive needs: one ping every 5 ms. */
        static final int MAX_PINGS_PER_PERIOD = 2000;

        static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(10);

        private static final int MAX_STRIKES = 2;
        private static final long MIN_IDLE_INTERVAL_NANOS = TimeUnit.HOURS.toNanos(2);

        private final long minIntervalNanos;
        private final long minIdleIntervalNanos;
        private long periodStartNanos;
        private int pingsInPeriod;
        private long lastPingNanos;
        private boolean pingReceived;
        private boolean resetPending;
        private int strikes;

        private Enforcer(long minIntervalNanos, long minIdleIntervalNanos) {
            this.minIntervalNanos = minIntervalNanos;
            this.minIdleIntervalNanos = minIdleIntervalNanos;
        }

        /** @param minInterval applies while a stream is open; the minimum is two hours otherwise */
        static Enforcer withPolicy(Duration minInterval) {
            return new Enforcer(minInterval.toNanos(), MIN_IDLE_INTERVAL_NANOS);
        }

        /** Returns an enforcer that rejects only floods. */
        static Enforcer withoutPolicy() {
            return new Enforcer(0, 0);
        }

        /** Clears the strikes and exempts the next ping. */
        void reset() {
            resetPending = true;
        }

        /** Records a ping and returns whether it violates the policy. */
        boolean isViolation(long nowNanos, boolean hasOpenStreams) {
            boolean first = !pingReceived;
            long elapsedNanos = nowNanos - lastPingNanos;
            pingReceived = true;
            lastPingNanos = nowNanos;
            if (first || resetPending || nowNanos - periodStartNanos >= PERIOD_NANOS) {
                periodStartNanos = nowNanos;
                pingsInPeriod = 0;
            }
            pingsInPeriod++;
            if (resetPending) {
                resetPending = false;
                strikes = 0;
                return false;
            }
            if (!first && elapsedNanos < (hasOpenStreams ? minIntervalNanos : minIdleIntervalNanos)) {
                strikes++;
            }
            return strikes > MAX_STRIKES || pingsInPeriod > MAX_PINGS_PER_PERIOD;
        }
    }
}
