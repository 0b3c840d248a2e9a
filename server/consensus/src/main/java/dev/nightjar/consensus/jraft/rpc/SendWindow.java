/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.option.RaftOptions;
import dev.nightjar.consensus.CongestionWindow;
import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Limits the bytes in flight to each follower, by overriding one of JRaft's options. Thread-safe.
 *
 * <p>JRaft limits only the number of messages, with one option for all followers. A replicator reads that option before
 * each message, on the thread that has just sent its previous message or is handling its response. Those two events
 * identify the follower, so that a slow follower does not hold back the others. A replicator that reads the option at
 * any other time was waiting for new entries, and therefore had capacity left.
 *
 * <p>Learners share the memory of one follower equally, because there may be dozens of them.
 */
final class SendWindow extends RaftOptions {

    /** Enough for a message every two milliseconds at a round trip of half a second. */
    static final int MAX_MESSAGES = 256;

    /** Reported for a full window. JRaft also resets a replicator if more responses than this are out of order. */
    static final int MIN_MESSAGES = 2;

    /** 640 MB/s at a round trip of 50 ms, and less than the transport queues for one connection. */
    private static final long MAX_BYTES = 32L << 20;

    /** JRaft and the transport each hold a copy of a message. */
    private static final int COPIES = 2;

    private static final ThreadLocal<Boolean> FULL_AFTER_LAST_SEND = new ThreadLocal<>();
    private static final ScopedValue<MemberId> RESPONDER = ScopedValue.newInstance();

    private final long maxBytes;
    private final Duration electionTimeout;
    private final Supplier<List<MemberId>> learners;

    /** Each window is guarded by its own monitor. */
    private final Map<MemberId, CongestionWindow> windows = new ConcurrentHashMap<>();

    /** @param memoryBytes the memory that messages to one follower may occupy */
    SendWindow(long memoryBytes, Duration electionTimeout, Supplier<List<MemberId>> learners) {
        this.learners = learners;
        this.maxBytes = Math.min(MAX_BYTES, memoryBytes / COPIES);
        this.electionTimeout = electionTimeout;
    }

    /** Records that the current thread sends entries to a follower. */
    void onSend(MemberId follower, int bytes) {
        CongestionWindow window = windowOf(follower);
        synchronized (window) {
            window.onSent(bytes);
        }
        FULL_AFTER_LAST_SEND.set(isFull(follower));
    }

    /** Releases the bytes of a message, and runs JRaft's handler for its response or failure. */
    void onResponse(MemberId follower, int bytes, boolean accepted, long latencyNanos, Runnable handler) {
        CongestionWindow window = windowOf(follower);
        synchronized (window) {
            if (accepted) {
                window.onAcknowledged(bytes, latencyNanos);
            } else {
                window.onFailed(bytes);
            }
        }
        ScopedValue.where(RESPONDER, follower).run(handler);
    }

    private boolean isFull(MemberId follower) {
        List<MemberId> sharing = learners.get();
        long shareBytes = sharing.contains(follower) ? maxBytes / sharing.size() : maxBytes;
        CongestionWindow window = windowOf(follower);
        synchronized (window) {
            return window.isFull() || window.bytesInFlight() >= shareBytes;
        }
    }

    private CongestionWindow windowOf(MemberId follower) {
        return windows.computeIfAbsent(follower, _ -> new CongestionWindow(maxBytes, electionTimeout));
    }

    @Override
    public int getMaxReplicatorInflightMsgs() {
        boolean full = Boolean.TRUE.equals(FULL_AFTER_LAST_SEND.get());
        FULL_AFTER_LAST_SEND.set(false);
        if (RESPONDER.isBound()) {
            full = isFull(RESPONDER.get());
        }
        return full ? MIN_MESSAGES : MAX_MESSAGES;
    }
}
