/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.logging;

import com.google.gson.stream.JsonWriter;
import dev.nightjar.base.GoDuration;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Writes Java values as JSON. */
public final class JsonValues {
    private static final Pattern ESCAPE = Pattern.compile("\\\\(u202[89]|[bf\\\\])");

    /** Replacements for the escapes in which Gson differs from etcd's logger. */
    private static final Map<String, String> ZAP_ESCAPES =
            Map.of("b", "\\\\u0008", "f", "\\\\u000c", "u2028", "\u2028", "u2029", "\u2029");

    private JsonValues() {}

    /** Appends any value. Durations are written in Go syntax, and types without a JSON equivalent as strings. */
    public static void appendValue(StringBuilder out, @Nullable Object value) {
        StringWriter json = new StringWriter();
        try {
            write(new JsonWriter(json), value);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        out.append(
                ESCAPE.matcher(json.toString()).replaceAll(escape -> ZAP_ESCAPES.getOrDefault(escape.group(1), "$0")));
    }

    private static void write(JsonWriter out, @Nullable Object value) throws IOException {
        switch (value) {
            case null -> out.jsonValue("null");
            case Boolean bool -> out.jsonValue(bool.toString());
            case Number number when Double.isFinite(number.doubleValue()) -> out.jsonValue(number.toString());
            case Duration duration -> out.value(GoDuration.format(duration));
            case Map<?, ?> map -> {
                out.beginObject();
                for (Map.Entry<?, ?> entry : map.entrySet()) {
                    write(out.name(String.valueOf(entry.getKey())), entry.getValue());
                }
                out.endObject();
            }
            case Collection<?> items -> {
                out.beginArray();
                for (Object item : items) {
                    write(out, item);
                }
                out.endArray();
            }
            case Throwable failure -> out.value(describe(failure));
            default -> out.value(value.toString());
        }
    }

    /** Returns the text of an exception for an {@code error} field: its message, or else its class name. */
    public static String describe(Throwable failure) {
        String message = failure.getMessage();
        return message == null || message.isEmpty() ? failure.getClass().getName() : message;
    }
}
