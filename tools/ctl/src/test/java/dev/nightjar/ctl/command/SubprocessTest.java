/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import static org.assertj.core.api.Assertions.assertThatIOException;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.RawText;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Tests the variables that a program cannot receive. */
@EnabledOnOs({OS.LINUX, OS.MAC})
class SubprocessTest {
    @Test
    void variable_that_is_not_utf8_is_rejected_instead_of_replaced() {
        assertRejected(RawText.of(ByteString.fromHex("61ff")), "KEY has characters that cannot be encoded");
    }

    @Test
    void variable_with_nul_is_rejected() {
        assertRejected("a\0b", "KEY has characters that cannot be encoded");
    }

    @Test
    void variable_that_is_too_large_is_named() {
        assertRejected("x".repeat(3_000_000), "too large for this system: KEY has 3000000 bytes");
    }

    private static void assertRejected(String value, String message) {
        assertThatIOException()
                .isThrownBy(() -> Subprocess.start(List.of("true"), Map.of("KEY", value, "OTHER", "small")))
                .withMessageContaining(message);
    }
}
