/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.option.RaftOptions;

/**
 * Bounds the bytes that a leader has under way to one follower, which it keeps in memory until they are answered. The
 * engine counts messages only, and an entry is never split: so it gets as many messages as fit if all are as large as the
 * largest so far. Small entries lose little by that, as more of them share a message. Any thread.
 */
final class SendWindow {
    /** While entries are small: enough that none of those which the members have in flight waits for an answer. */
    static final int MOST_MESSAGES = 32;

    /** So that the network carries one while the follower writes another. */
    static final int FEWEST_MESSAGES = 2;

    /** The engine has one of each message, and the transport another. */
    private static final int COPIES = 2;

    private final RaftOptions engine;
    private final long limitBytes;

    /** @param engine is looked at before each message */
    SendWindow(RaftOptions engine, long limitBytes) {
        this.engine = engine;
        this.limitBytes = limitBytes;
        engine.setMaxReplicatorInflightMsgs(MOST_MESSAGES);
    }

    /** Entries of so many bytes are sent. If two threads cross here, the next large message puts it right. */
    void sending(int bytes) {
        int fitting = Math.clamp(limitBytes / COPIES / Math.max(1, bytes), FEWEST_MESSAGES, MOST_MESSAGES);
        if (fitting < engine.getMaxReplicatorInflightMsgs()) {
            engine.setMaxReplicatorInflightMsgs(fitting);
        }
    }
}
