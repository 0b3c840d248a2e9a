/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.Locale;

/** Log levels in ascending severity. */
public enum LogLevel {
    DEBUG,
    INFO,
    WARN,
    ERROR,
    PANIC,
    FATAL;

    /** Accepts the level names of zap, etcd's logging library. */
    static LogLevel parse(String text) throws ConfigException {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "debug" -> DEBUG;
            case "", "info" -> INFO;
            case "warn", "warning" -> WARN;
            case "error" -> ERROR;
            case "dpanic", "panic" -> PANIC;
            case "fatal" -> FATAL;
            default -> throw new ConfigException("unrecognized level: \"" + text + "\"");
        };
    }

    /** Returns the name used in flags and log lines. */
    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
