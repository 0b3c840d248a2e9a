/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import dev.nightjar.bench.cluster.LocalTarget;
import dev.nightjar.bench.cluster.Target;
import dev.nightjar.bench.result.ResultWriter;
import dev.nightjar.bench.scenario.Scale;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The entry point of {@code bench/run}. */
@Command(name = "bench/run")
public final class Bench implements Callable<Integer> {
    @Parameters(paramLabel = "[SCENARIO...]")
    private List<String> names = new ArrayList<>();

    @Option(names = "--nightjar")
    private @Nullable Path nightjar;

    @Option(names = "--etcd")
    private @Nullable Path etcd;

    @Option(names = "--out")
    private Path output = Path.of("target/results");

    @Option(names = "--quick")
    private boolean quick;

    @Option(names = "--full")
    private boolean full;

    public static void main(String[] args) {
        System.exit(new CommandLine(new Bench()).execute(args));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<Target> targets = new ArrayList<>();
        if (nightjar != null) {
            targets.add(new LocalTarget("Nightjar", nightjar, output));
        }
        if (etcd != null) {
            targets.add(new LocalTarget("etcd", etcd, output));
        }
        Scale scale = quick ? Scale.QUICK : full ? Scale.FULL : Scale.DEFAULT;
        PrintWriter out = new PrintWriter(System.out, true, StandardCharsets.UTF_8);
        return new Runner(targets, scale, new ResultWriter(output, Map.of(), Map.of()), out)
                .run(Scenarios.all().stream()
                        .filter(scenario -> names.isEmpty() || names.contains(scenario.name()))
                        .toList());
    }
}
