/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.text;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

class QuotedTest {

    @Test
    void only_printable_ascii_without_quotes_and_backslashes_is_unchanged() {
        assertThat(Quoted.of(" a~")).isEqualTo("\" a~\"");
        assertThat(Quoted.of("a\"")).isEqualTo("\"a\\\"\"");
        assertThat(Quoted.of("a\\")).isEqualTo("\"a\\\\\"");
        assertThat(Quoted.of(bytes('a', 0x1f))).isEqualTo("\"a\\x1f\"");
        assertThat(Quoted.of(bytes('a', 0x7f))).isEqualTo("\"a\\x7f\"");
    }

    @Test
    void truncated_utf8_is_escaped() {
        assertThat(Quoted.of(bytes(0xe2, 0x82))).isEqualTo("\"\\xe2\\x82\"");
        assertThat(Quoted.of(bytes(0xf0, 0x9f, 0x90, 0xa6, 0xf0))).isEqualTo("\"🐦\\xf0\"");
    }

    @Test
    void invalid_lead_bytes_are_escaped() {
        assertThat(Quoted.of(bytes(0x80, 'a', 0xff, 0xc0, 0xaf))).isEqualTo("\"\\x80a\\xff\\xc0\\xaf\"");
    }

    @Test
    void unprintable_characters_are_escaped() {
        assertThat(Quoted.of("\u00ad\u2028\ue000")).isEqualTo("\"\\u00ad\\u2028\\ue000\"");
        assertThat(Quoted.of(new String(Character.toChars(0xe0001)))).isEqualTo("\"\\U000e0001\"");
    }

    private static ByteString bytes(int... values) {
        byte[] bytes = new byte[values.length];
        for (int i = 0; i < values.length; i++) {
            bytes[i] = (byte) values[i];
        }
        return ByteString.copyFrom(bytes);
    }
}
