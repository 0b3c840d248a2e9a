/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import dev.nightjar.ctl.command.Console;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Runs commands in-process, optionally on a background thread, and captures their output. */
final class CtlHarness {

    /** Captured output that a test can wait on. */
    static final class CapturedOutput extends OutputStream {

        private static final long TIMEOUT_NANOS = 60_000_000_000L;

        private final ByteArrayOutputStream bytes = new ByteArrayOutputStream(); // guarded by this
        private final CountDownLatch writer = new CountDownLatch(1);
        private volatile CountDownLatch gate = new CountDownLatch(0);

        /** Blocks writers until the latch is released. */
        void blockUntil(CountDownLatch latch) {
            gate = latch;
        }

        /** Waits for the first write attempt. */
        void awaitWriter() throws InterruptedException {
            if (!writer.await(TIMEOUT_NANOS, TimeUnit.NANOSECONDS)) {
                throw new AssertionError("timed out waiting for a write");
            }
        }

        @Override
        public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] source, int offset, int length) throws IOException {
            writer.countDown();
            try {
                if (!gate.await(TIMEOUT_NANOS, TimeUnit.NANOSECONDS)) {
                    throw new IOException("timed out while blocked");
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException(e);
            }
            append(source, offset, length);
        }

        private synchronized void append(byte[] source, int offset, int length) {
            bytes.write(source, offset, length);
            notifyAll();
        }

        synchronized String text() {
            return bytes.toString(StandardCharsets.UTF_8);
        }

        /** Waits until the output contains {@code part}. */
        synchronized void await(String part) throws InterruptedException {
            long end = System.nanoTime() + TIMEOUT_NANOS;
            while (!text().contains(part)) {
                long remaining = end - System.nanoTime();
                if (remaining <= 0) {
                    throw new AssertionError("no " + part + " in: " + text());
                }
                wait(remaining / 1_000_000 + 1);
            }
        }
    }

    private final CompletableFuture<Runnable> onInterrupt = new CompletableFuture<>();
    final CapturedOutput out = new CapturedOutput();
    final CapturedOutput err = new CapturedOutput();

    /** Simulates Ctrl-C once the command has registered its interrupt handler. */
    void interrupt() throws Exception {
        onInterrupt.get(CapturedOutput.TIMEOUT_NANOS, TimeUnit.NANOSECONDS).run();
    }

    /** Starts a command in the background and returns a future for its exit code. */
    CompletableFuture<Integer> start(InputStream in, String... args) {
        CompletableFuture<Integer> exit = new CompletableFuture<>();
        Thread.ofVirtual().start(() -> exit.complete(run(in, args)));
        return exit;
    }

    /** Runs a command and returns its exit code. */
    int run(InputStream in, String... args) {
        return Ctl.run(
                args,
                new Console(
                        Map.of(),
                        in,
                        new PrintStream(out, false, StandardCharsets.UTF_8),
                        new PrintStream(err, false, StandardCharsets.UTF_8),
                        System::nanoTime,
                        pause -> {},
                        () -> null,
                        onInterrupt::complete));
    }
}
