/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import java.util.LinkedHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The room for answers on one connection, and the calls that wait for some; owned by the connection's loop.
 *
 * <p>A client that calls and does not read would otherwise fill the memory: an answer is made whole before the flow
 * control looks at it. So no answer is begun before there is room for it. What a call takes goes through two states:
 *
 * <pre>
 * whenRoom(16 MB) -- room? --> making: 16 MB expected -- send --> queued: 30 MB real -- written --> none
 *                 \- no -----> waits, behind those that came first
 * </pre>
 *
 * <p>Calls with small answers wait only while more than {@link AnswerLimits#queuedBytes} are queued. Those whose answer
 * may be large get a part of that, {@link AnswerLimits#largeBytes}, so that they do not stop the small ones.
 */
final class AnswerRoom {

    /** A connection with no more than that queued gets more, however much others leave unread. */
    private static final int SPARED_BYTES = 256 * 1024;

    private static final int ASK_MILLIS = 100;

    private final ServerConnection connection;
    private final AnswerLimits limits;
    private final UnreadBytes unread;
    private final LinkedHashMap<StreamOwner, Runnable> small = new LinkedHashMap<>();
    private final LinkedHashMap<StreamOwner, Large> large = new LinkedHashMap<>();
    private final Runnable wakeTask = this::wake;
    private long queuedBytes;
    private long makingBytes;
    private boolean waking;
    private boolean asksAgain;

    private record Large(long expectedBytes, Runnable make) {}

    AnswerRoom(ServerConnection connection, AnswerLimits limits, UnreadBytes unread) {
        this.connection = connection;
        this.limits = limits;
        this.unread = unread;
    }

    long queuedBytes() {
        return queuedBytes;
    }

    boolean hasQueued() {
        return queuedBytes > 0;
    }

    /**
     * Whether too much waits for the client for another call to begin. The limit of one connection is not enough,
     * because a handful of connections at that limit fill the direct memory.
     */
    boolean isOverfull() {
        return queuedBytes > limits.queuedBytes() || (unread.queuedBytes() > limits.memoryBytes() / 2 && isCrowded());
    }

    /**
     * Returns whether the unread responses of all connections leave memory for small responses only. Every connection
     * may queue one response however much the others hold, so hundreds of connections can get this far.
     */
    boolean isExhausted() {
        return unread.queuedBytes() > limits.memoryBytes() / 4 * 3;
    }

    /**
     * Whether a stream has to wait although it may have bytes queued, because all connections together have too many
     * and this one is among those to blame. As others may be the first to read again, the streams are asked anew from
     * time to time.
     */
    boolean isCrowded() {
        boolean crowded = queuedBytes > SPARED_BYTES && unread.isSpent();
        if (crowded && !asksAgain) {
            asksAgain = true;
            var _ = connection.ctx().executor().schedule(this::askAgain, ASK_MILLIS, TimeUnit.MILLISECONDS);
        }
        return crowded;
    }

    private void askAgain() {
        asksAgain = false;
        connection.blocked().askAllLater();
        wakeLater();
    }

    /** Bytes were queued. */
    void queued(int bytes) {
        queuedBytes += bytes;
        unread.add(bytes);
    }

    /** Queued bytes have left, or were dropped. */
    void left(int bytes) {
        boolean overfull = isOverfull();
        boolean spared = queuedBytes <= SPARED_BYTES;
        queuedBytes -= bytes;
        unread.add(-bytes);
        if ((overfull && !isOverfull()) || (!spared && queuedBytes <= SPARED_BYTES)) {
            connection.blocked().askAllLater();
        }
        wakeLater();
    }

    /** What a call had set aside is free. */
    void made(long expectedBytes) {
        makingBytes -= expectedBytes;
        wakeLater();
    }

    /**
     * Goes on with a call now, or later when there is room; false if too many wait.
     *
     * @param expectedBytes what is set aside for a large answer until the call sends it; zero for a small one
     */
    boolean ask(StreamOwner call, long expectedBytes, Runnable make) {
        if (expectedBytes == 0) {
            if (small.isEmpty() && !isOverfull()) {
                make.run();
                return true;
            }
            return small.size() < limits.waitingCalls() && small.put(call, make) == null;
        }
        if (large.isEmpty() && fits(expectedBytes)) {
            begin(call, new Large(expectedBytes, make));
            return true;
        }
        return large.size() < limits.waitingCalls() && large.put(call, new Large(expectedBytes, make)) == null;
    }

    /** A call has ended, which may have waited. */
    void forget(StreamOwner call) {
        if (!small.isEmpty()) {
            small.remove(call);
        }
        if (!large.isEmpty() && large.remove(call) != null) {
            wakeLater(); // those behind it may fit
        }
    }

    /** However large an answer is expected to be, it may begin when little is queued and none is being made. */
    private boolean fits(long expectedBytes) {
        return !isOverfull()
                && (queuedBytes + makingBytes + expectedBytes <= limits.largeBytes()
                        || (makingBytes == 0 && queuedBytes <= limits.largeBytes() / 2));
    }

    private void begin(StreamOwner call, Large next) {
        makingBytes += next.expectedBytes();
        call.making(next.expectedBytes());
        next.make().run();
    }

    private void wakeLater() {
        if (!waking && !(small.isEmpty() && large.isEmpty())) {
            waking = true;
            connection.afterOtherWork(wakeTask);
        }
    }

    /** In a task of its own, as room comes free inside of writes. */
    private void wake() {
        waking = false;
        while (!small.isEmpty() && !isOverfull()) {
            var next = small.pollFirstEntry();
            next.getKey().proceed(next.getValue());
        }
        while (!large.isEmpty() && fits(large.firstEntry().getValue().expectedBytes())) {
            var next = large.pollFirstEntry();
            next.getKey().proceed(() -> begin(next.getKey(), next.getValue()));
        }
    }
}
