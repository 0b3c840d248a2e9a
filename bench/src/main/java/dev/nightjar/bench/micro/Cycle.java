/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import java.util.List;
import java.util.stream.Stream;

/** Repeats a list of inputs, so that a benchmark does not measure their creation. Not thread-safe. */
final class Cycle<T> {
    private final List<T> inputs;
    private int position;

    Cycle(Stream<T> inputs) {
        this.inputs = inputs.toList();
    }

    T next() {
        T input = inputs.get(position);
        position = position + 1 == inputs.size() ? 0 : position + 1;
        return input;
    }
}
