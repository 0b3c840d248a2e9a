/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Ages a cluster by millions of revisions, to show what grows although the data does not. */
public final class EnduranceScenario implements Scenario {
    private static final int REVISIONS_PER_SECOND = 10_000;

    @Option(
            names = "--revisions",
            paramLabel = "N",
            description = "Length of endurance. Default: 10000000, or 50000000 with --full.")
    private @Nullable Long revisions;

    @Override
    public String name() {
        return "endurance";
    }

    @Override
    public String description() {
        return "Memory, disk and latency of three members over ten million revisions; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(45 + revisions(scale) / REVISIONS_PER_SECOND);
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean onlyWhenNamed() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        new Endurance(trial, revisions(trial.scale())).run();
    }

    private long revisions(Scale scale) {
        return revisions == null ? scale.pick(50_000L, 10_000_000L, 50_000_000L) : revisions;
    }
}
