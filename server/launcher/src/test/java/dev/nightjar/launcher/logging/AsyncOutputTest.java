/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class AsyncOutputTest {
    private final CompletableFuture<Void> unblocked = new CompletableFuture<>();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private final ByteArrayOutputStream file = new ByteArrayOutputStream() {
        @Override
        public synchronized void write(byte[] bytes, int offset, int length) {
            unblocked.join();
            super.write(bytes, offset, length);
        }

        @Override
        public void close() {
            closed.complete(null);
        }
    };

    @Test
    void line_is_written_before_the_call_returns() throws IOException {
        unblocked.complete(null);
        try (AsyncOutput output = open(file, Duration.ofMinutes(1))) {
            output.write(new byte[] {1, 2, 3}, 1, 2);
            assertThat(file.toByteArray()).containsExactly(2, 3);
        }
    }

    @Test
    void slow_output_does_not_delay_every_caller_and_loses_no_line() throws IOException {
        int lines = 100;
        SlowFile slowFile = new SlowFile();
        int returnedBeforeWrite = 0;
        try (AsyncOutput output = open(slowFile, Duration.ofMillis(100))) {
            for (int i = 0; i < lines; i++) {
                output.write(i);
                if (slowFile.firstBytes.size() == i) {
                    returnedBeforeWrite++;
                }
                slowFile.awaitLine(i);
            }
        }
        assertThat(returnedBeforeWrite).isGreaterThan(lines / 10);
        assertThat(slowFile.firstBytes).hasSize(lines);
    }

    @Test
    void closing_writes_the_last_line_of_a_backlog_that_would_take_too_long() throws IOException {
        SlowFile slowFile = new SlowFile();
        try (AsyncOutput output = open(slowFile, Duration.ZERO)) {
            for (int i = 0; i < 500; i++) {
                output.write(new byte[1024]);
            }
            output.write(1);
        }
        slowFile.awaitLine(1);
        assertThat(slowFile.firstBytes).hasSizeLessThan(500);
    }

    @Test
    void stalled_output_blocks_no_caller_and_its_backlog_is_bounded() throws IOException {
        byte[] line = new byte[1024];
        try (AsyncOutput output = open(file, Duration.ofMillis(100))) {
            for (int i = 0; i < 2 * AsyncOutput.MAX_QUEUED_BYTES / line.length; i++) {
                output.write(line);
            }
            unblocked.complete(null);
            while (file.size() < AsyncOutput.MAX_QUEUED_BYTES) {
                LockSupport.parkNanos(1_000_000);
            }
        }
        closed.join();
        assertThat(file.size()).isEqualTo(AsyncOutput.MAX_QUEUED_BYTES);
    }

    private static AsyncOutput open(OutputStream destination, Duration maxWait) throws IOException {
        return new AsyncOutput(new LogOutput(() -> destination), Logging.newSerialExecutor("test-log-writer"), maxWait);
    }

    /** Records the first byte of each line. */
    private static final class SlowFile extends OutputStream {
        static final Duration LATENCY = Duration.ofMillis(20);

        final List<Integer> firstBytes = new CopyOnWriteArrayList<>();

        void awaitLine(int firstByte) {
            while (!firstBytes.contains(firstByte)) {
                LockSupport.parkNanos(1_000_000);
            }
        }

        @Override
        public void write(byte[] bytes, int offset, int length) {
            write(bytes[offset]);
        }

        @Override
        public void write(int value) {
            LockSupport.parkNanos(LATENCY.toNanos());
            firstBytes.add(value);
        }
    }
}
