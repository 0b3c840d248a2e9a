/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.List;
import java.util.Map;

/** The result of {@link CommandLine#read}, which determines the launcher's action. */
public sealed interface StartRequest {

    /** Log the notices, then start a server. */
    record Serve(ServerConfig config, List<Notice> notices) implements StartRequest {}

    /** Print the version. */
    record Version() implements StartRequest {}

    /** Print the {@link Usage}. */
    record Help() implements StartRequest {}

    /** A syntax error: print the message and exit with code 2. */
    record Malformed(String message) implements StartRequest {}

    /** A flag that does not exist, named without dashes: print the message and similar flags, and exit with code 2. */
    record UnknownFlag(String name) implements StartRequest {
        public String message() {
            return "flag provided but not defined: -" + name;
        }
    }

    /** An error on which etcd panics: log the notices, print {@code panic:} and the message, and exit with code 2. */
    record Panic(List<Notice> notices, String message) implements StartRequest {}

    /** A validation error: log the notices, of which the last is the error, and exit with code 1. */
    record Invalid(List<Notice> notices) implements StartRequest {}

    /** A log message that is deferred until logging has been configured. */
    record Notice(LogLevel level, String message, Map<String, String> fields) {
        static Notice warning(String message) {
            return new Notice(LogLevel.WARN, message, Map.of());
        }

        static Notice warning(String message, String key, Object value) {
            return new Notice(LogLevel.WARN, message, Map.of(key, value.toString()));
        }
    }
}
