/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.internal.logging;

import java.lang.System.Logger.Level;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Wraps a logger of the host application's SLF4J, version 1.7 or 2, in JDK types. DEBUG is not used. Thread-safe. */
public final class HostLogger {
    private final Logger logger;

    public HostLogger(String name) {
        logger = LoggerFactory.getLogger(name);
    }

    public boolean isEnabled(Level level) {
        // A switch over an enum would generate a nested class, which this package must not have.
        if (level == Level.ERROR) {
            return logger.isErrorEnabled();
        } else if (level == Level.WARNING) {
            return logger.isWarnEnabled();
        } else if (level == Level.INFO) {
            return logger.isInfoEnabled();
        }
        return level == Level.TRACE && logger.isTraceEnabled();
    }

    public void log(Level level, String message, @Nullable Throwable cause) {
        if (level == Level.ERROR) {
            logger.error(message, cause);
        } else if (level == Level.WARNING) {
            logger.warn(message, cause);
        } else if (level == Level.INFO) {
            logger.info(message, cause);
        } else if (level == Level.TRACE) {
            logger.trace(message, cause);
        }
    }
}
