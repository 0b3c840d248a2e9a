/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.bench.driver.Memory;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.ResultWriter;
import dev.nightjar.bench.result.Results;
import dev.nightjar.bench.result.Row;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReportTest {
    @TempDir
    Path directory;

    @Test
    void report_shows_wins_losses_and_missing_values() throws IOException {
        ResultWriter results = writer("A", "B");
        results.add("B", puts(1_000).headline(Metric.OPERATIONS_PER_SECOND));
        results.add("A", puts(2_500).headline(Metric.OPERATIONS_PER_SECOND));
        results.add(
                "A", Row.named("Time to recover from a crash").figure(3, "s").headline(Metric.FIGURE));
        results.add(
                "B", Row.named("Time to recover from a crash").figure(2, "s").headline(Metric.FIGURE));
        results.add("A", Row.named("Unfinished").figure(1, "s").headline(Metric.FIGURE));

        assertThat(Report.write(Results.read(directory), directory))
                .content(StandardCharsets.UTF_8)
                .contains(
                        "| Put, puts/s | 2,500 | 1,000 | 2.5× |",
                        "| Put | 400 | 1,000 | 0.40× |",
                        "| Time to recover from a crash, s | 3.00 | 2.00 | 1.5× |",
                        "| Unfinished, s | 1.00 | n/a | n/a |");
        assertThat(directory.resolve("summary.svg"))
                .content(StandardCharsets.UTF_8)
                .contains("Time to recover from a crash", "2.5× better", "1.5× worse")
                .doesNotContain("Unfinished");
    }

    @Test
    void samples_show_growth_and_keep_a_run_that_ended_early() throws IOException {
        ResultWriter results = writer("A", "B");
        for (int round = 1; round <= 2; round++) {
            for (int i = 1; i <= 10; i++) {
                results.add("A", Row.named("Aging").size(i, "seconds").sample(Map.of("Flat", 7.0, "Leak", 2.0 * i)));
            }
        }
        results.add("B", Row.named("Aging").size(1, "seconds").sample(Map.of("Only B", 1.0)));

        assertThat(Report.write(Results.read(directory), directory))
                .content(StandardCharsets.UTF_8)
                .contains("| Flat | 7.00 | 7.00 | 1.00 | n/a | n/a | n/a |", "| Leak | 7.00 | 19.0 | 2.71 |");
        assertThat(directory.resolve("aging.svg"))
                .content(StandardCharsets.UTF_8)
                .contains("Leak", "Only B");
    }

    @Test
    void sections_come_first_with_medians_and_ranges() throws IOException {
        ResultWriter results = writer("A", "B");
        for (int seconds : List.of(9, 1, 2)) {
            results.add("A", puts(100L * seconds));
            results.add("A", start(seconds));
        }
        results.add("B", start(3));
        results.add("B", start(5));

        assertThat(Report.write(Results.read(directory), directory))
                .content(StandardCharsets.UTF_8)
                .containsSubsequence(
                        "## Recovery",
                        "| Start, s | 2.00 (1.00–9.00) | 4.00 (3.00–5.00) | 0.50× | 3 and 2 |",
                        "## Throughput",
                        "| Put, puts/s | 200 (100–900) | n/a | n/a |")
                .containsOnlyOnce("| Start, s");
        assertThat(directory.resolve("recovery.svg"))
                .content(StandardCharsets.UTF_8)
                .contains("2.0× better");
    }

    @Test
    void same_results_yield_the_same_files() throws IOException {
        ResultWriter results = writer("A", "B");
        for (String target : List.of("A", "B")) {
            results.add(target, puts(1_000).headline(Metric.RESIDENT_MIB));
            results.add(target, puts(1_000).size(10, "keys"));
            results.add(target, puts(900).size(100, "keys"));
        }
        Path again = Files.createDirectory(directory.resolve("again"));

        Report.write(Results.read(directory), directory);
        Report.write(Results.read(directory), again);

        for (String file :
                List.of("report.md", "summary.svg", "throughput.svg", "latency.svg", "memory.svg", "scaling-put.svg")) {
            assertThat(again.resolve(file)).hasSameBinaryContentAs(directory.resolve(file));
        }
    }

    @Test
    @Tag("full")
    void published_reports_match_their_raw_results() throws IOException {
        List<Path> runs;
        try (Stream<Path> directories = Files.list(Path.of("published"))) {
            runs = directories.toList();
        }

        assertThat(runs).isNotEmpty();
        for (Path published : runs) {
            assertThat(Report.write(Results.read(published), directory))
                    .as("regenerate it with bench/run --report bench/" + published)
                    .usingCharset(StandardCharsets.UTF_8)
                    .hasSameTextualContentAs(published.resolve("report.md"), StandardCharsets.UTF_8);
        }
    }

    private ResultWriter writer(String... targets) throws IOException {
        Map<String, String> versions = new LinkedHashMap<>();
        Stream.of(targets).forEach(target -> versions.put(target, "1.0"));
        return new ResultWriter(directory, Map.of(), versions);
    }

    private static Row.Builder start(int seconds) {
        return Row.named("Start").section("Recovery").figure(seconds, "s").headline(Metric.FIGURE);
    }

    private static Row.Builder puts(long count) {
        Histogram latency = Load.newHistogram();
        latency.recordValue(1_000_000);
        Duration second = Duration.ofSeconds(1);
        return Row.named("Put")
                .measured(
                        new Measurement(count, latency, second, second, second, new Memory(1 << 20, 1 << 20)), "puts");
    }
}
