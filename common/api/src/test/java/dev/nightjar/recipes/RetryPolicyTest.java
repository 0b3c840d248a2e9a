/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RetryPolicyTest {
    @ParameterizedTest
    @CsvSource({"1, 1", "2, 2", "9, 256", "10, 300", "2000000000, 300"})
    void delay_doubles_up_to_its_limit(int failures, long seconds) {
        assertThat(RetryPolicy.DEFAULT.delayAfter(failures)).hasSeconds(seconds);
    }
}
