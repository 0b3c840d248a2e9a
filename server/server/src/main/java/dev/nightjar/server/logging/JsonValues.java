/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.logging;

import dev.nightjar.core.JsonString;
import dev.nightjar.server.config.GoDuration;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Writes Java values as JSON. */
public final class JsonValues {
    private JsonValues() {}

    /** Appends any value. Durations are written in Go syntax, and types without a JSON equivalent as strings. */
    public static void appendValue(StringBuilder out, @Nullable Object value) {
        // Strings are the most common case. A pattern switch would generate a class on first use and slow down startup.
        if (value instanceof String text) {
            JsonString.append(out, text);
        } else if (value == null || value instanceof Boolean) {
            out.append(value);
        } else if (value instanceof Double || value instanceof Float) {
            double number = ((Number) value).doubleValue();
            if (Double.isFinite(number)) {
                out.append(number);
            } else {
                JsonString.append(out, Double.toString(number));
            }
        } else if (value instanceof Number) {
            out.append(value);
        } else if (value instanceof Duration duration) {
            JsonString.append(out, GoDuration.format(duration));
        } else if (value instanceof Throwable failure) {
            JsonString.append(out, describe(failure));
        } else if (value instanceof Map<?, ?> map) {
            appendMap(out, map);
        } else if (value instanceof Collection<?> items) {
            appendItems(out, items);
        } else {
            JsonString.append(out, value.toString());
        }
    }

    /** Returns the text of an exception for an {@code error} field: its message, or else its class name. */
    public static String describe(Throwable failure) {
        String message = failure.getMessage();
        return message == null || message.isEmpty() ? failure.getClass().getName() : message;
    }

    private static void appendMap(StringBuilder out, Map<?, ?> map) {
        out.append('{');
        String comma = "";
        for (Map.Entry<?, ?> entry : map.entrySet()) {
            out.append(comma);
            JsonString.append(out, String.valueOf(entry.getKey()));
            out.append(':');
            appendValue(out, entry.getValue());
            comma = ",";
        }
        out.append('}');
    }

    private static void appendItems(StringBuilder out, Collection<?> items) {
        out.append('[');
        String comma = "";
        for (Object item : items) {
            out.append(comma);
            appendValue(out, item);
            comma = ",";
        }
        out.append(']');
    }
}
