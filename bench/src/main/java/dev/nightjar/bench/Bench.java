/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.kv.GeneratorWarmUp;
import dev.nightjar.bench.large.LargeStoreScenario;
import dev.nightjar.bench.report.Report;
import dev.nightjar.bench.result.ResultWriter;
import dev.nightjar.bench.result.Results;
import dev.nightjar.bench.rivals.Rival;
import dev.nightjar.bench.rivals.WithRivals;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.cli.HelpLayout;
import dev.nightjar.cli.UsageErrors;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** The entry point of {@code bench/run}. */
@Command(
        name = "bench/run",
        description =
                "Runs Nightjar and etcd in turn on the same work, checks every response, and writes raw results, a report and"
                        + " charts. Without arguments, it runs most scenarios, which takes about 25 minutes.",
        footer = "See bench/README.md for the scenarios and the method.")
public final class Bench implements Callable<Integer> {
    private static final int INTERRUPTED = 130;

    private final Path sourceTree;
    private final List<Scenario> scenarios;
    private final CommandLine line;

    @Parameters(paramLabel = "[SCENARIO...]")
    private List<String> names = new ArrayList<>();

    @Mixin
    private LocalOptions local = new LocalOptions();

    @Mixin
    private RemoteOptions remote = new RemoteOptions();

    @Option(
            names = "--out",
            paramLabel = "DIR",
            description = "New or empty output directory. Default: bench/results/TIME.")
    private @Nullable Path output;

    @Option(
            names = "--report",
            paramLabel = "DIR",
            description = "Write the report and charts of an earlier run again.")
    private @Nullable Path earlierRun;

    @Option(names = "--quick", description = "Tiny sizes and times, to see that everything works.")
    private boolean quick;

    @Option(names = "--full", description = "Add the largest sizes, such as a restart with a million keys.")
    private boolean full;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            description = "Rounds of each scenario. Default: 3 for everyday, and 1 for the others or with --quick.")
    private @Nullable Integer rounds;

    @Option(names = "--list", description = "List the scenarios.")
    private boolean list;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Print this help.")
    @SuppressWarnings("UnusedVariable") // Handled by picocli.
    private boolean help;

    Bench(Path sourceTree, List<Scenario> scenarios) {
        this.sourceTree = sourceTree;
        this.scenarios = scenarios;
        line = new CommandLine(this);
        scenarios.stream()
                .filter(scenario -> scenario instanceof LargeStoreScenario)
                .forEach(scenario -> line.addMixin(scenario.name(), scenario));
    }

    public static void main(String[] args) {
        Thread main = Thread.currentThread();
        CompletableFuture<Void> finished = new CompletableFuture<>();
        // On a signal, the JVM must stay until the main thread has cleaned up and written the report.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            main.interrupt();
            finished.join();
        }));
        int status;
        try {
            Bench bench = new Bench(Path.of(System.getProperty("nightjar.home", "")), Scenarios.all());
            status = bench.execute(
                    new PrintWriter(System.out, true, StandardCharsets.UTF_8),
                    new PrintWriter(System.err, true, StandardCharsets.UTF_8),
                    args);
        } finally {
            finished.complete(null);
        }
        System.exit(status);
    }

    /** Returns the exit status: 1 if a scenario or the run failed, and 2 for wrong arguments. */
    int execute(PrintWriter out, PrintWriter err, String... args) {
        HelpLayout.install(line);
        return line.setOut(out)
                .setErr(err)
                .setParameterExceptionHandler((e, _) -> {
                    err.println(new UsageErrors(Map.of()).report(e).strip());
                    return ExitCode.USAGE;
                })
                .setExecutionExceptionHandler((e, _, _) -> {
                    err.println(e instanceof InterruptedException ? "Interrupted." : "Error: " + Runner.describe(e));
                    return e instanceof InterruptedException ? INTERRUPTED : ExitCode.SOFTWARE;
                })
                .execute(args);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (list) {
            for (Scenario scenario : scenarios) {
                line.getOut()
                        .printf(
                                "%-18s %s%s%n",
                                scenario.name(), scenario.description(), scenario.localOnly() ? " (local only)" : "");
            }
        } else if (earlierRun != null) {
            report(earlierRun);
        } else {
            int failures = measure();
            if (failures > 0) {
                line.getErr().println("Error: " + failures + " of the steps failed; see the lines marked FAILED.");
                return ExitCode.SOFTWARE;
            }
        }
        return ExitCode.OK;
    }

    private int measure() throws IOException, InterruptedException {
        Scale scale = scale();
        if (rounds != null && rounds < 1) {
            throw new ParameterException(line, "--rounds must be at least 1");
        }
        List<Scenario> selected = select();
        Path directory = outputDirectory();
        Map<String, String> environment = new LinkedHashMap<>();
        environment.put("Date", LocalDate.now(ZoneOffset.UTC).toString());
        environment.put("Scale", scale.name().toLowerCase(Locale.ROOT));
        if (rounds != null) {
            environment.put("Rounds", rounds.toString());
        }
        environment.putAll(Machine.describe());

        List<Target> targets = remote.targets(line);
        if (targets.isEmpty()) {
            targets = local.targets(sourceTree, directory, line.getOut());
            environment.put(
                    "File system",
                    Files.getFileStore(Files.createDirectories(local.dataRoot(directory)))
                            .type());
            addRivals(selected, environment);
        } else if (local.anyGiven()) {
            throw new ParameterException(
                    line,
                    "--nightjar, --etcd, --no-etcd, --nats-server and --data-dir cannot be combined with --endpoints");
        } else if (selected.stream().allMatch(Scenario::localOnly)) {
            throw new ParameterException(
                    line, "these scenarios need servers of their own, so they cannot run with --endpoints");
        }
        Map<String, String> versions = new LinkedHashMap<>();
        for (Target target : targets) {
            versions.put(target.label(), target.version());
        }
        if (scale != Scale.QUICK) {
            selected.addFirst(new GeneratorWarmUp());
        }

        ResultWriter results = new ResultWriter(directory, environment, versions);
        try {
            return new Runner(targets, scale, this::roundsOf, results, line.getOut()).run(selected);
        } catch (InterruptedException e) {
            results.note("The run was interrupted.");
            throw e;
        } finally {
            report(directory);
        }
    }

    /** Gives each selected scenario {@link WithRivals} its other products. No other scenario should wait for their build. */
    private void addRivals(List<Scenario> selected, Map<String, String> environment)
            throws IOException, InterruptedException {
        for (int i = 0; i < selected.size(); i++) {
            if (selected.get(i) instanceof WithRivals scenario) {
                List<Rival> rivals = local.rivals(sourceTree, line.getOut());
                for (Rival rival : rivals) {
                    environment.put(rival.label(), rival.version());
                }
                selected.set(i, scenario.with(rivals));
            }
        }
    }

    private int roundsOf(Scenario scenario) {
        if (rounds != null && !(scenario instanceof GeneratorWarmUp)) {
            return rounds;
        }
        return scenario.repeated() ? scale().pick(1, 3) : 1;
    }

    private Scale scale() {
        if (quick && full) {
            throw new ParameterException(line, "--quick cannot be combined with --full");
        }
        return quick ? Scale.QUICK : full ? Scale.FULL : Scale.DEFAULT;
    }

    private List<Scenario> select() {
        List<String> known = scenarios.stream().map(Scenario::name).toList();
        for (String name : names) {
            if (!known.contains(name)) {
                throw new ParameterException(
                        line, "unknown scenario \"" + name + "\"; choose from " + String.join(", ", known));
            }
        }
        return scenarios.stream()
                .filter(scenario -> names.isEmpty() ? !scenario.onlyWhenNamed() : names.contains(scenario.name()))
                .collect(Collectors.toCollection(ArrayList::new));
    }

    private Path outputDirectory() throws IOException {
        String time = DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").format(LocalDateTime.now(ZoneId.systemDefault()));
        Path directory = output == null ? sourceTree.resolve("bench/results").resolve(time) : output;
        if (Files.exists(directory)) {
            try (Stream<Path> files = Files.list(directory)) {
                if (files.findAny().isPresent()) {
                    throw new ParameterException(
                            line, directory + " is not empty; choose another directory with --out");
                }
            }
        }
        return directory;
    }

    private void report(Path directory) throws IOException {
        line.getOut().println("Report: " + Report.write(Results.read(directory), directory));
    }
}
