/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

/** The unit of all times in this package. */
final class Millis {

    static final long SECOND = 1000;
    static final long MINUTE = 60 * SECOND;
    static final long HOUR = 60 * MINUTE;

    /** The time of something that has not happened. */
    static final long NEVER = Long.MAX_VALUE;

    private Millis() {}
}
