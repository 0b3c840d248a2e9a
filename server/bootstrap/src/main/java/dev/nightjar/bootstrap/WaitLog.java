/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs why a member waits: when the reason changes, and otherwise twice a minute. Not thread-safe. */
public final class WaitLog {
    private static final Logger LOG = LoggerFactory.getLogger(WaitLog.class);
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final String message;
    private String lastReason = "";
    private long lastNanos;

    public WaitLog(String message) {
        this.message = message;
    }

    String lastReason() {
        return lastReason;
    }

    public void report(String reason) {
        if (!reason.equals(lastReason) || System.nanoTime() - lastNanos > REPEAT_NANOS) {
            LOG.atWarn().addKeyValue("reason", reason).log(message);
            lastReason = reason;
            lastNanos = System.nanoTime();
        }
    }
}
