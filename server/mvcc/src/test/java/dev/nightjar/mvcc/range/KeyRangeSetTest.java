/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.range;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyRangeSetTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "m..p,a..c,b..f,d,p..q | a..f,m..q",
                "b,a,b                 | a,b",
                "a..z,c..d,a           | a..z",
                "a,a..b                | a..b",
                "c..\\x00,a..d,x..\\x00 | a..\\x00",
                "a,a\\x00              | a..a\\x00\\x00",
                "\\xff,\\x7f,\\x00      | \\x00,\\x7f,\\xff",
                "a\\xff..b,b..c        | a\\xff..c"
            })
    void ranges_are_sorted_and_merged(String given, String expected) {
        KeyRangeSet set = RangeSets.parse(given);
        assertThat(set.ranges().stream().map(KeyRangeSetTest::text)).containsExactly(expected.split(",", -1));
        assertThat(set).isEqualTo(RangeSets.parse(expected)).hasSameHashCodeAs(RangeSets.parse(expected));
    }

    @Test
    void sets_that_differ_in_one_end_are_not_equal() {
        assertThat(Stream.of("a,c", "a,c..d", "a,c..e", "a,c..f", "a,c..\\x00", "a,c,e")
                        .map(RangeSets::parse))
                .doesNotHaveDuplicates();
    }

    @Test
    void set_contains_the_keys_of_its_ranges_and_none_between_them() {
        KeyRangeSet set = RangeSets.parse("b,d..e,g..i,k,m..\\x00");
        assertThat(Stream.of("a", "b", "b1", "c", "d", "d1", "e", "g", "h", "i", "k", "l", "m", "z")
                        .filter(key -> set.contains(KeyText.bytes(key).toByteArray())))
                .containsExactly("b", "d", "d1", "g", "h", "k", "m", "z");
    }

    private static String text(KeyRange range) {
        String end = KeyText.text(ByteString.copyFrom(range.rangeEnd()));
        return KeyText.text(ByteString.copyFrom(range.key())) + (end.isEmpty() ? "" : ".." + end);
    }
}
