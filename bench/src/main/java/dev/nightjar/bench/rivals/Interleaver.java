/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.HdrHistogram.Histogram;

/** Gives clusters their load in alternating time slices, so that a change in the machine's speed affects them alike. */
final class Interleaver {
    private static final int WARM_UP_SLICES = 15;
    private static final int MEASURED_SLICES = 10;

    /**
     * The load of one cluster, and the row that reports it.
     *
     * @param unitsPerOperation what one operation adds to the throughput, such as the events of a put
     */
    record Entry(Contender contender, String row, String unit, int unitsPerOperation, Load load) {}

    private Interleaver() {}

    /**
     * Warms up with all groups before it measures the first.
     *
     * @param groups the entries of a group take turns
     */
    static void measure(Trial trial, String section, List<List<Entry>> groups)
            throws IOException, InterruptedException {
        Scale scale = trial.scale();
        for (List<Entry> group : groups) {
            alternate(group, scale.pick(1, WARM_UP_SLICES), scale);
        }
        for (List<Entry> group : groups) {
            for (Map.Entry<Entry, Measurement> result :
                    alternate(group, scale.pick(2, MEASURED_SLICES), scale).entrySet()) {
                Entry entry = result.getKey();
                Measurement total = result.getValue();
                Row.Builder row = Row.named(entry.row()).section(section).measured(total, entry.unit());
                if (total.peakMemory() != null) {
                    row.memory(total.peakMemory()
                            .dividedBy(entry.contender().members().size()));
                }
                trial.report(entry.contender().label(), row);
            }
        }
    }

    /** Gives each cluster a number of time slices, and returns their sums. */
    private static Map<Entry, Measurement> alternate(List<Entry> group, int slices, Scale scale)
            throws InterruptedException {
        Duration slice = Duration.ofMillis(scale.pick(100, 1_000));
        Map<Entry, Measurement> totals = new LinkedHashMap<>();
        List<Entry> order = group;
        for (int i = 0; i < slices; i++) {
            for (Entry next : order) {
                try (Meter meter = new Meter(next.contender().members())) {
                    Histogram latency = next.load().runFor(slice);
                    long units = latency.getTotalCount() * next.unitsPerOperation();
                    totals.merge(next, meter.stop(units, latency), Measurement::plus);
                } catch (RuntimeException e) {
                    throw new IllegalStateException(next.contender().label() + ", " + next.row(), e);
                }
            }
            order = order.reversed(); // so that a cluster's background work does not always slow the same neighbor
        }
        return totals;
    }
}
