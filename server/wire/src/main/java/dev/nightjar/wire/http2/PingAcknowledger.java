/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import io.netty.channel.EventLoop;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * Acknowledges a client's pings, delaying those that only estimate bandwidth. Not thread-safe; confined to the
 * event loop.
 *
 * <p>grpc-go and grpc-java estimate the bandwidth-delay product (BDP) to size their receive windows: they send a ping when data
 * arrives, and another as soon as the previous one is acknowledged. While the window is not the bottleneck the result
 * is useless, yet each round trip costs about as much as a small call. The acknowledgement is therefore delayed by up
 * to {@link #MAX_DELAY_NANOS}. It is sent earlier if a flush leaves data queued, if {@link #MAX_SAMPLE_BYTES} were
 * written in the meantime, or if another ping arrives.
 *
 * <p>BDP pings are recognized by their fixed payloads. Any other ping is acknowledged immediately, because its sender may
 * be measuring the round-trip time.
 */
final class PingAcknowledger {
    static final long MAX_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final long GRPC_GO_BDP_PAYLOAD = 0x02041010090e0707L;
    private static final long GRPC_JAVA_BDP_PAYLOAD = 1234;

    /** The clients' initial window. They take the bytes between ping and acknowledgement as the BDP sample. */
    static final int MAX_SAMPLE_BYTES = 64 * 1024;

    private final EventLoop eventLoop;
    private final LongConsumer writeAck;
    private final Runnable flush;
    private final Runnable timerTask = this::onTimer;
    private boolean timerScheduled;
    private boolean ackPending;
    private long pendingPayload;
    private long sampleBytes;

    PingAcknowledger(EventLoop eventLoop, LongConsumer writeAck, Runnable flush) {
        this.eventLoop = eventLoop;
        this.writeAck = writeAck;
        this.flush = flush;
    }

    /** Handles a ping; at most one is ever pending. Returns true if the caller must flush an acknowledgement. */
    boolean onPing(long payload) {
        if (ackPending || (payload != GRPC_GO_BDP_PAYLOAD && payload != GRPC_JAVA_BDP_PAYLOAD)) {
            writePendingAck();
            writeAck.accept(payload);
            return true;
        }
        ackPending = true;
        pendingPayload = payload;
        sampleBytes = 0;
        if (!timerScheduled) {
            timerScheduled = true;
            var _ = eventLoop.schedule(timerTask, MAX_DELAY_NANOS, TimeUnit.NANOSECONDS);
        }
        return false;
    }

    /** Records a write of data. */
    void onWrite(int bytes) {
        sampleBytes += bytes;
    }

    /** Called after each flush. Returns true if the caller must flush an acknowledgement. */
    boolean afterFlush(boolean dataStillQueued) {
        return (dataStillQueued || sampleBytes >= MAX_SAMPLE_BYTES) && writePendingAck();
    }

    /** The timer is not restarted after an early acknowledgement, so the next delay may be shorter. */
    private void onTimer() {
        timerScheduled = false;
        if (writePendingAck()) {
            flush.run();
        }
    }

    private boolean writePendingAck() {
        if (!ackPending) {
            return false;
        }
        ackPending = false;
        writeAck.accept(pendingPayload);
        return true;
    }
}
