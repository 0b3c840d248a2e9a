/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.StartException;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartFailure;
import dev.nightjar.server.config.ServerConfig;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;

/** Starts a server on a thread of its own, because a start that waits for peers can only be ended by an interrupt. */
final class TimedStart {
    private TimedStart() {}

    /**
     * Returns a server that serves.
     *
     * @throws StartException if it failed, timed out or was interrupted; nothing of it runs then
     */
    static NightjarServer start(ServerConfig config, Duration timeout) {
        CompletableFuture<NightjarServer> result = new CompletableFuture<>();
        Thread starter = new Thread(() -> run(config, result), "nightjar-start");
        starter.setDaemon(true);
        // JRaft finds its services through this loader. The caller's may not see us, as in a Spring Boot jar.
        starter.setContextClassLoader(TimedStart.class.getClassLoader());
        starter.start();

        boolean interrupted = false;
        try {
            TimeUnit.NANOSECONDS.timedJoin(starter, TimeUnit.NANOSECONDS.convert(timeout));
        } catch (InterruptedException e) {
            interrupted = true;
        }
        boolean abandoned = !result.isDone();
        if (abandoned) {
            starter.interrupt();
        }
        try {
            return result.join();
        } catch (CompletionException e) {
            Throwable cause = e.getCause();
            if (abandoned) {
                String reason = "not ready after " + timeout.toMillis() + " ms; a member of a cluster needs a quorum"
                        + " of its members running and reachable on their peer URLs";
                throw new StartException(interrupted ? "interrupted while starting" : reason, cause);
            }
            throw new StartException(
                    cause instanceof StartFailure ? String.valueOf(cause.getMessage()) : String.valueOf(cause), cause);
        } finally {
            interrupted |= joinUninterruptibly(starter);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private static void run(ServerConfig config, CompletableFuture<NightjarServer> result) {
        try {
            result.complete(NightjarServer.start(config));
        } catch (StartFailure | RuntimeException | Error e) {
            result.completeExceptionally(e);
        }
    }

    /** Returns whether this thread was interrupted meanwhile. */
    private static boolean joinUninterruptibly(Thread thread) {
        boolean interrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        return interrupted;
    }
}
