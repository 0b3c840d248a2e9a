/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.internal.logging;

import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;

/**
 * Replaces {@link Logger} in the bundled libraries (gRPC, OpenTelemetry, protobuf), so that they neither print nor
 * register loggers in the host's java.util.logging. Nightjar reports their failures itself, so their lines of level
 * INFO and above go to SLF4J at TRACE. Thread-safe.
 */
public final class JulLogger extends Logger {
    private final HostLogger host;

    private JulLogger(String name) {
        super(name, null);
        host = new HostLogger(name);
    }

    /** Called by the libraries instead of {@link Logger#getLogger(String)}. */
    public static JulLogger getLogger(String name) {
        return new JulLogger(name);
    }

    @Override
    public boolean isLoggable(Level level) {
        return level.intValue() >= Level.INFO.intValue() && host.isEnabled(System.Logger.Level.TRACE);
    }

    @Override
    public void log(LogRecord record) {
        if (isLoggable(record.getLevel())) {
            host.log(System.Logger.Level.TRACE, new SimpleFormatter().formatMessage(record), record.getThrown());
        }
    }
}
