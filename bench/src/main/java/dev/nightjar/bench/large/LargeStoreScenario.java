/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.large;

import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The operations whose duration grows with the store, on a store that does not fit into the member's memory. */
public final class LargeStoreScenario implements Scenario {
    private static final int SECONDS_PER_GIGABYTE = 60;

    @Option(
            names = "--size",
            paramLabel = "GB",
            converter = Gigabytes.class,
            description = "Size of the store in large, with 60 revisions of each key. Default: 6, or 30 with --full.")
    private @Nullable Double gigabytes;

    @Override
    public String name() {
        return "large";
    }

    @Override
    public String description() {
        return "Restart, compaction, catch-up and snapshots of a store larger than memory; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(20 + (long) (gigabytes(scale) * SECONDS_PER_GIGABYTE));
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
        new LargeStore(trial, (long) (gigabytes(trial.scale()) * 1e9)).measure();
    }

    private double gigabytes(Scale scale) {
        return gigabytes == null ? scale.pick(0.05, 6.0, 30.0) : gigabytes;
    }

    static final class Gigabytes implements ITypeConverter<Double> {
        @Override
        public Double convert(String text) {
            if (!text.matches("\\d{1,3}(\\.\\d+)?") || Double.parseDouble(text) == 0) {
                throw new TypeConversionException("expected a number of gigabytes, such as 30 or 0.5");
            }
            return Double.valueOf(text);
        }
    }
}
