/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.System.Logger.Level;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/** Captures the log of a server regardless of the host's logger configuration. Effective in the shaded jar only. */
public final class ServerLog {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss.SSS");
    private static final InheritableThreadLocal<@Nullable Listener> LISTENER = new InheritableThreadLocal<>();

    private ServerLog() {}

    /** Receives the log. Called by many threads; must not block or throw. */
    @FunctionalInterface
    public interface Listener {
        /** Receives a line of level INFO or above. */
        void onLine(String line);

        /** Returns the level of an event, for this listener and for the host's log. */
        default Level levelOf(String logger, Level level, String message) {
            return level;
        }
    }

    /**
     * Runs an action. The listener receives what this thread logs during the action, and what a thread that descends
     * from the action logs at any time.
     */
    public static <T extends @Nullable Object> T capture(Listener listener, Callable<T> action) throws Exception {
        Listener outer = LISTENER.get();
        LISTENER.set(listener);
        try {
            return action.call();
        } finally {
            LISTENER.set(outer);
        }
    }

    static Level levelOf(String logger, Level level, String message) {
        Listener listener = LISTENER.get();
        return listener == null ? level : listener.levelOf(logger, level, message);
    }

    static boolean isCaptured(Level level) {
        return level != Level.OFF && level.getSeverity() >= Level.INFO.getSeverity() && LISTENER.get() != null;
    }

    static void add(Level level, String message, @Nullable Throwable cause) {
        Listener listener = LISTENER.get();
        if (listener == null || !isCaptured(level)) {
            return;
        }
        StringWriter line = new StringWriter();
        line.append(TIME.format(LocalTime.now(ZoneId.systemDefault())))
                .append(String.format(" %-5s [", level == Level.WARNING ? "WARN" : level))
                .append(Thread.currentThread().getName())
                .append("] ")
                .append(message);
        if (cause != null) {
            cause.printStackTrace(new PrintWriter(line.append(System.lineSeparator())));
        }
        listener.onLine(line.toString().stripTrailing());
    }
}
