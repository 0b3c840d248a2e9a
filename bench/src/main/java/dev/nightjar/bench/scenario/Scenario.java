/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.scenario;

import java.io.IOException;
import java.time.Duration;

/** Work that is run on each target in turn. Implementations keep no state between runs. */
public interface Scenario {
    /** Returns the name on the command line, such as {@code put-100}. */
    String name();

    /** Returns one line for {@code --list}. */
    String description();

    /** Returns the approximate time of one run on one target, for the progress display. */
    Duration estimate(Scale scale);

    /**
     * Returns whether the scenario is left out on remote clusters: because it needs a number of members, flags or
     * control of the processes, or because it would compact, fill or overload a cluster that is in use.
     */
    default boolean localOnly() {
        return false;
    }

    /**
     * Returns whether the scenario needs features that etcd lacks. It then runs only when named, and only on Nightjar.
     */
    default boolean nightjarOnly() {
        return false;
    }

    /** Returns whether one trial measures {@linkplain Trial#targets all targets}, instead of one trial each. */
    default boolean sideBySide() {
        return false;
    }

    /** Returns whether a run without scenario names leaves this one out. */
    default boolean onlyWhenNamed() {
        return nightjarOnly();
    }

    /** Returns whether the scenario runs in several rounds by default, after a {@linkplain Trial#isWarmUp warm-up round}. */
    default boolean repeated() {
        return false;
    }

    /** Runs the work, checks every response, and reports rows. After an exception, later scenarios still run. */
    void run(Trial trial) throws IOException, InterruptedException;
}
