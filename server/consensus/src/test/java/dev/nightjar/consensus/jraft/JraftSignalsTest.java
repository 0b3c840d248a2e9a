/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import jdk.jfr.consumer.RecordingStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JraftSignalsTest {
    private static final MemberId SELF = new MemberId(7);

    @TempDir
    Path directory;

    @Test
    void jfr_can_sample_threads_while_a_member_runs() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        ConsensusConfig config = ConsensusConfig.of(
                SELF, List.of(SELF), directory.resolve("wal"), directory.resolve("snap"), System::nanoTime);
        CountDownLatch sampled = new CountDownLatch(1);
        try (Consensus _ = JraftConsensus.start(config, machine, Transport.none());
                RecordingStream profile = new RecordingStream()) {
            machine.awaitLeading();
            profile.enable("jdk.ExecutionSample").withPeriod(Duration.ofMillis(10));
            profile.onEvent("jdk.ExecutionSample", _ -> sampled.countDown());
            profile.startAsync();
            long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
            while (sampled.getCount() > 0 && System.nanoTime() < end) {
                Thread.onSpinWait(); // gives the profiler a running thread to sample
            }
        }
        assertThat(sampled.getCount()).isZero();
    }
}
