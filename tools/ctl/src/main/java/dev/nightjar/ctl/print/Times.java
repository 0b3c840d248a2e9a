/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;

/** Formats milliseconds since the Unix epoch in the local time zone, rounded down to the second. */
public final class Times {
    private static final DateTimeFormatter LOCAL = formatter("uuuu-MM-dd HH:mm:ss");
    private static final DateTimeFormatter RFC_3339 = formatter("uuuu-MM-dd'T'HH:mm:ssXXX");

    private Times() {}

    public static String local(long millis) {
        return LOCAL.format(Instant.ofEpochMilli(millis));
    }

    /** Returns a form that needs no quotes in a shell, and is unambiguous when daylight saving time ends. */
    public static String rfc3339(long millis) {
        return RFC_3339.format(Instant.ofEpochMilli(millis));
    }

    private static DateTimeFormatter formatter(String pattern) {
        return DateTimeFormatter.ofPattern(pattern, Locale.ROOT).withZone(ZoneId.systemDefault());
    }
}
