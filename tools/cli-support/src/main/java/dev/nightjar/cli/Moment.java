/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A point in the history: a revision or a time.
 *
 * <p>A time selects the state before any change with that time. So the time that {@code log} prints for a change
 * selects a state without it.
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

    /** The years in which a number is taken for a mistyped date or Unix time. */
    private static final Pattern PLAUSIBLE_DATE = Pattern.compile("20\\d\\d-.*");

    private static final DateTimeFormatter RFC_3339 =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSXXX", Locale.ROOT);
    private static final Pattern AGE_PART = Pattern.compile("(\\d+(?:\\.\\d+)?)(ms|[dhms])");
    private static final Pattern AGE = Pattern.compile("(?:" + AGE_PART.pattern() + ")+");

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

    /**
     * Explains that this revision does not exist yet. If it looks like a date or a Unix time, the text shows how to write
     * that.
     *
     * @param option the flag that has this value
     * @param newest the newest revision that exists
     */
    public String describeFuture(String option, long newest) {
        String text = "%s is a future revision: %d is after the newest one, %d".formatted(option, revision, newest);
        return Stream.of(asDate(), format(revision * 1000), format(revision))
                .filter(PLAUSIBLE_DATE.asMatchPredicate())
                .findFirst()
                .map(time -> text + ". A plain number is always a revision; for a time, write " + time)
                .orElse(text);
    }

    private String asDate() {
        try {
            return LocalDate.parse(Long.toString(revision), DateTimeFormatter.BASIC_ISO_DATE)
                    .toString();
        } catch (DateTimeException _) {
            return "";
        }
    }

    /** Formats a Unix time with the local offset. The result needs no quotes in a shell, and parses to the same instant. */
    public static String format(long millis) {
        return format(millis, ZoneId.systemDefault());
    }

    static String format(long millis, ZoneId zone) {
        return RFC_3339.format(Instant.ofEpochMilli(millis).atZone(zone));
    }

    /** A local time that occurs twice, at the end of daylight saving time, means the first occurrence. */
    static Instant parseTime(String text, ZonedDateTime now) {
        String iso = text.replace(' ', 'T').toUpperCase(Locale.ROOT);
        try {
            if (AGE.matcher(text).matches()) {
                return now.toInstant().minus(parseAge(text));
            }
            if (!iso.matches("\\d{4}-.*")) {
                LocalTime time = LocalTime.parse(iso.indexOf(':') == 1 ? "0" + iso : iso);
                LocalDateTime today = now.toLocalDate().atTime(time);
                LocalDateTime latest = today.atZone(now.getZone()).isAfter(now) ? today.minusDays(1) : today;
                return latest.atZone(now.getZone()).toInstant();
            }
            if (iso.matches(".*T.*[-+Z].*")) {
                // The server's log has no colon in its offsets.
                return OffsetDateTime.parse(iso.replaceFirst("([-+]\\d\\d)(\\d\\d)$", "$1:$2"))
                        .toInstant();
            }
            return LocalDateTime.parse(iso.contains("T") ? iso : iso + "T00:00")
                    .atZone(now.getZone())
                    .toInstant();
        } catch (DateTimeException | ArithmeticException e) {
            throw new IllegalArgumentException(e);
        }
    }

    private static Duration parseAge(String text) {
        BigDecimal nanos = BigDecimal.ZERO;
        for (Matcher part = AGE_PART.matcher(text); part.find(); ) {
            TimeUnit unit = switch (part.group(2)) {
                case "d" -> TimeUnit.DAYS;
                case "h" -> TimeUnit.HOURS;
                case "m" -> TimeUnit.MINUTES;
                case "s" -> TimeUnit.SECONDS;
                default -> TimeUnit.MILLISECONDS;
            };
            nanos = nanos.add(new BigDecimal(part.group(1)).multiply(BigDecimal.valueOf(unit.toNanos(1))));
        }
        return Duration.ofNanos(nanos.toBigInteger().longValueExact());
    }
}
