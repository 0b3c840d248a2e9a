/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import dev.nightjar.bench.kv.KvScenarios;
import dev.nightjar.bench.scenario.Scenario;
import java.util.ArrayList;
import java.util.List;

/** The list of all scenarios. */
final class Scenarios {
    private Scenarios() {}

    /** Returns the scenarios in the order in which they run. */
    static List<Scenario> all() {
        List<Scenario> all = new ArrayList<>();
        all.addAll(KvScenarios.all());
        return all;
    }
}
