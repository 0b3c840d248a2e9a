/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import java.io.IOException;
import java.io.Serial;

/** Thrown for a truncated or corrupt bbolt file. The message is meant for an operator. */
public final class MalformedDatabaseException extends IOException {

    @Serial
    private static final long serialVersionUID = 1L;

    public MalformedDatabaseException(String message) {
        super(message);
    }

    public MalformedDatabaseException(String message, Throwable cause) {
        super(message, cause);
    }

    static MalformedDatabaseException forPage(long page, String description) {
        return new MalformedDatabaseException("page " + page + " is damaged: " + description);
    }
}
