/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.kv.ThroughputScenario.Kind;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row.Phase;
import dev.nightjar.bench.scenario.Scenario;
import java.util.List;
import java.util.Map;

/** The key-value scenarios. */
public final class KvScenarios {
    private KvScenarios() {}

    public static List<Scenario> all() {
        Metric throughput = Metric.OPERATIONS_PER_SECOND;
        Map<Phase, Metric> warm = Map.of(Phase.WARM, throughput);
        Map<Phase, Metric> both = Map.of(Phase.COLD, throughput, Phase.WARM, throughput);
        return List.of(
                new ThroughputScenario("put-1", Kind.PUT, 1, 1, warm),
                new ThroughputScenario("put-100", Kind.PUT, 100, 1, warm),
                new ThroughputScenario("cluster-put-1", Kind.PUT, 1, 3, warm),
                new ThroughputScenario("cluster-put-100", Kind.PUT, 100, 3, both),
                new SteadyPutScenario(1),
                new SteadyPutScenario(100),
                new ThroughputScenario("get", Kind.GET, 100, 1, warm),
                new ThroughputScenario("range", Kind.RANGE, 10, 1, warm),
                new ThroughputScenario("txn", Kind.TXN, 100, 1, warm),
                new MemoryScenario());
    }
}
