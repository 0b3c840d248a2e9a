/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.IThrowableProxy;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.encoder.EncoderBase;
import dev.nightjar.base.GoDuration;
import dev.nightjar.config.LogLevel;
import dev.nightjar.config.ServerConfig.LogFormat;
import dev.nightjar.services.logging.JsonValues;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.TimeZone;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Marker;
import org.slf4j.event.KeyValuePair;

/**
 * Encodes a log event as one line in etcd's JSON or console format, or for a terminal. Thread-safe, but must run on the thread that
 * logged, because it reads the caller from the stack.
 *
 * <p>JSON: {@code {"level":…,"ts":…,"caller":…,"msg":…, fields…, "error":…, "stacktrace":…}}. The fields are the
 * event's key-value pairs. An exception appears as {@code error}, and from level error also as {@code stacktrace}. The
 * console format separates the same parts with tabs and writes the fields as a JSON object.
 */
final class LineEncoder extends EncoderBase<ILoggingEvent> {

    /** Truncates string fields, which may come from unauthenticated clients. */
    static final int MAX_FIELD_LENGTH = 4096;

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSSSSSXX", Locale.ROOT);

    private static final DateTimeFormatter TIME_OF_DAY = DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT);

    private final LogFormat format;
    /** A {@link TimeZone}, because loading a {@link java.time.ZoneId} searches the class path for providers. */
    private final TimeZone zone;

    private final boolean syslogPrefix;

    /** With {@code syslogPrefix}, each line starts with its syslog priority in angle brackets, for the journal. */
    LineEncoder(LogFormat format, TimeZone zone, boolean syslogPrefix) {
        this.syslogPrefix = syslogPrefix;
        this.format = format;
        this.zone = zone;
    }

    @Override
    public byte[] encode(ILoggingEvent event) {
        StringBuilder line = new StringBuilder(256);
        if (syslogPrefix) {
            line.append('<').append(priority(level(event))).append('>');
        }
        switch (format) {
            case JSON -> appendJson(line, event);
            case CONSOLE -> appendConsole(line, event);
            case TERMINAL -> appendPlain(line, event);
        }
        return line.append('\n').toString().getBytes(StandardCharsets.UTF_8);
    }

    private void appendJson(StringBuilder line, ILoggingEvent event) {
        line.append("{\"level\":\"").append(level(event).text()).append("\",\"ts\":\"");
        line.append(formatTime(event.getInstant()));
        line.append("\",\"caller\":");
        JsonValues.appendValue(line, caller(event));
        line.append(",\"msg\":");
        JsonValues.appendValue(line, message(event));
        String fields = fields(event);
        if (!fields.isEmpty()) {
            line.append(',').append(fields);
        }
        line.append('}');
    }

    private void appendConsole(StringBuilder line, ILoggingEvent event) {
        line.append(formatTime(event.getInstant()));
        line.append('\t').append(level(event).text());
        line.append('\t').append(caller(event));
        line.append('\t').append(message(event).replace("\n", "\\n"));
        String fields = fields(event);
        if (!fields.isEmpty()) {
            line.append("\t{").append(fields).append('}');
        }
    }

    /** Appends {@code 10:20:30 warn: message key=value}, followed by the lines of a stack trace. */
    private void appendPlain(StringBuilder line, ILoggingEvent event) {
        line.append(TIME_OF_DAY.format(localTime(event.getInstant()))).append(' ');
        if (level(event) != LogLevel.INFO) {
            line.append(level(event).text()).append(": ");
        }
        line.append(printable(message(event)));
        forEachField(event, (key, value) -> {
            String text = value instanceof Duration duration ? GoDuration.format(duration) : String.valueOf(value);
            if (key.equals("stacktrace")) {
                text.lines().forEach(frame -> line.append('\n').append(printable(frame.replace("\t", "    "))));
            } else {
                String quote = text.isEmpty() || text.contains(" ") ? "\"" : "";
                line.append(' ').append(key).append('=').append(quote + printable(text) + quote);
            }
        });
    }

    /** A client's text must not control the terminal. */
    private static String printable(String text) {
        return text.replace("\n", "\\n").replaceAll("\\p{Cc}", "?");
    }

    /** Returns the fields as members of a JSON object, without the braces. */
    private String fields(ILoggingEvent event) {
        StringBuilder out = new StringBuilder();
        forEachField(event, (key, value) -> appendField(out, key, value));
        return out.toString();
    }

    private static void forEachField(ILoggingEvent event, BiConsumer<String, @Nullable Object> action) {
        boolean error = false;
        List<KeyValuePair> pairs = event.getKeyValuePairs();
        if (pairs != null) {
            for (KeyValuePair pair : pairs) {
                action.accept(pair.key, truncate(pair.value));
                error |= pair.key.equals("error");
            }
        }
        IThrowableProxy thrown = event.getThrowableProxy();
        if (thrown != null) {
            if (!error) {
                String text = thrown.getMessage();
                action.accept("error", text == null || text.isEmpty() ? thrown.getClassName() : text);
            }
            if (event.getLevel().isGreaterOrEqual(Level.ERROR)) {
                action.accept("stacktrace", ThrowableProxyUtil.asString(thrown));
            }
        }
    }

    private static @Nullable Object truncate(@Nullable Object value) {
        return value instanceof String text && text.length() > MAX_FIELD_LENGTH
                ? text.substring(0, MAX_FIELD_LENGTH) + "…"
                : value;
    }

    private void appendField(StringBuilder out, String key, @Nullable Object value) {
        if (!out.isEmpty()) {
            out.append(',');
        }
        JsonValues.appendValue(out, key);
        out.append(':');
        if (value instanceof Instant time) {
            out.append('"').append(formatTime(time)).append('"');
        } else {
            JsonValues.appendValue(out, value);
        }
    }

    private static String message(ILoggingEvent event) {
        String message = event.getFormattedMessage();
        return message == null ? "" : message;
    }

    /** Returns the syslog priority. */
    private static int priority(LogLevel level) {
        return switch (level) {
            case DEBUG -> 7;
            case INFO -> 6;
            case WARN -> 4;
            case ERROR -> 3;
            case PANIC, FATAL -> 2;
        };
    }

    static LogLevel level(ILoggingEvent event) {
        List<Marker> markers = event.getMarkerList();
        if (markers != null && markers.contains(Logging.FATAL)) {
            return LogLevel.FATAL;
        }
        if (markers != null && markers.contains(Logging.PANIC)) {
            return LogLevel.PANIC;
        }
        return switch (event.getLevel().toInt()) {
            case Level.ERROR_INT -> isEarlyStepDown(event) ? LogLevel.WARN : LogLevel.ERROR;
            case Level.WARN_INT -> LogLevel.WARN;
            case Level.INFO_INT -> LogLevel.INFO;
            default -> LogLevel.DEBUG;
        };
    }

    /**
     * JRaft logs an error when a leader steps down before its first entry, a configuration, is committed. That happens
     * when two elections overlap or all members stop at once, and loses nothing. Any other status remains an error.
     */
    private static boolean isEarlyStepDown(ILoggingEvent event) {
        return "Fail to run ConfigurationChangeDone, status: Status[EPERM<1008>: Leader stepped down]."
                .equals(event.getFormattedMessage());
    }

    /**
     * Returns the logging call's location as {@code package/File.java:line}, with the last part of the package name.
     * This walks the stack, but only for lines that have passed the level check and the sampler.
     */
    private static String caller(ILoggingEvent event) {
        StackTraceElement[] frames = event.getCallerData();
        if (frames.length == 0) {
            return "unknown:0";
        }
        String type = frames[0].getClassName();
        int dot = type.lastIndexOf('.');
        String directory = dot < 0 ? "" : type.substring(type.lastIndexOf('.', dot - 1) + 1, dot) + "/";
        String file = Objects.requireNonNullElse(frames[0].getFileName(), type.substring(dot + 1));
        return directory + file + ":" + Math.max(0, frames[0].getLineNumber());
    }

    /** Formats a time as {@code 2026-01-31T10:20:30.123456Z}, or with an offset such as {@code +0100}. */
    String formatTime(Instant time) {
        return TIME.format(localTime(time));
    }

    private OffsetDateTime localTime(Instant time) {
        return time.atOffset(ZoneOffset.ofTotalSeconds(zone.getOffset(time.toEpochMilli()) / 1000));
    }

    @Override
    public byte[] headerBytes() {
        return new byte[0];
    }

    @Override
    public byte[] footerBytes() {
        return new byte[0];
    }
}
