/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Generates Kubernetes-like keys of 32 bytes, which sort by namespace and then by pod. */
final class Keys {
    static final int PODS_PER_NAMESPACE = 100;

    private Keys() {}

    /** Returns the key at a position in key order. */
    static byte[] key(int position) {
        return key(position / PODS_PER_NAMESPACE, position % PODS_PER_NAMESPACE);
    }

    static byte[] key(int namespace, int pod) {
        return "/registry/pods/ns-%07d/pod-%02d".formatted(namespace, pod).getBytes(StandardCharsets.US_ASCII);
    }

    /** Returns the common prefix of the keys in a namespace. */
    static byte[] prefix(int namespace) {
        return "/registry/pods/ns-%07d/".formatted(namespace).getBytes(StandardCharsets.US_ASCII);
    }

    /** Returns the range end of {@link #prefix}. */
    static byte[] prefixEnd(int namespace) {
        byte[] end = prefix(namespace);
        end[end.length - 1]++;
        return end;
    }

    /**
     * Returns the numbers from 0 to {@code count - 1} in an order that the seed determines. Loading and probing must
     * use different seeds, or the probes would walk through memory in allocation order.
     */
    static IntStream shuffled(int count, long seed) {
        List<Integer> numbers = IntStream.range(0, count).boxed().collect(Collectors.toCollection(ArrayList::new));
        Collections.shuffle(numbers, new Random(seed));
        return numbers.stream().mapToInt(Integer::intValue);
    }
}
