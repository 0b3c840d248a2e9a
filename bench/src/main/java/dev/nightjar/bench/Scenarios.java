/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import dev.nightjar.bench.client.ClientRecoveryScenario;
import dev.nightjar.bench.client.ClientSpeedScenario;
import dev.nightjar.bench.everyday.EverydayScenario;
import dev.nightjar.bench.everyday.SteadyEverydayScenario;
import dev.nightjar.bench.kv.KvScenarios;
import dev.nightjar.bench.large.LargeStoreScenario;
import dev.nightjar.bench.recovery.FailoverScenario;
import dev.nightjar.bench.recovery.RestartScenario;
import dev.nightjar.bench.replica.ReplicaScenario;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.rivals.PatternsScenario;
import dev.nightjar.bench.rivals.RivalsScenario;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.standby.HarmScenario;
import dev.nightjar.bench.standby.PromotionScenario;
import dev.nightjar.bench.standby.StandbyScenario;
import dev.nightjar.bench.watch.FanOutScenario;
import dev.nightjar.bench.watch.KubernetesScenario;
import dev.nightjar.bench.watch.SlowWatcherScenario;
import dev.nightjar.bench.watch.TenMillionScenario;
import dev.nightjar.bench.watch.WatcherScalingScenario;
import java.util.ArrayList;
import java.util.List;

/** The list of all scenarios. */
final class Scenarios {
    private Scenarios() {}

    /** Returns the scenarios in the order in which they run. */
    static List<Scenario> all() {
        List<Scenario> all = new ArrayList<>();
        all.addAll(List.of(new EverydayScenario(), new SteadyEverydayScenario()));
        all.addAll(KvScenarios.all());
        all.addAll(List.of(
                new FanOutScenario(Row.Phase.WARM),
                new FanOutScenario(Row.Phase.STEADY),
                new WatcherScalingScenario(),
                new TenMillionScenario(),
                new SlowWatcherScenario(),
                new KubernetesScenario(),
                new RestartScenario(),
                new FailoverScenario(),
                new LargeStoreScenario(),
                new ReplicaScenario(),
                new StandbyScenario(),
                new HarmScenario(),
                new PromotionScenario(),
                new RivalsScenario(List.of()),
                new PatternsScenario(List.of()),
                new ClientSpeedScenario(),
                new ClientRecoveryScenario()));
        return all;
    }
}
