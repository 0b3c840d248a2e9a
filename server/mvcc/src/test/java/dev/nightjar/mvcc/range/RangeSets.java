/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.range;

import dev.nightjar.base.KeyPattern;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** Parses sets of ranges such as {@code a,c..e,x..\x00}. */
public final class RangeSets {
    private RangeSets() {}

    public static KeyRangeSet parse(String text) {
        return KeyRangeSet.of(
                Arrays.stream(text.split(",", -1)).map(RangeSets::range).toList());
    }

    /** Like {@link #parse}, but an element with an asterisk is a pattern. */
    public static KeySelector selector(String text) {
        List<String> elements = List.of(text.split(",", -1));
        return KeySelector.of(
                elements.stream()
                        .filter(element -> !element.contains("*"))
                        .map(RangeSets::range)
                        .toList(),
                elements.stream()
                        .filter(element -> element.contains("*"))
                        .map(RangeSets::pattern)
                        .toList());
    }

    public static KeyPattern pattern(String text) {
        return KeyPattern.parse(new byte[0], text.getBytes(StandardCharsets.UTF_8));
    }

    private static KeyRange range(String text) {
        String[] bounds = text.split("\\.\\.", -1);
        return Objects.requireNonNull(KeyRange.of(
                KeyText.bytes(bounds[0]).toByteArray(),
                KeyText.bytes(bounds.length > 1 ? bounds[1] : "").toByteArray()));
    }
}
