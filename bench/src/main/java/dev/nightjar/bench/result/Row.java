/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.result;

import dev.nightjar.bench.driver.Memory;
import dev.nightjar.bench.load.Measurement;
import java.time.Duration;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * One measurement of one target. Reports compare the rows of different targets that have the same {@link #title}.
 * Rows with the same title and target are rounds of one measurement.
 *
 * @param section the heading of a separate table at the start of the report; the row is shown there instead of in the
 *     common tables
 * @param size the position on a scaling curve, which consists of the rows with the same name
 * @param unit what an operation is, in the plural
 * @param headline the metrics that the summary chart shows
 * @param sample the values of several time series at {@code size}, by name and unit; such a row has no other values
 */
public record Row(
        String target,
        String name,
        @Nullable String section,
        @Nullable Phase phase,
        @Nullable Size size,
        @Nullable String unit,
        @Nullable String figureUnit,
        Map<Metric, Double> values,
        Set<Metric> headline,
        @Nullable Map<String, Double> sample) {

    public enum Phase {
        /** The first seconds of load after the server has started. */
        COLD,
        /** After some seconds of the same load. */
        WARM,
        /** After minutes of the same load, when a JVM has finished compiling. */
        STEADY
    }

    /** A number of things, such as 1,000 "keys". */
    public record Size(long count, String unit) {}

    /** Starts a row with a short name that is unique across scenarios, such as "Put, 100 clients". */
    public static Builder named(String name) {
        return new Builder(name);
    }

    /** Returns a text as part of a file name. */
    public static String slug(String text) {
        return text.toLowerCase(Locale.ROOT)
                .replace(",", "")
                .replaceAll("[^a-z0-9]+", " ")
                .strip()
                .replace(' ', '-');
    }

    /** Returns the name with size and phase. */
    public String title() {
        return name
                + (size == null ? "" : String.format(Locale.ROOT, ", %,d %s", size.count(), size.unit()))
                + (phase == null ? "" : " (" + phase.name().toLowerCase(Locale.ROOT) + ")");
    }

    /** Collects the parts of a row, all of which are optional. */
    public static final class Builder {
        private static final double NANOS_PER_MILLI = 1e6;
        private static final double BYTES_PER_MIB = 1 << 20;

        private final String name;
        private final Map<Metric, Double> values = new EnumMap<>(Metric.class);
        private final Set<Metric> headline = EnumSet.noneOf(Metric.class);
        private @Nullable String section;
        private @Nullable Phase phase;
        private @Nullable Size size;
        private @Nullable String unit;
        private @Nullable String figureUnit;
        private @Nullable Histogram latency;
        private @Nullable Map<String, Double> sample;

        private Builder(String name) {
            this.name = name;
        }

        public Builder section(String section) {
            this.section = section;
            return this;
        }

        public Builder phase(Phase phase) {
            this.phase = phase;
            return this;
        }

        /** Makes the row a point of a scaling curve.  */
        public Builder size(long count, String unit) {
            size = new Size(count, unit);
            return this;
        }

        /** Adds throughput, latency, CPU time and memory, for operations such as "puts". */
        public Builder measured(Measurement measurement, String unit) {
            this.unit = unit;
            double nanos = (double) measurement.elapsed().toNanos();
            long operations = measurement.operations();
            if (operations > 0) {
                values.put(Metric.OPERATIONS_PER_SECOND, operations * 1e9 / nanos);
                if (measurement.serverCpu() != null) {
                    values.put(Metric.SERVER_CPU_MICROS, measurement.serverCpu().toNanos() / 1e3 / operations);
                }
            }
            int processors = Runtime.getRuntime().availableProcessors();
            values.put(
                    Metric.GENERATOR_CPU_PERCENT,
                    100.0 * measurement.generatorCpu().toNanos() / nanos / processors);
            if (measurement.peakMemory() != null) {
                memory(measurement.peakMemory());
            }
            return latency(measurement.latency());
        }

        /** Adds percentiles of a histogram of nanoseconds, unless it is empty. */
        public Builder latency(Histogram nanos) {
            if (nanos.getTotalCount() > 0) {
                latency = nanos;
                values.put(Metric.P50_MILLIS, nanos.getValueAtPercentile(50) / NANOS_PER_MILLI);
                values.put(Metric.P99_MILLIS, nanos.getValueAtPercentile(99) / NANOS_PER_MILLI);
                values.put(Metric.MAX_MILLIS, nanos.getMaxValue() / NANOS_PER_MILLI);
            }
            return this;
        }

        public Builder memory(Memory memory) {
            values.put(Metric.RESIDENT_MIB, memory.totalBytes() / BYTES_PER_MIB);
            values.put(Metric.ANONYMOUS_MIB, memory.anonymousBytes() / BYTES_PER_MIB);
            values.put(Metric.FILE_MIB, memory.fileBytes() / BYTES_PER_MIB);
            return this;
        }

        /** Adds the value that the row's name describes. Less must be better. */
        public Builder figure(double value, String unit) {
            values.put(Metric.FIGURE, value);
            figureUnit = unit;
            return this;
        }

        /** Adds a duration as the figure, in seconds. */
        public Builder figure(Duration duration) {
            return figure(duration.toNanos() / 1e9, "s");
        }

        /** Makes the row a sample of time series, which needs a {@link #size} in seconds. */
        public Builder sample(Map<String, Double> series) {
            sample = new LinkedHashMap<>(series);
            return this;
        }

        /** Selects metrics for the summary chart, which has space for one or two of each scenario. */
        public Builder headline(Metric... metrics) {
            headline.addAll(List.of(metrics));
            return this;
        }

        Optional<Histogram> histogram() {
            return Optional.ofNullable(latency);
        }

        Row build(String target) {
            return new Row(
                    target,
                    name,
                    section,
                    phase,
                    size,
                    unit,
                    figureUnit,
                    new EnumMap<>(values),
                    EnumSet.copyOf(headline),
                    sample);
        }
    }
}
