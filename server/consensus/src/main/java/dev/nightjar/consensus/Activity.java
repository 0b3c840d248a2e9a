/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import org.jspecify.annotations.Nullable;

/**
 * Publishes the progress of work that can block on the disk, so that a watchdog can detect a stall. Written by one
 * thread at a time; readable from any thread.
 */
public final class Activity {
    private final String name;
    private volatile @Nullable Step step;

    /** One step of the work. No two steps are equal. */
    public record Step(Thread thread, long number) {}

    private long steps;

    /** @param name identifies the activity in logs and health checks */
    public Activity(String name) {
        this.name = name;
    }

    public String name() {
        return name;
    }

    /** Begins a step on the calling thread, which ends the previous step. */
    public void begin() {
        step = new Step(Thread.currentThread(), ++steps);
    }

    /** Marks the activity idle. */
    public void end() {
        step = null;
    }

    /** Returns the step in progress, or null if the activity is idle. */
    public @Nullable Step step() {
        return step;
    }
}
