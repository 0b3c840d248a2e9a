/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import java.util.List;

/** Checks the output of a client program: one line per step, {@code ok NAME} or {@code FAIL NAME reason}. */
final class ClientSteps {
    private ClientSteps() {}

    /** Asserts that the program ran exactly these steps and that all succeeded. */
    static void assertAllOk(Commands.Result result, String... names) {
        List<String> expected =
                List.of(names).stream().map(name -> "ok " + name).toList();
        List<String> actual = result.output().lines().toList();
        assertThat(actual).as(() -> "standard error: " + result.errors()).isEqualTo(expected);
        assertThat(result.exitCode()).isZero();
    }
}
