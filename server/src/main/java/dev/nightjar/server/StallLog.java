/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.core.watch.stats.WatchSurvey.StalledStream;
import dev.nightjar.core.watch.stats.WatchSurvey.StreamView;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns of clients that do not read their watches: the loops tell every few seconds, the log once a minute. Any thread;
 * the lock is held for a comparison.
 */
final class StallLog {
    static final long PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final Logger LOG = LoggerFactory.getLogger(StallLog.class);

    private boolean warned; // guarded by this, as is the time
    private long warnedNanos;

    /**
     * @param longest the stream to name
     * @param streams how many there are
     */
    void stalled(StalledStream longest, long streams) {
        if (!isDue(longest.nowNanos())) {
            return;
        }
        StreamView stream = longest.stream();
        LOG.atWarn()
                .addKeyValue("remote-addr", stream.client())
                .addKeyValue("stream", stream.number())
                .addKeyValue("waiting-watchers", stream.lagging())
                .addKeyValue("lag-revisions", longest.lag())
                .addKeyValue("queued-bytes", stream.queuedBytes())
                .addKeyValue("waiting-for", Duration.ofNanos(longest.nowNanos() - longest.sinceNanos()))
                .addKeyValue("stalled-streams", streams)
                .log("a client does not read its watch stream");
    }

    private synchronized boolean isDue(long nowNanos) {
        if (warned && nowNanos - warnedNanos < PAUSE_NANOS) {
            return false;
        }
        warned = true;
        warnedNanos = nowNanos;
        return true;
    }
}
