/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.management.JMException;
import javax.management.ObjectName;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves JVM diagnostics at the paths of Go's {@code pprof}. May block, so it must not be called on an event loop. */
final class ProfileHandler implements HttpHandler {

    static final String PATH = "/debug/pprof/";

    private static final Logger LOG = LoggerFactory.getLogger(ProfileHandler.class);
    private static final int DEFAULT_SECONDS = 30;

    /** A recording grows by a few megabytes per minute. */
    private static final int MAX_SECONDS = 300;

    private static final String INDEX = """
        JVM diagnostics. They have no overhead until they are requested.

        /debug/pprof/goroutine           thread dump
        /debug/pprof/heap                class histogram of the heap; triggers a full GC pause
        /debug/pprof/profile?seconds=30  CPU and allocation profile as a Java Flight Recording; open it with
                                         'jfr view hot-methods FILE', 'jfr summary FILE' or JDK Mission Control
        /debug/vars                      command line, memory statistics and Raft status
        """;

    /** Hints for the Go profiles that have no direct JVM equivalent. */
    private static final Map<String, String> ALTERNATIVES = Map.of(
            "allocs", "use 'jfr view allocation-by-site' on /debug/pprof/profile",
            "block", "use 'jfr view contention-by-site' on /debug/pprof/profile",
            "mutex", "use 'jfr view contention-by-site' on /debug/pprof/profile",
            "cmdline", "use /debug/vars",
            "symbol", "recordings already contain method names",
            "threadcreate", "use /debug/pprof/goroutine",
            "trace", "use /debug/pprof/profile");

    /** Starting and stopping a recording can take seconds, which must not delay metrics scrapes. */
    private static final Executor RECORDER =
            task -> Thread.ofPlatform().daemon().name("nightjar-profile").start(task);

    private final AtomicBoolean recording = new AtomicBoolean();

    @Override
    public void handle(HttpExchange exchange) {
        String name = exchange.path().substring(PATH.length());
        switch (name) {
            case "" -> Response.text(200, INDEX).send(exchange);
            case "goroutine" -> runDiagnosticCommand("threadPrint").send(exchange);
            case "heap" -> runDiagnosticCommand("gcClassHistogram").send(exchange);
            case "profile" -> profile(exchange);
            default -> {
                String alternative = ALTERNATIVES.get(name);
                Response.error(404, alternative == null ? "Unknown profile" : "Unsupported profile: " + alternative)
                        .send(exchange);
            }
        }
    }

    /** Returns the output that {@code jcmd} would print. */
    private static Response runDiagnosticCommand(String command) {
        try {
            Object output = ManagementFactory.getPlatformMBeanServer()
                    .invoke(
                            new ObjectName("com.sun.management:type=DiagnosticCommand"),
                            command,
                            new Object[] {new String[0]},
                            new String[] {String[].class.getName()});
            return Response.text(200, String.valueOf(output));
        } catch (JMException | RuntimeException e) {
            LOG.atWarn().setCause(e).log("failed to run a JVM diagnostic command");
            return Response.error(500, "diagnostic command failed: " + e.getMessage());
        }
    }

    private void profile(HttpExchange exchange) {
        int seconds = requestedSeconds(exchange);
        if (seconds == 0) {
            Response.error(400, "seconds must be a number from 1 to " + MAX_SECONDS)
                    .send(exchange);
            return;
        }
        if (!recording.compareAndSet(false, true)) {
            Response.error(503, "a recording is already in progress").send(exchange);
            return;
        }
        var _ = CompletableFuture.supplyAsync(FlightRecording::new, RECORDER)
                .thenApplyAsync(
                        FlightRecording::stop, CompletableFuture.delayedExecutor(seconds, TimeUnit.SECONDS, RECORDER))
                .whenComplete((file, failure) -> {
                    recording.set(false);
                    if (failure == null) {
                        new Response(200, "application/octet-stream", file, Map.of())
                                .withHeader("Content-Disposition", "attachment; filename=\"profile.jfr\"")
                                .send(exchange);
                    } else {
                        LOG.atWarn().setCause(failure).log("failed to record a profile");
                        Response.error(500, "recording failed: " + failure.getMessage())
                                .send(exchange);
                    }
                });
    }

    /**
     * A JFR recording, in a class of its own so that JFR is loaded on first use.
     *
     * <p>The output is filtered to the events listed here. Concurrent recordings add their events to ours, including
     * the environment and command lines, which may contain passwords.
     */
    private static final class FlightRecording {
        private static final List<String> SAMPLED_EVENTS = List.of("jdk.ExecutionSample", "jdk.NativeMethodSample");
        private static final List<String> BLOCKING_EVENTS =
                List.of("jdk.JavaMonitorEnter", "jdk.ThreadPark", "jdk.FileForce");
        private static final List<String> OTHER_EVENTS = List.of(
                "jdk.ObjectAllocationSample",
                "jdk.GarbageCollection",
                "jdk.GCHeapSummary",
                "jdk.GCPhasePause",
                "jdk.CPULoad",
                "jdk.ThreadCPULoad");
        private static final Set<String> EVENTS = Stream.of(SAMPLED_EVENTS, BLOCKING_EVENTS, OTHER_EVENTS)
                .flatMap(List::stream)
                .collect(Collectors.toSet());
        private static final Duration SAMPLE_PERIOD = Duration.ofMillis(10);
        private static final Duration BLOCKING_THRESHOLD = Duration.ofMillis(10);
        private static final long MAX_BYTES = 64 << 20;

        private final Recording recording = new Recording();

        /** Starts recording. */
        FlightRecording() {
            SAMPLED_EVENTS.forEach(event -> recording.enable(event).withPeriod(SAMPLE_PERIOD));
            BLOCKING_EVENTS.forEach(event -> recording.enable(event).withThreshold(BLOCKING_THRESHOLD));
            OTHER_EVENTS.forEach(recording::enable);
            recording.setMaxSize(MAX_BYTES);
            recording.start();
            try {
                // The JVM creates its repository directory with the process umask.
                String repository = System.getProperty("jdk.jfr.repository");
                if (repository != null) {
                    OwnerOnlyFiles.restrict(Path.of(repository));
                }
            } catch (IOException e) {
                recording.close();
                throw new UncheckedIOException(e);
            }
        }

        /** Closes the recording and returns its filtered content. */
        byte[] stop() {
            try (recording) {
                recording.stop();
                Path directory = Files.createTempDirectory("nightjar-profile");
                Path unfiltered = directory.resolve("all.jfr");
                Path filtered = directory.resolve("profile.jfr");
                try {
                    recording.dump(unfiltered);
                    try (RecordingFile file = new RecordingFile(unfiltered)) {
                        file.write(
                                filtered,
                                event -> EVENTS.contains(event.getEventType().getName()));
                    }
                    return Files.readAllBytes(filtered);
                } finally {
                    Files.deleteIfExists(filtered);
                    Files.deleteIfExists(unfiltered);
                    Files.delete(directory);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /** Returns the {@code seconds} parameter, or 0 if it is malformed or out of range. */
    private static int requestedSeconds(HttpExchange exchange) {
        List<String> values = exchange.query().getOrDefault("seconds", List.of());
        if (values.isEmpty()) {
            return DEFAULT_SECONDS;
        }
        int seconds = values.getFirst().matches("\\d{1,9}") ? Integer.parseInt(values.getFirst()) : 0;
        return seconds <= MAX_SECONDS ? seconds : 0;
    }
}
