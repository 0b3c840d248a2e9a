/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.result;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Map;
import java.util.Optional;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogWriter;

/** Writes results to the output directory as they arrive, so that an aborted run keeps them. Not thread-safe. */
public final class ResultWriter {
    private final Path directory;
    private final Results results;

    public ResultWriter(Path directory, Map<String, String> environment, Map<String, String> targets)
            throws IOException {
        this.directory = directory;
        results = new Results(environment, targets, new ArrayList<>(), new ArrayList<>());
        Files.createDirectories(directory.resolve("histograms"));
        results.write(directory);
    }

    /** Adds a row, and writes its latencies as an HdrHistogram log with one interval for each round. */
    public Row add(String target, Row.Builder builder) throws IOException {
        Row row = builder.build(target);
        results.rows().add(row);
        results.write(directory);
        Optional<Histogram> histogram = builder.histogram();
        if (histogram.isPresent()) {
            Path file = directory.resolve("histograms").resolve(Row.slug(row.title() + " " + target) + ".hlog");
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            HistogramLogWriter log = new HistogramLogWriter(bytes);
            if (!Files.exists(file)) {
                log.outputLogFormatVersion();
                log.outputComment(row.title() + ", " + target + "; values in nanoseconds");
                log.outputLegend();
            }
            log.outputIntervalHistogram(0, 0, histogram.get());
            log.close();
            Files.write(file, bytes.toByteArray(), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
        return row;
    }

    public void note(String text) throws IOException {
        results.notes().add(text);
        results.write(directory);
    }
}
