/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;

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

    private volatile Phase phase = Phase.STARTING;

    public void enter(Phase next) {
        phase = next;
    }

    @Override
    public FilterReply decide(ILoggingEvent event) {
        boolean noise = event.getLevel().equals(Level.WARN)
                && switch (phase) {
                    case STARTING -> isPeerNotUp(event);
                    case RUNNING -> false;
                    case STOPPING -> isReplication(event.getLoggerName());
                };
        return noise ? FilterReply.DENY : FilterReply.NEUTRAL;
    }

    /** Other failures of the peer probe, such as a rejected certificate, explain why a cluster does not start. */
    private static boolean isPeerNotUp(ILoggingEvent event) {
        String fields = String.valueOf(event.getKeyValuePairs());
        return BOOTSTRAP_PROBE.equals(event.getMessage())
                || (PEER_PROBE.equals(event.getMessage())
                        && (fields.contains("still starting") || fields.contains("refused")));
    }

    private static boolean isReplication(String logger) {
        return logger.startsWith("dev.nightjar.server.peer.") || logger.startsWith("com.alipay.sofa.jraft.");
    }
}
