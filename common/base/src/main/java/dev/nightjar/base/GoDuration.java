/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats durations in Go syntax, such as {@code 1h30m}, {@code 1.5s} or {@code -20ms}. The range is that of
 * a signed 64-bit nanosecond count, about 292 years.
 */
public final class GoDuration {
    private static final Pattern DURATION =
            Pattern.compile("[+-]?(?:(?:\\d+\\.?\\d*|\\.\\d+)(?:ns|us|µs|μs|ms|s|m|h))+");
    private static final Pattern COMPONENT = Pattern.compile("(\\d+\\.?\\d*|\\.\\d+)(ns|us|µs|μs|ms|s|m|h)");
    private static final Pattern DAYS = Pattern.compile("(\\d+\\.?\\d*|\\.\\d+)d(?!\\p{L})");

    private static final long MICRO = 1_000L;
    private static final long MILLI = 1_000_000L;
    private static final long SECOND = 1_000_000_000L;

    /** The largest fraction that can take another digit without overflow. */
    private static final long MAX_FRACTION = Long.MAX_VALUE / 10 - 1;

    private GoDuration() {}

    /**
     * Parses a duration. Only {@code 0} may omit the unit.
     *
     * @throws IllegalArgumentException with Go's error text, if the text is malformed or out of range
     */
    public static Duration parse(String text) {
        String unsigned = text.startsWith("-") || text.startsWith("+") ? text.substring(1) : text;
        if (unsigned.equals("0")) {
            return Duration.ZERO;
        }
        if (!DURATION.matcher(text).matches()) {
            throw new IllegalArgumentException(describeParseError(text));
        }
        long nanos = 0;
        Matcher part = COMPONENT.matcher(unsigned);
        try {
            while (part.find()) {
                nanos = Math.addExact(nanos, nanos(part.group(1), unitNanos(part.group(2))));
            }
        } catch (ArithmeticException e) {
            throw new IllegalArgumentException(describeParseError(text), e);
        }
        return Duration.ofNanos(text.startsWith("-") ? -nanos : nanos);
    }

    /** Like {@link #parse}, with the unit {@code d} for 24 hours, which Go lacks. */
    public static Duration parseWithDays(String text) {
        String hours = DAYS.matcher(text)
                .replaceAll(days -> new BigDecimal(days.group(1))
                                .multiply(BigDecimal.valueOf(24))
                                .toPlainString()
                        + "h");
        try {
            return parse(hours);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(String.valueOf(e.getMessage()).replace(hours, text), e);
        }
    }

    /** Returns the error text of Go's {@code time.ParseDuration} for input that {@link #parse} rejects. */
    private static String describeParseError(String text) {
        String number = "[+-]?(?:\\d+\\.?\\d*|\\.\\d+)";
        Matcher unit = Pattern.compile(number + "([^\\d.]+).*").matcher(text);
        String reason;
        if (text.matches(number)) {
            reason = "missing unit in duration";
        } else if (unit.matches() && !unit.group(1).matches("ns|us|µs|μs|ms|s|m|h")) {
            reason = "unknown unit \"" + unit.group(1) + "\" in duration";
        } else {
            reason = "invalid duration";
        }
        return "time: " + reason + " \"" + text + "\"";
    }

    /**
     * Converts a decimal number of units to nanoseconds, rounding as Go does.
     *
     * @throws ArithmeticException on overflow
     */
    private static long nanos(String number, long unit) {
        int point = number.indexOf('.');
        long whole = 0;
        for (int i = 0; i < (point < 0 ? number.length() : point); i++) {
            whole = Math.addExact(Math.multiplyExact(whole, 10L), number.charAt(i) - '0');
        }
        long fraction = 0;
        double scale = 1;
        for (int i = point + 1; point >= 0 && i < number.length() && fraction <= MAX_FRACTION; i++) {
            fraction = 10 * fraction + number.charAt(i) - '0';
            scale *= 10;
        }
        return Math.addExact(Math.multiplyExact(whole, unit), (long) (fraction * (unit / scale)));
    }

    /** Formats a duration like Go's {@code Duration.String}. */
    public static String format(Duration duration) {
        return format(duration.toNanos());
    }

    /** Formats a nanosecond count like Go's {@code Duration.String}. */
    public static String format(long nanos) {
        if (nanos == 0) {
            return "0s";
        }
        StringBuilder out = new StringBuilder(24);
        if (nanos < 0) {
            out.append('-');
        }
        long magnitude = Math.abs(nanos); // treated as unsigned below, which covers Long.MIN_VALUE
        if (Long.compareUnsigned(magnitude, SECOND) < 0) {
            appendSubSecond(out, magnitude);
            return out.toString();
        }
        long seconds = Long.divideUnsigned(magnitude, SECOND);
        long hours = seconds / 3600;
        long minutes = seconds / 60 % 60;
        if (hours > 0) {
            out.append(hours).append('h');
        }
        if (hours > 0 || minutes > 0) {
            out.append(minutes).append('m');
        }
        appendDecimal(out, seconds % 60, Long.remainderUnsigned(magnitude, SECOND), 9);
        return out.append('s').toString();
    }

    private static void appendSubSecond(StringBuilder out, long nanos) {
        if (nanos < MICRO) {
            out.append(nanos).append("ns");
        } else if (nanos < MILLI) {
            appendDecimal(out, nanos / MICRO, nanos % MICRO, 3);
            out.append("µs");
        } else {
            appendDecimal(out, nanos / MILLI, nanos % MILLI, 6);
            out.append("ms");
        }
    }

    /** Appends a decimal number whose fraction has {@code digits} digits, omitting trailing zeros. */
    private static void appendDecimal(StringBuilder out, long whole, long fraction, int digits) {
        out.append(whole);
        if (fraction == 0) {
            return;
        }
        String text = Long.toString(fraction);
        out.append('.').append("0".repeat(digits - text.length()));
        int end = text.length();
        while (text.charAt(end - 1) == '0') {
            end--;
        }
        out.append(text, 0, end);
    }

    private static long unitNanos(String unit) {
        return switch (unit) {
            case "ns" -> 1;
            case "us", "µs", "μs" -> MICRO;
            case "ms" -> MILLI;
            case "s" -> SECOND;
            case "m" -> 60 * SECOND;
            case "h" -> 3600 * SECOND;
            default -> throw new IllegalArgumentException(unit);
        };
    }
}
