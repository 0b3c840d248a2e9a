/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Progress for a client that reads as fast as a key is written, but 20 events late. Watcher 0 is idle, and 1 is busy. */
class WatchBacklogProgressTest {
    private static final int LAG = 20;
    private static final int REQUESTS = 10;

    /** Each response has one event, even in a catch-up. */
    private static final WatchLimits LIMITS = new WatchLimits(
            WatchLimits.DEFAULT.historyBytes(),
            WatchLimits.Dispatch.DEFAULT,
            WatchLimits.CatchUp.DEFAULT,
            WatchLimits.Revision.DEFAULT,
            new WatchLimits.Stream(1, 1 << 20, 1, 0),
            Duration.ofSeconds(1),
            Duration.ZERO);

    private final List<String> responses = new ArrayList<>();

    @ParameterizedTest
    @CsvSource({
        "1024, s progress, s -1 progress",
        "1024, s create future start=1000000; s progress, s 0 progress",
        "1024, s progress; put other; s create new id=9; s cancel 9, s (1|-1) progress",
        "1024, wait 1200, s 0 progress",
        "0, s progress, s 0 progress",
        "0, wait 1200, s 0 progress"
    })
    void each_request_and_period_gets_a_notification(int queueSize, String commands, String expected) {
        WatchScript script = fallBehind(queueSize);
        for (int i = 0; i < REQUESTS; i++) {
            List.of(commands.split("; ", -1)).forEach(script::execute);
            keepUp(script, 3);
        }
        keepUp(script, LAG);

        assertThat(responses).filteredOn(line -> line.matches(expected + ".*")).hasSize(REQUESTS);
    }

    @Test
    void idle_watcher_is_notified_of_a_compaction() {
        WatchScript script = fallBehind(1024);
        script.execute("compact 10");
        keepUp(script, LAG);

        assertThat(responses).contains("s 0 progress @10");
    }

    @Test
    void requests_beyond_the_limit_share_a_response() {
        WatchScript script = fallBehind(1024);
        for (int i = 0; i < 100; i++) {
            script.check("> put busy\n> s progress\n");
        }
        keepUp(script, 200);

        assertThat(responses)
                .filteredOn(line -> line.contains("progress"))
                .hasSize(1 + ProgressNotifier.MAX_WAITING_REQUESTS)
                .endsWith("s -1 progress @121");
    }

    private static WatchScript fallBehind(int queueSize) {
        WatchScript script = new WatchScript(LIMITS, LIMITS.historyBytes(), queueSize);
        script.check("""
                > s create idle progress
                s 0 created @1
                > s create busy
                s 1 created @1
                > s allow 0
                """);
        script.puts(LAG, _ -> "busy");
        script.run();
        return script;
    }

    /** Writes and reads events one by one, and fails if notifications starve them. */
    private void keepUp(WatchScript script, int events) {
        for (int i = 0; i < events; i++) {
            script.execute("put busy");
            script.run();
            long sent = script.counters().events;
            for (int reads = 0; script.counters().events == sent; reads++) {
                assertThat(reads).isLessThan(3);
                script.execute("s allow 1");
                script.run();
            }
        }
        responses.addAll(script.takeOutput());
    }
}
