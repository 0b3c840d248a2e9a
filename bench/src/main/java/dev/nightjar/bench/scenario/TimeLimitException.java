/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.scenario;

/**
 * Ends a scenario whose server responds correctly, but too slowly. This is a result, which the report notes, and does
 * not fail the run.
 */
public final class TimeLimitException extends RuntimeException {
    /** @param progress how far the server got, and in what time */
    public TimeLimitException(String progress) {
        super(progress);
    }
}
