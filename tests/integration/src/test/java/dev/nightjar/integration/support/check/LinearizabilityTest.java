/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.RegisterCall.Action;
import dev.nightjar.integration.support.driver.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class LinearizabilityTest {
    private final List<RegisterCall> calls = new ArrayList<>();

    private LinearizabilityTest call(long begin, long end, Action action) {
        calls.add(new RegisterCall(begin, end, action));
        return this;
    }

    private LinearizabilityTest withoutResponse(long begin, Action action) {
        calls.add(RegisterCall.withoutResponse(begin, action));
        return this;
    }

    private static Action read(@Nullable String observed) {
        return new Action.Read(observed);
    }

    private static Action write(@Nullable String value) {
        return new Action.Write(value);
    }

    private static Action swap(@Nullable String expected, String value) {
        return new Action.Swap(expected, value);
    }

    private boolean isLinearizable() {
        return Linearizability.isLinearizable(calls);
    }

    @Test
    void empty_history_is_linearizable() {
        assertThat(isLinearizable()).isTrue();
    }

    @Test
    void sequential_calls_see_the_last_write() {
        assertThat(call(0, 1, read(null))
                        .call(2, 3, write("x"))
                        .call(4, 5, read("x"))
                        .call(6, 7, swap("x", "y"))
                        .call(8, 9, new Action.FailedSwap("x", "y"))
                        .call(10, 11, write(null))
                        .call(12, 13, read(null))
                        .isLinearizable())
                .isTrue();
    }

    @Test
    void stale_read_is_rejected() {
        assertThat(call(0, 1, write("x"))
                        .call(2, 3, write("y"))
                        .call(4, 5, read("x"))
                        .isLinearizable())
                .isFalse();
    }

    @Test
    void read_of_a_value_that_was_never_written_is_rejected() {
        assertThat(call(0, 1, write("x")).call(2, 3, read("z")).isLinearizable())
                .isFalse();
        assertThat(new LinearizabilityTest().call(0, 1, read("z")).isLinearizable())
                .isFalse();
    }

    @Test
    void concurrent_calls_may_take_effect_in_either_order() {
        assertThat(call(0, 10, write("x"))
                        .call(1, 2, read(null))
                        .call(3, 4, read("x"))
                        .isLinearizable())
                .isTrue();
    }

    @Test
    void concurrent_write_stays_visible_once_it_has_been_read() {
        assertThat(call(0, 10, write("x"))
                        .call(1, 2, read("x"))
                        .call(3, 4, read(null))
                        .isLinearizable())
                .isFalse();
    }

    @Test
    void only_one_of_two_swaps_from_the_same_value_may_succeed() {
        assertThat(call(0, 10, swap(null, "x")).call(0, 10, swap(null, "y")).isLinearizable())
                .isFalse();
    }

    @Test
    void swap_that_fails_on_the_expected_value_is_rejected() {
        assertThat(call(0, 1, write("x"))
                        .call(2, 3, new Action.FailedSwap("x", "x"))
                        .isLinearizable())
                .isFalse();
    }

    @Test
    void write_without_response_may_take_effect_at_any_time_or_never() {
        withoutResponse(0, write("x")).call(1, 2, read(null)).call(3, 4, read(null));
        assertThat(isLinearizable()).isTrue();
        assertThat(call(5, 6, read("x")).isLinearizable()).isTrue();
        assertThat(call(7, 8, read(null)).isLinearizable()).isFalse();
    }

    @Test
    void write_without_response_cannot_take_effect_before_its_invocation() {
        assertThat(call(0, 1, read("x")).withoutResponse(2, write("x")).isLinearizable())
                .isFalse();
    }

    @Test
    void swap_without_response_takes_effect_only_on_the_expected_value() {
        assertThat(withoutResponse(0, swap("a", "x")).call(1, 2, read("x")).isLinearizable())
                .isFalse();
        assertThat(new LinearizabilityTest()
                        .call(0, 1, write("a"))
                        .withoutResponse(0, swap("a", "x"))
                        .call(2, 3, read("x"))
                        .isLinearizable())
                .isTrue();
    }

    @Test
    void long_random_history_is_accepted_until_a_write_is_lost() {
        long seed = Seeds.seed();
        RandomGenerator random = Seeds.generator(seed, 0);
        String value = null;
        for (int i = 0; i < 2000; i++) {
            long instant = i * 10L + 100;
            Action action;
            if (random.nextBoolean()) {
                action = read(value);
            } else {
                action = write("v" + i);
                value = "v" + i;
            }
            calls.add(new RegisterCall(instant - random.nextInt(50), instant + random.nextInt(50), action));
        }
        assertThat(isLinearizable())
                .as(Seeds.replayCommand(LinearizabilityTest.class, seed))
                .isTrue();
        call(30_000, 30_001, write("last")).call(30_002, 30_003, read(Objects.requireNonNull(value)));
        assertThat(isLinearizable())
                .as(Seeds.replayCommand(LinearizabilityTest.class, seed))
                .isFalse();
    }
}
