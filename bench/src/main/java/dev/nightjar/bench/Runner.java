/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.report.Report;
import dev.nightjar.bench.result.ResultWriter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.TimeLimitException;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.FileSystemException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToIntFunction;

/** Runs scenarios on the targets in turn, saves their rows and prints the progress. */
final class Runner {
    private final List<Target> targets;
    private final Scale scale;
    private final ToIntFunction<Scenario> rounds;
    private final ResultWriter results;
    private final PrintWriter out;

    /** Round 0 is the warm-up of a repeated scenario. */
    private record Step(Scenario scenario, Target target, int round, int rounds) {
        String label() {
            String suffix = round == 0 ? ", warm-up" : ", round " + round;
            String where = scenario.sideBySide() ? "" : " on " + target.label();
            return scenario.name() + where + (scenario.repeated() || rounds > 1 ? suffix : "");
        }
    }

    Runner(List<Target> targets, Scale scale, ToIntFunction<Scenario> rounds, ResultWriter results, PrintWriter out) {
        this.targets = targets;
        this.scale = scale;
        this.rounds = rounds;
        this.results = results;
        this.out = out;
    }

    /** Returns the number of trials that failed. */
    int run(List<Scenario> scenarios) throws IOException, InterruptedException {
        List<Step> steps = plan(scenarios);
        Duration left =
                steps.stream().map(step -> step.scenario().estimate(scale)).reduce(Duration.ZERO, Duration::plus);
        int failures = 0;
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            out.printf(
                    "[%d/%d] %s (about %d:%02d left)%n",
                    i + 1, steps.size(), step.label(), left.toMinutes(), left.toSecondsPart());
            if (!run(step)) {
                failures++;
            }
            left = left.minus(step.scenario().estimate(scale));
        }
        return failures;
    }

    private List<Step> plan(List<Scenario> scenarios) throws IOException {
        List<Step> steps = new ArrayList<>();
        List<String> leftOut = new ArrayList<>();
        List<Target> order = targets;
        for (Scenario scenario : scenarios) {
            if (scenario.localOnly() && !targets.stream().allMatch(Target::isLocal)) {
                leftOut.add(scenario.name());
                continue;
            }
            int first = scenario.repeated() && scale != Scale.QUICK ? 0 : 1;
            int last = rounds.applyAsInt(scenario);
            for (int round = first; round <= last; round++) {
                // Nightjar is the first of the local targets.
                for (Target target : scenario.nightjarOnly() || scenario.sideBySide() ? targets.subList(0, 1) : order) {
                    steps.add(new Step(scenario, target, round, last));
                }
                order = order.reversed(); // so that no target is always first
            }
        }
        if (!leftOut.isEmpty()) {
            note("Left out, because they need servers of their own: " + String.join(", ", leftOut) + ".");
        }
        return steps;
    }

    private boolean run(Step step) throws IOException, InterruptedException {
        try (Trial trial = new Trial(
                step.target(),
                targets,
                scale,
                step.round() == 0,
                (label, row) -> print(step, results.add(label, row)))) {
            step.scenario().run(trial);
            return true;
        } catch (TimeLimitException e) {
            note("Did not finish in time: " + step.label() + ": " + e.getMessage() + ".");
            return true;
        } catch (IOException | RuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException(); // Ctrl-C also ends local servers, which fails their requests
            }
            StringBuilder message = new StringBuilder("FAILED: " + step.label() + ": " + describe(e));
            for (Throwable suppressed : e.getSuppressed()) {
                message.append("; ").append(describe(suppressed));
            }
            note(message.toString());
            return false;
        }
    }

    /** Returns the message of an exception, with that of its root cause, which gRPC leaves out. */
    static String describe(Throwable failure) {
        Throwable root = failure;
        while (root.getCause() != null) {
            root = root.getCause();
        }
        String message = failure.getMessage() == null || failure instanceof FileSystemException
                ? failure.toString()
                : failure.getMessage();
        return root.getMessage() == null || message.contains(root.getMessage())
                ? message
                : message + ": " + root.getMessage();
    }

    private void note(String text) throws IOException {
        out.println(text);
        results.note(text);
    }

    private void print(Step step, Row row) {
        out.println("    " + (step.scenario().sideBySide() ? row.target() + ": " : "") + Report.summary(row));
    }
}
