/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * An instance of a service for {@link EmbeddedRoundsTest}, which competes for a lock, campaigns in an election and writes keys. It reads commands
 * from its input, and prints what it has observed in lines that begin with {@code @}.
 */
final class EmbeddedHost {
    /** The exit status when the member is not started again, where a liveness check would restart the process. */
    static final int GAVE_UP = 3;

    private static final Duration PAUSE = Duration.ofMillis(100);
    private static final Duration FULL_HEAP = Duration.ofSeconds(4);
    private static final PrintStream OUT =
            new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8);

    @SuppressWarnings("UnusedVariable")
    private static volatile Object @Nullable [] ballast;

    private static volatile boolean keepLock;
    private static volatile boolean stopping;

    private EmbeddedHost() {}

    /** Takes the data directory, the members, its own address, and the URL to listen on for peers. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        try (Nightjar instance = Nightjar.builder()
                .dataDirectory(Path.of(arguments[0]))
                .members(List.of(arguments[1].split(",", -1)))
                .self(arguments[2])
                .allowPlaintext()
                .flag("listen-peer-urls", arguments[3])
                .requestTimeout(Duration.ofSeconds(2))
                .start()) {
            var _ = instance.stopped().exceptionally(failure -> {
                OUT.println("gave up: " + failure);
                Runtime.getRuntime().halt(GAVE_UP);
                return null;
            });
            new LeaderElection(instance.store(), "election", Duration.ofSeconds(3)).join("", new Candidate());
            Thread worker = Thread.ofPlatform().daemon().start(() -> work(instance));
            BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (String command = input.readLine(); command != null; command = input.readLine()) {
                switch (command) {
                    case "keep" -> keepLock = true;
                    case "release" -> keepLock = false;
                    case "fill" -> fillHeap();
                    default -> throw new IllegalArgumentException(command);
                }
            }
            stopping = true;
            worker.join();
        }
    }

    private static void work(Nightjar instance) {
        Store store = instance.store();
        LockLog locks = new LockLog(hold -> OUT.println(
                "@hold " + hold.token() + " " + hold.fromNanos() + " " + hold.untilNanos() + " " + keepLock));
        while (!stopping) {
            try {
                var _ = locks.tryHold(store, () -> keepLock && !stopping);
                String key = "written/" + ProcessHandle.current().pid() + "/" + System.nanoTime();
                store.put(key, "");
                OUT.println("@wrote " + key + " " + instance.isLeader());
            } catch (RuntimeException | OutOfMemoryError e) {
                // Expected during a fault. The test fails unless later attempts succeed.
            }
            LockSupport.parkNanos(PAUSE.toNanos());
        }
    }

    /** Resigns soon, so that all instances take turns. Without the pause, elections would take all spare CPU time. */
    private static final class Candidate implements LeaderElection.Listener {
        @Override
        public void onElected(Leadership leadership) {
            OUT.println("@elected");
            LockSupport.parkNanos(PAUSE.toNanos());
            leadership.resign();
        }

        @Override
        public void onRevoked() {}
    }

    private static void fillHeap() {
        long deadline = System.nanoTime() + FULL_HEAP.toNanos();
        for (int size = 1 << 18; size > 0 || deadline - System.nanoTime() > 0; ) {
            try {
                ballast = new Object[] {ballast, new byte[size]};
            } catch (OutOfMemoryError e) {
                size /= 8;
            }
        }
        ballast = null;
        OUT.println("@freed");
    }
}
