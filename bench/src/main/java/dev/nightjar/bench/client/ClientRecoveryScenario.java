/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.client;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** Kills or stops one of three members while both libraries write, so that they see the same election. */
public final class ClientRecoveryScenario implements Scenario {
    private static final int MEMBERS = 3;
    private static final int PUTS_PER_SECOND = 50;
    private static final Duration STALL = Duration.ofMillis(250);

    @Override
    public String name() {
        return "client-recovery";
    }

    @Override
    public String description() {
        return "Time that NightjarClient and jetcd need to recover from a killed or hung member";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(20, 50, 150));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean onlyWhenNamed() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Cluster cluster = trial.open(MEMBERS);
        for (boolean hung : List.of(false, true)) {
            for (boolean leader : List.of(false, true)) {
                Member victim = cluster.members().get((cluster.leader() + (leader ? 0 : 1)) % MEMBERS);
                measure(trial, cluster, victim, hung, (hung ? "Hung " : "Killed ") + (leader ? "leader" : "follower"));
                victim.kill();
                victim.start();
                victim.awaitReady();
            }
        }
    }

    private static void measure(Trial trial, Cluster cluster, Member victim, boolean hung, String fault)
            throws IOException, InterruptedException {
        List<URI> urls = cluster.members().stream().map(Member::clientUrl).toList();
        String key = cluster.key("key").toStringUtf8();
        Duration limit = Duration.ofSeconds(trial.scale().pick(1, 10, 60));
        long quietNanos = TimeUnit.MILLISECONDS.toNanos(trial.scale().pick(500, 2000));
        try (Library nightjar = Library.Nightjar.connect(urls, victim.clientUrl());
                Library jetcd = Library.Jetcd.connect(urls)) {
            List<Writer> writers = List.of(new Writer(nightjar), new Writer(jetcd));
            for (Writer writer : writers) {
                Load.closedLoop(MEMBERS, (_, _) -> writer.library.put(key, ""))
                        .run(trial.scale().pick(10, 200));
            }
            try (var _ = writers.getFirst().start(key);
                    var _ = writers.getLast().start(key)) {
                long start = System.nanoTime();
                if (hung) {
                    victim.suspend();
                } else {
                    victim.kill();
                }
                do {
                    Delays.waitFor(STALL);
                } while (System.nanoTime() - start < limit.toNanos()
                        && !writers.stream().allMatch(writer -> writer.isQuiet(start, quietNanos)));
                for (Writer writer : writers) {
                    trial.report(Row.named(
                                    fault + ", recovery (limit " + limit.toSeconds() + " s), " + writer.library.name())
                            .figure(
                                    writer.isQuiet(start, quietNanos)
                                            ? Duration.ofNanos(writer.outageNanos(start))
                                            : limit));
                }
            }
        }
    }

    /** Puts at a fixed rate, and notes when a put last failed or stalled. */
    private static final class Writer {
        private final Library library;
        private final AtomicLong lastFailureNanos = new AtomicLong(System.nanoTime());

        Writer(Library library) {
            this.library = library;
        }

        Load.Run start(String key) {
            return Load.paced(
                            PUTS_PER_SECOND,
                            (_, _) -> library.put(key, "")
                                    .orTimeout(STALL.toNanos(), TimeUnit.NANOSECONDS)
                                    .exceptionally(
                                            _ -> lastFailureNanos.accumulateAndGet(System.nanoTime(), Math::max)))
                    .start();
        }

        long outageNanos(long faultNanos) {
            return Math.max(0, lastFailureNanos.get() - faultNanos);
        }

        boolean isQuiet(long faultNanos, long quietNanos) {
            return System.nanoTime() - faultNanos - outageNanos(faultNanos) >= quietNanos;
        }
    }
}
