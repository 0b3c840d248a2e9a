/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** The last lines of a log, in bounded memory. Thread-safe. */
final class LogTail {
    static final int MAX_LINES = 200;
    static final int MAX_LINE_CHARS = 4000;

    private final Deque<String> lines = new ArrayDeque<>();

    synchronized void add(String line) {
        if (lines.size() == MAX_LINES) {
            lines.removeFirst();
        }
        lines.addLast(line.length() > MAX_LINE_CHARS ? line.substring(0, MAX_LINE_CHARS) + "..." : line);
    }

    synchronized List<String> lines() {
        return List.copyOf(lines);
    }
}
