/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.api.v1.FindRevisionResponse;
import dev.nightjar.common.GoDuration;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.print.Times;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A point in the history: a revision or a time.
 *
 * <p>A time selects the state before any change with that time. So the time that {@code log} prints for a change
 * selects a state without it, even if the change fell on the first millisecond of its second.
 *
 * @param revision 0 if this is a time
 * @param time null if this is a revision
 */
public record Moment(long revision, @Nullable Instant time) {
    /** The value of an option that is not set. */
    public static final Moment UNSET = new Moment(0, null);

    /** The accepted forms, for the error about a malformed value. */
    public static final String FORMS = "a revision, an age (10m, 2d), a local time (14:05, 2026-12-29T14:05)"
            + " or RFC 3339 (2026-12-29T13:05:00Z)";

    private static final Pattern AGE = Pattern.compile("(?:(\\d{1,5})d)?(\\d.*[hms])?");

    /**
     * Parses an integer as a revision, and anything else as a time.
     *
     * @throws IllegalArgumentException if the text is neither
     */
    public static Moment parse(String text) {
        try {
            return new Moment(Long.parseLong(text), null);
        } catch (NumberFormatException _) {
            return new Moment(0, parseTime(text, ZonedDateTime.now(ZoneId.systemDefault())));
        }
    }

    /** A local time that occurs twice, at the end of daylight saving time, means the first occurrence. */
    static Instant parseTime(String text, ZonedDateTime now) {
        Matcher age = AGE.matcher(text);
        if (!text.isEmpty() && age.matches()) {
            return now.toInstant()
                    .minus(Duration.ofDays(age.group(1) == null ? 0 : Long.parseLong(age.group(1))))
                    .minus(age.group(2) == null ? Duration.ZERO : GoDuration.parse(age.group(2)));
        }
        String iso = text.replace(' ', 'T').toUpperCase(Locale.ROOT);
        try {
            if (!iso.matches("\\d{4}-.*")) {
                LocalTime time = LocalTime.parse(iso.indexOf(':') == 1 ? "0" + iso : iso);
                LocalDateTime today = now.toLocalDate().atTime(time);
                LocalDateTime latest = today.atZone(now.getZone()).isAfter(now) ? today.minusDays(1) : today;
                return latest.atZone(now.getZone()).toInstant();
            }
            if (iso.matches(".*T.*[-+Z].*")) {
                return OffsetDateTime.parse(iso).toInstant();
            }
            return LocalDateTime.parse(iso.contains("T") ? iso : iso + "T00:00")
                    .atZone(now.getZone())
                    .toInstant();
        } catch (DateTimeException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /**
     * Returns the revision. For a time, it asks the server and reports the choice on standard error.
     *
     * @throws CtlException if the server has no revision for the time
     */
    public long resolve(Connection connection, Console console) {
        if (time == null) {
            return revision;
        }
        FindRevisionResponse found = findBefore(connection, time);
        if (found.getRevision() == 0) {
            long oldestUsable = found.getOldestTimeMs() + 1000; // it is printed rounded down to the second
            throw new CtlException(
                    ExitCode.ERROR,
                    "%s %s; the oldest available time is %s, and the oldest revision with a time is %d"
                            .formatted(
                                    Times.local(time.toEpochMilli()),
                                    found.getCompacted() ? "has been compacted" : "is before the first recorded time",
                                    Times.rfc3339(oldestUsable),
                                    found.getOldestRevision()));
        }
        console.notice("Using revision " + found.getRevision() + " of " + Times.local(found.getTimeMs()) + ".");
        return found.getRevision();
    }

    /**
     * Finds the last revision before a time; it is 0 if that is too old.
     *
     * @throws CtlException if the cluster records no times
     */
    public static FindRevisionResponse findBefore(Connection connection, Instant time) {
        FindRevisionResponse found = connection.findRevision(time.toEpochMilli() - 1);
        if (found.getOldestRevision() == 0) {
            throw new CtlException(
                    ExitCode.ERROR, "the cluster records no times until all members are upgraded; use a revision");
        }
        return found;
    }
}
