/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.proto.v1.FindRevisionResponse;
import java.time.Instant;

/** Asks a server for the revision of a {@link Moment}. */
public final class Moments {
    /** The line that follows a report of compacted history. */
    public static final String COMPACTION_HINT =
            "The server's --auto-compaction-retention sets how much history is kept."
                    + " If there is a backup, 'nightjar backup log' and 'nightjar backup restore --at' reach older history.";

    private Moments() {}

    /**
     * Returns the revision. For a time, it asks the server and reports the choice on standard error.
     *
     * @throws CtlException if the server has no revision for the time
     */
    public static long resolve(Moment moment, Connection connection, Console console) {
        Instant time = moment.time();
        if (time == null) {
            return moment.revision();
        }
        FindRevisionResponse found = findBefore(connection, time);
        if (found.getRevision() == 0) {
            throw new CtlException(
                    ExitCode.ERROR,
                    "%s %s; the oldest available time is %s, and the oldest revision with a time is %d%s"
                            .formatted(
                                    Moment.format(time.toEpochMilli()),
                                    found.getCompacted()
                                            ? "is in history that has been compacted"
                                            : "is before the first recorded time",
                                    timeIncluding(found.getOldestTimeMs()),
                                    found.getOldestRevision(),
                                    found.getCompacted() ? "\n" + COMPACTION_HINT : ""));
        }
        console.notice("Using revision " + found.getRevision() + " (" + timeIncluding(found.getTimeMs()) + ").");
        return found.getRevision();
    }

    /** Returns the earliest time that selects a state which includes the change made at {@code changeMillis}. */
    private static String timeIncluding(long changeMillis) {
        return Moment.format(changeMillis + 1);
    }

    /**
     * Finds the last revision before a time; it is 0 if that is too old.
     *
     * @throws CtlException if the cluster records no times
     */
    public static FindRevisionResponse findBefore(Connection connection, Instant time) {
        FindRevisionResponse found = connection.findRevision(time.toEpochMilli() - 1);
        if (found.getOldestRevision() == 0) {
            throw new CtlException(ExitCode.ERROR, "the cluster has recorded no times yet; use a revision");
        }
        return found;
    }
}
