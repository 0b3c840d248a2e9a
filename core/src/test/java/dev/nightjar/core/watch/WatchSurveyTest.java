/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.watch.model.WatchCreate;
import dev.nightjar.core.watch.model.WatchLimits;
import dev.nightjar.core.watch.model.WatchOptions;
import dev.nightjar.core.watch.model.WatcherState;
import dev.nightjar.core.watch.stats.WatchSurvey;
import dev.nightjar.core.watch.stats.WatchSurvey.WatchTotals;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** What an operator is shown of the watchers, and that looking at them comes in short tasks. */
class WatchSurveyTest {
    private final WatchScript script = new WatchScript();

    private WatchSurvey survey(int most) {
        return survey(script, most);
    }

    /** Runs no more of the loop than it takes. */
    private static WatchSurvey survey(WatchScript script, int most) {
        CompletableFuture<WatchSurvey> result = script.watchable().survey(most);
        while (!result.isDone()) {
            assertThat(script.loop().runOne()).isTrue();
        }
        return result.join();
    }

    /** "id state next/lag" */
    private static List<String> lines(WatchSurvey survey, int most) {
        return survey.slowest(most).stream()
                .map(watcher -> watcher.request().watchId() + " " + watcher.state() + " "
                        + watcher.request().startRevision() + "/" + watcher.lag())
                .toList();
    }

    @Test
    void a_watcher_whose_stream_takes_nothing_lags_and_comes_first() {
        script.check("""
                > s create a
                s 0 created @1
                > s create b
                s 1 created @1
                > s create c
                s 2 created @1
                > s room 0
                > put b 2
                > put x 3
                > put a 4
                """);
        WatchSurvey survey = survey(10);
        assertThat(lines(survey, 10)).containsExactly("1 VICTIM 2/3", "0 VICTIM 4/1", "2 SYNCED 5/0");
        assertThat(lines(survey, 1)).containsExactly("1 VICTIM 2/3");
        assertThat(survey.lag(1)).isEqualTo(3);
        assertThat(survey.lag(0.5)).isEqualTo(1);
        assertThat(survey.totals()).isEqualTo(new WatchTotals(1, 3, 0, 2, 0));
    }

    @Test
    void a_watcher_that_waits_for_history_lags() {
        WatchScript small = new WatchScript(WatchLimits.DEFAULT, Change.OVERHEAD_BYTES);
        small.puts(5, _ -> "a");
        small.check("""
                > hold
                > s create a start=2
                s 0 created @6
                """);
        // The reader of the history does not come to its turn.
        assertThat(lines(survey(small, 1), 1)).containsExactly("0 UNSYNCED 2/5");
        assertThat(survey(small, 1).totals()).isEqualTo(new WatchTotals(1, 1, 1, 0, 0));
        small.run();
        assertThat(lines(survey(small, 1), 1)).containsExactly("0 SYNCED 7/0");
    }

    @Test
    void a_watcher_is_shown_as_its_client_could_create_it_anew() {
        script.check("""
                > s create k/ to=k0 id=7 prev nodelete
                s 7 created @1
                > s create k to=\\x00 progress noput
                s 0 created @1
                > s create a to=c fragment
                s 1 created @1
                > s create -
                s 2 created @1
                """);
        assertThat(survey(10).slowest(10))
                .extracting(watcher -> {
                    WatchCreate request = watcher.request();
                    return request.watchId() + " " + text(request.key()) + "-" + text(request.rangeEnd()) + " "
                            + request.options();
                })
                .containsExactlyInAnyOrder(
                        "7 k/-k0 " + new WatchOptions(false, false, true, true, false),
                        "0 k-\\x00 " + new WatchOptions(true, true, false, false, false),
                        "1 a-c " + new WatchOptions(false, false, false, false, true),
                        "2 \\x00- " + new WatchOptions(false, false, false, false, false));
    }

    private static String text(byte[] bytes) {
        return MemoryStore.text(ByteString.copyFrom(bytes));
    }

    @Test
    void many_watchers_are_looked_at_in_short_tasks_while_they_come_and_go() {
        int count = 5 * StatsCollector.MAX_VISITS_PER_STEP;
        WatchStream stream = script.stream("s");
        WatchCreate request = create("a", 0);
        for (int i = 0; i < count; i++) {
            stream.create(request);
        }
        script.sink("s").room(0);
        script.puts(1, _ -> "a");
        script.run();
        assertThat(script.counters().watchers(WatcherState.VICTIM)).isEqualTo(count);

        CompletableFuture<WatchSurvey> result = script.watchable().survey(count);
        int tasks = 0;
        while (!result.isDone()) {
            assertThat(script.loop().runOne()).isTrue();
            tasks++;
            stream.cancel(count - tasks); // among those not looked at yet, or just now
            stream.cancel(tasks);
            stream.create(request);
        }
        assertThat(tasks).isGreaterThanOrEqualTo(count / StatsCollector.MAX_VISITS_PER_STEP);
        assertThat(result.join().slowest(count))
                .hasSizeBetween(count - 2 * tasks, count)
                .extracting(watcher -> watcher.request().watchId())
                .doesNotHaveDuplicates();
    }

    @Test
    void two_surveys_at_a_time_do_not_disturb_each_other() {
        script.check("""
                > s create a
                s 0 created @1
                > s room 0
                > put a 2
                """);
        CompletableFuture<WatchSurvey> first = script.watchable().survey(5);
        CompletableFuture<WatchSurvey> second = script.watchable().survey(0);
        script.run();
        assertThat(lines(first.join(), 5)).containsExactly("0 VICTIM 2/1");
        assertThat(second.join().slowest(5)).isEmpty();
        assertThat(second.join().lag(1)).isEqualTo(1);
    }

    @Test
    void whatever_happens_the_sums_are_those_of_the_observer() {
        for (long seed : Seeds.some(10)) {
            try {
                compareSums(new Random(seed));
            } catch (AssertionError | RuntimeException e) {
                throw Seeds.failed(seed, "WatchSurveyTest", e);
            }
        }
    }

    private static void compareSums(Random random) {
        WatchScript script = new WatchScript(WatchLimits.DEFAULT, 10 * Change.OVERHEAD_BYTES);
        for (int step = 0; step < 3000; step++) {
            act(script, "s" + random.nextInt(3), random);
            if (random.nextInt(10) == 0) {
                WatchTotals totals = survey(script, random.nextInt(10)).totals();
                long synced = totals.watchers() - totals.unsynced() - totals.victims();
                assertThat(synced + "/" + totals.unsynced() + "/" + totals.victims())
                        .isEqualTo(script.counters().states());
            }
        }
    }

    private static void act(WatchScript script, String name, Random random) {
        WatchStream stream = script.stream(name);
        String key = "abc".substring(random.nextInt(3)).substring(0, 1);
        switch (random.nextInt(7)) {
            case 0 -> stream.create(create(key, random.nextInt(3) == 0 ? 1 : 0));
            case 1 -> stream.cancel(random.nextInt(200));
            case 2, 3 -> script.puts(1, _ -> key);
            case 4 -> {
                if (script.sink(name).room(random.nextInt(4))) {
                    stream.writable();
                }
            }
            case 5 -> script.loop().runOne();
            default -> script.reader().runOne();
        }
    }

    private static WatchCreate create(String key, long start) {
        byte[] bytes = MemoryStore.bytes(key).toByteArray();
        return new WatchCreate(bytes, new byte[0], start, 0, new WatchOptions(false, false, false, false, false));
    }
}
