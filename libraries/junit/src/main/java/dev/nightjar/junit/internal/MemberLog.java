/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.embedded.ServerLog;
import java.lang.System.Logger.Level;
import java.util.List;

/**
 * The log of one member. Warnings that an operator needs, but that a passing test causes too, are logged at INFO; all
 * others keep their level. Thread-safe.
 */
final class MemberLog implements ServerLog.Listener {
    /** The beginnings of the messages that do not indicate a fault of a member in a test. */
    private static final List<String> EXPECTED = List.of(
            // A request was rejected or had no effect, which its client is told.
            "invalid authentication was requested",
            "invalid auth token",
            "request auth revision is less than",
            "cannot find a user for permission check",
            "cannot delete 'root'",
            "'root' user cannot revoke",
            "ignored grant role request",
            "rejecting membership change",
            "failed to move the leader",
            "failed to cancel downgrade",
            "reject downgrade request",
            "rejected connection on client endpoint",
            "/health error",
            "Health check error",
            // The test has stopped, partitioned, added or removed a peer. A member that fails reports that itself.
            "peer became inactive",
            "prober detected unhealthy status",
            "cannot connect to the peer URL",
            "dropped a message since the sending buffer is full",
            "failed to get cluster response",
            "failed hash kv request",
            "request cluster ID mismatch",
            "ignored streaming request",
            "rejected unknown peer",
            "failed to apply a configuration change",
            "leadership transfer failed",
            "writes are pending, but none is being committed",
            // The test has raised an alarm. A member that raises one itself reports the cause separately.
            "an alarm is active",
            // The JVM is cold, the machine is shared, or the test has paused a member.
            "apply request took too long",
            "request stats",
            "slow fdatasync",
            "leader failed to send out heartbeat on time",
            "heartbeats take more than half",
            "prober found high clock drift",
            // Advice for production.
            "simple token is not cryptographically signed");

    /** JRaft's warnings are about elections and unreachable peers. Its errors keep their level. */
    private static final String JRAFT_PACKAGE = ".sofa.jraft.";

    private final String name;
    private final LogTail tail;
    private volatile boolean poweredOff;

    MemberLog(String name, LogTail tail) {
        this.name = name;
        this.tail = tail;
    }

    /** A machine without power logs nothing, whereas a killed member's threads run on and see their writes fail. */
    void setPoweredOff(boolean poweredOff) {
        this.poweredOff = poweredOff;
    }

    @Override
    public void onLine(String line) {
        tail.add(name + " " + line);
    }

    @Override
    public Level levelOf(String logger, Level level, String message) {
        if (poweredOff) {
            return Level.OFF;
        }
        boolean expected = (level == Level.WARNING && logger.contains(JRAFT_PACKAGE))
                || ((level == Level.WARNING || level == Level.ERROR)
                        && EXPECTED.stream().anyMatch(message::startsWith));
        return expected ? Level.INFO : level;
    }
}
