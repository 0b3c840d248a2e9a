/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import java.util.Objects;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogManager;
import java.util.logging.LogRecord;
import java.util.logging.SimpleFormatter;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Forwards {@code java.util.logging} records to SLF4J, so that they appear in the server's log format. Thread-safe.
 * {@link Logging} registers it as the JUL configuration class, so it is loaded only when a library first uses JUL.
 */
public final class JulBridge extends Handler {
    private final SimpleFormatter formatter = new SimpleFormatter();

    /** Called by {@link LogManager} instead of reading a configuration file. */
    public JulBridge() {
        java.util.logging.Logger root = LogManager.getLogManager().getLogger("");
        if (root != null) {
            root.setLevel(Level.INFO);
            root.addHandler(this);
        }
    }

    @Override
    public void publish(@Nullable LogRecord record) {
        if (record == null) {
            return;
        }
        String name = record.getLoggerName();
        Logger logger = LoggerFactory.getLogger(name == null || name.isEmpty() ? "java.util.logging" : name);
        String message = Objects.requireNonNullElse(formatter.formatMessage(record), "");
        builder(logger, record.getLevel().intValue())
                .setCause(record.getThrown())
                .log(message);
    }

    private static LoggingEventBuilder builder(Logger logger, int level) {
        if (level >= Level.SEVERE.intValue()) {
            return logger.atError();
        }
        if (level >= Level.WARNING.intValue()) {
            return logger.atWarn();
        }
        return level >= Level.INFO.intValue() ? logger.atInfo() : logger.atDebug();
    }

    @Override
    public void flush() {
        // nothing is buffered
    }

    @Override
    public void close() {
        // no resources to release
    }
}
