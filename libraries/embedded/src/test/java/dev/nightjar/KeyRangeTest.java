/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyRangeTest {
    @ParameterizedTest
    @CsvSource({"61, 61, 62", "617f, 617f, 6180", "61ff, 61ff, 62", "ffff, ffff, 00", "'', 00, 00", "00, 00, 01"})
    void prefix_ends_at_its_successor(String prefix, String key, String end) {
        assertThat(KeyRange.prefix(hex(prefix))).isEqualTo(new KeyRange(hex(key), hex(end)));
    }

    /** In the etcd API these bounds would mean one key, or all keys. */
    @ParameterizedTest
    @CsvSource({"61, ''", "61, 00", "'', 00", "61, 61", "62, 61"})
    void empty_interval_is_rejected(String first, String end) {
        assertThatIllegalArgumentException().isThrownBy(() -> KeyRange.between(hex(first), hex(end)));
    }

    @Test
    void bytes_are_immutable_and_unsigned() {
        byte[] source = {1, (byte) 0x80};
        Bytes bytes = Bytes.of(source);
        source[0] = 9;
        bytes.toByteArray()[0] = 9;
        assertThat(bytes).isEqualTo(hex("0180")).isGreaterThan(hex("017f"));
        assertThat(bytes.asByteBuffer().isReadOnly()).isTrue();
        assertThat(Bytes.of(ByteBuffer.wrap(source, 1, 1))).isEqualTo(hex("80"));
    }

    private static Bytes hex(String text) {
        return Bytes.of(HexFormat.of().parseHex(text));
    }
}
