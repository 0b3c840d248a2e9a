/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Captures the output of a process in memory, where tests can wait for lines, and appends it to a file. Thread-safe.
 */
public final class ProcessOutput {
    /** Tests search only recent output; the file has all of it. */
    static final int MAX_RETAINED_LINES = 5_000;

    private static final int TAIL_LINES = 25;

    private final Process process;
    /** Guards {@link #lines}, {@link #ended} and {@link #failure}. */
    private final ReentrantLock lock = new ReentrantLock();

    private final Condition changed = lock.newCondition();
    private final Deque<String> lines = new ArrayDeque<>();
    private boolean ended;
    private @Nullable IOException failure;

    /** Starts reading the output of {@code process}, whose standard error must be redirected to its standard output. */
    public ProcessOutput(Process process, Path file) {
        this.process = process;
        Thread.ofVirtual().name("process-output-" + process.pid()).start(() -> read(file));
    }

    private void read(Path file) {
        try (BufferedReader in = process.inputReader(StandardCharsets.UTF_8);
                BufferedWriter out =
                        Files.newBufferedWriter(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                out.write(line);
                out.newLine();
                out.flush(); // a test that has waited for this line, or for the exit, may read the file
                add(line);
            }
            end(null);
        } catch (IOException e) {
            end(e);
        }
    }

    private void add(String line) {
        lock.lock();
        try {
            if (lines.size() == MAX_RETAINED_LINES) {
                lines.removeFirst();
            }
            lines.addLast(line);
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void end(@Nullable IOException cause) {
        lock.lock();
        try {
            ended = true;
            failure = cause;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Waits for a line that contains {@code text} and returns it. Fails on timeout or if the process exits first. */
    public String await(String text, Duration timeout) {
        long remainingNanos = timeout.toNanos();
        lock.lock();
        try {
            while (true) {
                for (String line : lines) {
                    if (line.contains(text)) {
                        return line;
                    }
                }
                if (ended) {
                    throw new AssertionError(
                            "the process exited without printing \"" + text + "\":\n" + tail(), failure);
                }
                if (remainingNanos <= 0) {
                    throw new AssertionError("no line with \"" + text + "\" within " + timeout + ":\n" + tail());
                }
                remainingNanos = changed.awaitNanos(remainingNanos);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for \"" + text + "\"", e);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits until {@code count} lines, at most {@value #MAX_RETAINED_LINES}, have been printed and returns all retained
     * lines.
     */
    public List<String> awaitLines(int count, Duration timeout) {
        long remainingNanos = timeout.toNanos();
        lock.lock();
        try {
            while (lines.size() < count) {
                if (ended || remainingNanos <= 0) {
                    throw new AssertionError("fewer than " + count + " lines:\n" + tail(), failure);
                }
                remainingNanos = changed.awaitNanos(remainingNanos);
            }
            return List.copyOf(lines);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for " + count + " lines", e);
        } finally {
            lock.unlock();
        }
    }

    /** Waits until {@code count} lines have been printed, a line contains {@code text}, or the process has exited. */
    public void awaitLinesOr(String text, int count) {
        lock.lock();
        try {
            while (lines.size() < count && !ended && lines.stream().noneMatch(line -> line.contains(text))) {
                changed.await();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for " + count + " lines", e);
        } finally {
            lock.unlock();
        }
    }

    /** Waits until all output of the exited process has been read. */
    void awaitEnd() throws InterruptedException {
        lock.lock();
        try {
            long remainingNanos = TimeUnit.SECONDS.toNanos(60);
            while (!ended && remainingNanos > 0) {
                remainingNanos = changed.awaitNanos(remainingNanos);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns the last {@value #MAX_RETAINED_LINES} lines. */
    public List<String> lines() {
        lock.lock();
        try {
            return List.copyOf(lines);
        } finally {
            lock.unlock();
        }
    }

    /** Returns the last few lines, for failure messages. */
    public String tail() {
        List<String> all = lines();
        return String.join("\n", all.subList(Math.max(0, all.size() - TAIL_LINES), all.size()));
    }
}
