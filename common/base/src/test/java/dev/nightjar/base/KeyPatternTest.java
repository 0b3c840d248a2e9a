/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyPatternTest {
    private static final String KEY_BYTES = "\0/0a\u00ff";
    private static final List<String> SEGMENTS =
            List.of("**", "**", "*", "*", "", "a", "0", "\u00ff", "a*", "*a", "*a*", "a*a", "\0*0", "aa");

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    private static KeyPattern parse(String text) {
        return KeyPattern.parse(new byte[0], bytes(text));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            s/*/config   | s/a/config s//config | s/config s/a/b/config s/a/config/ s/a/configs
            s/**/config  | s/config s/a/b/config | sconfig s/aconfig s/config/a
            s/**         | s/ s/a s/a/ s/a/b    | s sa
            **           | a / a/b              |
            **/a         | a /a b/c/a           | ba a/
            *.json       | .json a.json         | a/b.json axjson
            a?[b]{c}     | a?[b]{c}             | axbc
            \\*\\\\\\x41\\x2f** | *\\A/b        | a\\A/b
            """)
    void matches_whole_keys(String pattern, String matching, @Nullable String others) {
        assertThat(matching.split(" ")).allMatch(key -> parse(pattern).matches(bytes(key)));
        if (others != null) {
            assertThat(others.split(" ")).noneMatch(key -> parse(pattern).matches(bytes(key)));
        }
    }

    @Test
    void prefix_is_literal_and_need_not_end_a_segment() {
        KeyPattern pattern = KeyPattern.parse(bytes("n*"), bytes("**/a"));
        assertThat(List.of("n*a", "n*b/a", "nxa", "n*ba"))
                .filteredOn(key -> pattern.matches(bytes(key)))
                .containsExactly("n*a", "n*b/a");
    }

    @ParameterizedTest
    @CsvSource({
        "'', empty",
        "a**, whole segment",
        "**a, whole segment",
        "a/***, whole segment",
        "a\\, backslash",
        "\\d, backslash",
        "\\x4, backslash",
        "\\x4g, backslash",
        "\\x4\u00ff, backslash"
    })
    void malformed_pattern_names_the_cause(String pattern, String cause) {
        assertThatThrownBy(() -> parse(pattern))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(cause);
    }

    @Test
    void limits_count_wildcards_and_literal_bytes() {
        assertThat(parse("*/".repeat(15) + "**").matches(bytes("/".repeat(15)))).isTrue();
        assertThatThrownBy(() -> parse("*/".repeat(16) + "**")).hasMessageContaining("16 wildcards");
        assertThat(parse("\\x00".repeat(1024) + "*").literalBytes()).isEqualTo(1024);
        assertThatThrownBy(() -> parse("a".repeat(1025))).hasMessageContaining("1024 bytes");
        assertThatThrownBy(() -> KeyPattern.parse(new byte[1025], bytes("*"))).hasMessageContaining("1024 bytes");
    }

    @ParameterizedTest
    @CsvSource({
        "n/*/pods/web, a, n/",
        "n/*/pods/web, n/a/disks/1, n/a/pods/web",
        "n/*/pods/web, n/a/pods/db, n/a/pods/web",
        "n/*/pods/web, n/a/pods/zoo, n/a0",
        "n/*/pods/web, n/a/pods/web/1, n/a/pods/wec",
        "n/*-eu/**, n/a-us/1, n/a-us0",
        "n/*, n/a/1, n/a0"
    })
    void seek_skips_what_cannot_match(String pattern, String key, String next) {
        assertThat(parse(pattern).seek(bytes(key))).isEqualTo(bytes(next));
    }

    /** Backtracking would take exponential time for these. */
    @Test
    @Timeout(60)
    void long_keys_match_in_linear_time() {
        assertThat(parse("*a".repeat(16) + "b").matches(bytes("a".repeat(1 << 18))))
                .isFalse();
        assertThat(parse("**/a/".repeat(16) + "b").matches(bytes("a/".repeat(1 << 17))))
                .isFalse();
    }

    @Test
    @SuppressWarnings("ReferenceEquality") // the same array means a match
    void random_patterns_agree_with_a_regular_expression_and_seek_past_no_match() {
        List<byte[]> keys = new ArrayList<>();
        addKeys("", keys);
        for (int seed = 0; seed < 300; seed++) {
            Random random = new Random(seed);
            String text;
            do {
                text = String.join(
                        "/",
                        random.ints(1 + random.nextInt(4), 0, SEGMENTS.size())
                                .mapToObj(SEGMENTS::get)
                                .toList());
            } while (text.isEmpty());
            KeyPattern pattern = parse(text);
            assertThat(KeyPattern.parse(new byte[0], pattern.toText())).isEqualTo(pattern);
            Pattern regex = Pattern.compile(text.replace("**/", "F")
                    .replace("**", "R")
                    .replace("*", "[^/]*")
                    .replace("F", "(.*/)?")
                    .replace("R", ".*"));
            byte[] nextMatch = null;
            for (int i = keys.size() - 1; i >= 0; i--) {
                byte[] key = keys.get(i);
                boolean expected = regex.matcher(text(key)).matches();
                byte[] next = pattern.seek(key);
                boolean right = expected
                        ? next == key
                        : next == null
                                ? nextMatch == null
                                : Arrays.compareUnsigned(key, next) < 0
                                        && (nextMatch == null || Arrays.compareUnsigned(next, nextMatch) <= 0);
                if (!right || pattern.matches(key) != expected) {
                    throw new AssertionError("seed " + seed + ": " + text + " at " + Arrays.toString(key));
                }
                nextMatch = expected ? key : nextMatch;
            }
        }
    }

    /** Adds all keys of up to five bytes, in ascending order. */
    private static void addKeys(String prefix, List<byte[]> keys) {
        for (int i = 0; prefix.length() < 5 && i < KEY_BYTES.length(); i++) {
            keys.add(bytes(prefix + KEY_BYTES.charAt(i)));
            addKeys(prefix + KEY_BYTES.charAt(i), keys);
        }
    }
}
