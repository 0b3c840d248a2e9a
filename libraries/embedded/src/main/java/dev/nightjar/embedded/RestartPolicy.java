/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.bootstrap.datadir.DirectoryMovedException;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import java.time.Duration;

/**
 * Decides what an instance does after its member has stopped itself or has failed to start. Immutable.
 *
 * @param hasPeers whether other members have a copy of the data
 * @param failures the number of failures since the member last served for {@link #STABLE}
 */
record RestartPolicy(boolean hasPeers, int failures) {
    /** The delays double from one second, so the last restart follows after half a minute in total. */
    static final int MAX_RESTARTS = 5;

    static final Duration STABLE = Duration.ofMinutes(1);

    /** Causes can form a cycle. */
    private static final int MAX_CAUSES = 16;

    sealed interface Decision {}

    record Restart(Duration delay, RestartPolicy next) implements Decision {}

    /** The member was removed. The instance is a client until the leader admits it again. */
    record BecomeClient() implements Decision {}

    /** Only a new process can help. */
    record GiveUp(String reason) implements Decision {}

    /** @param served how long the member has served requests; zero if it has failed to start */
    Decision onFailure(Throwable cause, Duration served) {
        if (hasCause(cause, MemberRemovedException.class)) {
            return new BecomeClient();
        } else if (hasCause(cause, LinkageError.class)) {
            return new GiveUp("one of its classes cannot be loaded in this JVM");
        } else if (!hasPeers && hasCause(cause, DirectoryMovedException.class)) {
            return new GiveUp("it is the only member, and would continue with an empty store");
        }
        int earlier = served.compareTo(STABLE) >= 0 ? 0 : failures;
        return earlier == MAX_RESTARTS
                ? new GiveUp("it has failed " + (earlier + 1) + " times in a row")
                : new Restart(Duration.ofSeconds(1L << earlier), new RestartPolicy(hasPeers, earlier + 1));
    }

    private static boolean hasCause(Throwable failure, Class<? extends Throwable> type) {
        Throwable cause = failure;
        for (int i = 0; cause != null && i < MAX_CAUSES; i++, cause = cause.getCause()) {
            if (type.isInstance(cause)) {
                return true;
            }
        }
        return false;
    }
}
