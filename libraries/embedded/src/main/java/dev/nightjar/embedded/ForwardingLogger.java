/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.base.Supervisor;
import dev.nightjar.internal.logging.HostLogger;
import dev.nightjar.services.logging.JsonValues;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Marker;
import org.slf4j.event.KeyValuePair;
import org.slf4j.event.Level;
import org.slf4j.event.LoggingEvent;
import org.slf4j.helpers.FormattingTuple;
import org.slf4j.helpers.LegacyAbstractLogger;
import org.slf4j.helpers.MessageFormatter;
import org.slf4j.spi.LoggingEventAware;

/**
 * Forwards log events of the server and its libraries to the host application's SLF4J and to {@link ServerLog}.
 * Key-value pairs are appended to the message, because common log patterns omit them. Thread-safe.
 */
final class ForwardingLogger extends LegacyAbstractLogger implements LoggingEventAware {
    /** Bounds values that clients control, such as the user name of a failed login. */
    static final int MAX_VALUE_CHARS = 4096;

    /** Libraries are relocated with their reversed domain names. */
    private static final Pattern OWN_NAME =
            Pattern.compile("dev\\.nightjar\\.(?:internal\\.)?+(?!(?:at|com|io|org)\\.)(.*)");

    private static final Pattern NEEDLESSLY_QUOTED = Pattern.compile("\"[^\\s\"\\\\=]+\"");

    /** Matches JRaft's warnings and errors about late votes and overlapping elections, which are harmless. */
    private static final Pattern ROUTINE = Pattern.compile("received invalid (Pre|Request)VoteResponse"
            + "|ConfigurationChangeDone, status: Status\\[EPERM<1008>: Leader stepped down]");

    private final HostLogger host;
    private final boolean library;

    /** Library events below this level are demoted to TRACE or dropped. */
    private final Level threshold;

    ForwardingLogger(String name) {
        Matcher own = OWN_NAME.matcher(name);
        library = !own.matches();
        this.name = library ? name : "dev.nightjar." + own.group(1);
        host = new HostLogger(this.name);
        // Warns twice a second that a member is down.
        boolean noisy = name.endsWith(".jraft.core.Replicator");
        threshold = noisy ? Level.ERROR : Level.WARN;
    }

    @Override
    public void log(LoggingEvent event) {
        write(
                event.getLevel(),
                event.getMessage(),
                event.getArgumentArray(),
                event.getKeyValuePairs(),
                event.getThrowable());
    }

    @Override
    protected void handleNormalizedLoggingCall(
            Level level,
            @Nullable Marker marker,
            @Nullable String pattern,
            Object @Nullable [] arguments,
            @Nullable Throwable cause) {
        write(level, pattern, arguments, null, cause);
    }

    private void write(
            Level original,
            @Nullable String pattern,
            Object @Nullable [] arguments,
            @Nullable List<KeyValuePair> pairs,
            @Nullable Throwable cause) {
        Supervisor.reportIfFatal(cause); // for some errors that Netty and JRaft catch, this is the only sign
        FormattingTuple formatted = MessageFormatter.arrayFormat(pattern, arguments);
        StringBuilder line = new StringBuilder().append(formatted.getMessage());
        String separator = ": ";
        for (KeyValuePair pair : pairs == null ? List.<KeyValuePair>of() : pairs) {
            line.append(separator).append(pair.key).append('=').append(render(pair.value));
            separator = " ";
        }
        String message = line.toString();
        System.Logger.Level usual =
                library && ROUTINE.matcher(message).find() ? System.Logger.Level.TRACE : hostLevel(original);
        System.Logger.Level level = ServerLog.levelOf(name, usual, message);
        Throwable thrown = cause == null ? formatted.getThrowable() : cause;
        host.log(level, message, thrown);
        ServerLog.add(level, message, thrown);
    }

    /** Returns the value as JSON, which escapes line breaks, but without quotes around a single word. */
    private static String render(@Nullable Object value) {
        StringBuilder json = new StringBuilder();
        JsonValues.appendValue(
                json,
                value instanceof String text && text.length() > MAX_VALUE_CHARS
                        ? text.substring(0, MAX_VALUE_CHARS) + "..."
                        : value);
        return NEEDLESSLY_QUOTED.matcher(json).matches() ? json.substring(1, json.length() - 1) : json.toString();
    }

    private System.Logger.Level hostLevel(Level level) {
        if (library && level.toInt() < threshold.toInt()) {
            return level.toInt() >= Level.INFO.toInt() ? System.Logger.Level.TRACE : System.Logger.Level.OFF;
        }
        return switch (level) {
            case ERROR -> System.Logger.Level.ERROR;
            case WARN -> System.Logger.Level.WARNING;
            case INFO -> System.Logger.Level.INFO;
            // An unconfigured Logback prints DEBUG, at which the server logs every request.
            case DEBUG, TRACE -> System.Logger.Level.TRACE;
        };
    }

    private boolean isEnabled(Level original) {
        System.Logger.Level level = hostLevel(original);
        return host.isEnabled(level) || ServerLog.isCaptured(level);
    }

    @Override
    public boolean isTraceEnabled() {
        return isEnabled(Level.TRACE);
    }

    @Override
    public boolean isDebugEnabled() {
        return isEnabled(Level.DEBUG);
    }

    @Override
    public boolean isInfoEnabled() {
        return isEnabled(Level.INFO);
    }

    @Override
    public boolean isWarnEnabled() {
        return isEnabled(Level.WARN);
    }

    @Override
    public boolean isErrorEnabled() {
        return isEnabled(Level.ERROR);
    }

    @Override
    protected @Nullable String getFullyQualifiedCallerName() {
        return null;
    }
}
