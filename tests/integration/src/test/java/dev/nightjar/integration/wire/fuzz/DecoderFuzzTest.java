/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies that no input makes a decoder throw unexpectedly, stop the server, or exceed the limits of
 * {@link CostOracle}.
 */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 1, unit = TimeUnit.DAYS) // the Jazzer process has its own timeout, based on the length of the run
@Tag("fuzz")
class DecoderFuzzTest {
    /** System property: a file with one input, to run instead of fuzzing. */
    static final String REPLAY_PROPERTY = "nightjar.fuzz.replay";

    /** System property: how long to fuzz each target. */
    private static final String SECONDS_PROPERTY = "nightjar.fuzz.seconds";

    /** The default is a number of inputs, so that a busy machine tests as much as an idle one. */
    private static final int DEFAULT_RUNS = 250;

    private static final Logger LOG = LoggerFactory.getLogger(DecoderFuzzTest.class);

    @Test
    void grpc() throws IOException {
        fuzz("grpc", "io.netty.handler.codec.http2.DefaultHttp2FrameReader");
    }

    @Test
    void json() throws IOException {
        fuzz("json", "dev.nightjar.gateway.Gateway");
    }

    @Test
    void websocket() throws IOException {
        fuzz("websocket", "io.netty.handler.codec.http.websocketx.WebSocket08FrameDecoder");
    }

    @Test
    void peer() throws IOException {
        fuzz("peer", "dev.nightjar.consensus.jraft.rpc.PeerMessages");
    }

    private static void fuzz(String target, String decoder) throws IOException {
        var jazzer = new JazzerProcess(target);
        String replay = System.getProperty(REPLAY_PROPERTY);
        if (replay != null) {
            jazzer.replay(Path.of(replay));
            return;
        }
        long seed = Seeds.seed();
        LOG.info("fuzzing {} with -D{}={}", target, Seeds.PROPERTY, seed);
        long seconds = Long.getLong(SECONDS_PROPERTY, 0);
        String stopOption = seconds > 0 ? "-max_total_time=" + seconds : "-runs=" + DEFAULT_RUNS;
        String output = jazzer.fuzz(seed, stopOption, Duration.ofMinutes(9).plusSeconds(seconds));
        output.lines().filter(line -> line.matches("#\\d+\\s+(INITED|DONE) .*")).forEach(LOG::info);

        assertThat(output.lines().filter(line -> line.contains("Failed to instrument")))
                .isEmpty();
        assertThat(output.lines().anyMatch(line -> line.contains("Instrumented " + decoder + " ")))
                .as("%s was loaded and instrumented", decoder)
                .isTrue();
        assertThat(coverage(output, "DONE"))
                .as("edges covered after mutation, compared with the seeds alone")
                .isGreaterThan(coverage(output, "INITED"));
    }

    private static int coverage(String output, String stage) {
        Matcher line = Pattern.compile(stage + " +cov: (\\d+)").matcher(output);
        assertThat(line.find()).as("libFuzzer's %s line", stage).isTrue();
        return Integer.parseInt(line.group(1));
    }
}
