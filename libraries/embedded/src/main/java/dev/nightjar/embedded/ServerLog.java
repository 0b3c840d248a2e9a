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
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Captures the log of a server regardless of the host's logger configuration. Effective in the shaded jar only. */
public final class ServerLog {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss.SSS");
    private static final InheritableThreadLocal<@Nullable Consumer<String>> LINES = new InheritableThreadLocal<>();

    private ServerLog() {}

    /**
     * Runs an action. Lines of level INFO and above also go to {@code lines} if this thread logs them during the action,
     * or if a thread that descends from the action logs them at any time.
     *
     * @param lines called by many threads; must not block or throw
     */
    public static <T extends @Nullable Object> T capture(Consumer<String> lines, Callable<T> action) throws Exception {
        Consumer<String> outer = LINES.get();
        LINES.set(lines);
        try {
            return action.call();
        } finally {
            LINES.set(outer);
        }
    }

    static boolean isCaptured(Level level) {
        return level != Level.OFF && level.getSeverity() >= Level.INFO.getSeverity() && LINES.get() != null;
    }

    static void add(Level level, String message, @Nullable Throwable cause) {
        Consumer<String> lines = LINES.get();
        if (lines == null || !isCaptured(level)) {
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
        lines.accept(line.toString().stripTrailing());
    }
}
