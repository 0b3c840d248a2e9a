/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;
import dev.nightjar.config.LogLevel;
import java.util.regex.Pattern;

/**
 * Drops the warnings that the members of a cluster in one process log only because they do not start and stop at the
 * same instant. Errors always pass. Thread-safe.
 */
public final class ClusterNoiseFilter extends Filter<ILoggingEvent> {

    /** The lifecycle of the cluster. */
    public enum Phase {
        STARTING,
        RUNNING,
        STOPPING
    }

    private static final String BOOTSTRAP_PROBE = "failed to get cluster response";
    private static final String PEER_PROBE = "prober detected unhealthy status";

    /** A follower learns of a new read replica a moment after the leader. */
    private static final String UNKNOWN_PEER = "rejected unknown peer";

    private static final String LATE_HEARTBEAT = "leader failed to send out heartbeat on time";

    /** Other failures of the peer probe, such as a rejected certificate, explain why a cluster does not start. */
    private static final Pattern PEER_NOT_UP = Pattern.compile("still starting|refused|timed out|does not know");

    private volatile Phase phase = Phase.STARTING;

    public void enter(Phase next) {
        phase = next;
    }

    @Override
    public FilterReply decide(ILoggingEvent event) {
        boolean noise = LineEncoder.level(event) == LogLevel.WARN
                && switch (phase) {
                    case STARTING -> isElection(event) || isPeerNotUp(event);
                    case RUNNING -> false;
                    case STOPPING -> isElection(event) || event.getLoggerName().startsWith("dev.nightjar.peer.");
                };
        return noise ? FilterReply.DENY : FilterReply.NEUTRAL;
    }

    private static boolean isPeerNotUp(ILoggingEvent event) {
        return BOOTSTRAP_PROBE.equals(event.getMessage())
                || UNKNOWN_PEER.equals(event.getMessage())
                || (PEER_PROBE.equals(event.getMessage())
                        && PEER_NOT_UP
                                .matcher(String.valueOf(event.getKeyValuePairs()))
                                .find());
    }

    private static boolean isElection(ILoggingEvent event) {
        return event.getLoggerName().startsWith("com.alipay.sofa.jraft.")
                || String.valueOf(event.getMessage()).startsWith(LATE_HEARTBEAT);
    }
}
