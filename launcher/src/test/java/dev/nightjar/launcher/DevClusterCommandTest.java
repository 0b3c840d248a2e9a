/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class DevClusterCommandTest {

    @Test
    void usage_is_printed_for_help_and_unknown_arguments() {
        var out = new ByteArrayOutputStream();
        var stream = new PrintStream(out, true, StandardCharsets.UTF_8);
        var command = new DevClusterCommand(stream, stream);
        assertThat(command.run(List.of("--help"))).isZero();
        assertThat(command.run(List.of("surplus"))).isEqualTo(2);
        assertThat(out.toString(StandardCharsets.UTF_8))
                .contains("nightjar dev-cluster [--data-dir DIR]", "unknown argument \"surplus\"");
    }
}
