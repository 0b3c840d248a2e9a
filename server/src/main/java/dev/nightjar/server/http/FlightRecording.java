/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.common.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;

/**
 * A recording by the JVM's flight recorder of where time and memory go. Used by one thread at a time.
 *
 * <p>It has these events and no others: some tell the environment and all command lines, where passwords may be. They
 * are in the file if somebody else records them meanwhile, so it is filtered.
 */
final class FlightRecording {
    private static final List<String> SAMPLED = List.of("jdk.ExecutionSample", "jdk.NativeMethodSample");

    private static final List<String> LONG_ONES = List.of("jdk.JavaMonitorEnter", "jdk.ThreadPark", "jdk.FileForce");

    private static final List<String> ALL_OF = List.of(
            "jdk.ObjectAllocationSample",
            "jdk.GarbageCollection",
            "jdk.GCHeapSummary",
            "jdk.GCPhasePause",
            "jdk.CPULoad",
            "jdk.ThreadCPULoad");

    private static final Set<String> EVENTS =
            Stream.of(SAMPLED, LONG_ONES, ALL_OF).flatMap(List::stream).collect(Collectors.toSet());

    private static final Duration SAMPLE_PERIOD = Duration.ofMillis(10);

    private static final Duration LONG = Duration.ofMillis(10);

    /** What is older is dropped. */
    private static final long MOST_BYTES = 64 << 20;

    private final Recording recording = new Recording();

    private FlightRecording() {}

    static FlightRecording begin() {
        FlightRecording begun = new FlightRecording();
        SAMPLED.forEach(event -> begun.recording.enable(event).withPeriod(SAMPLE_PERIOD));
        LONG_ONES.forEach(event -> begun.recording.enable(event).withThreshold(LONG));
        ALL_OF.forEach(begun.recording::enable);
        begun.recording.setMaxSize(MOST_BYTES);
        begun.recording.start();
        try {
            // The JVM creates the directory of running recordings with the process's umask.
            String repository = System.getProperty("jdk.jfr.repository");
            if (repository != null) {
                OwnerOnlyFiles.restrict(Path.of(repository));
            }
        } catch (IOException e) {
            begun.recording.close();
            throw new UncheckedIOException(e);
        }
        return begun;
    }

    /** Ends it and returns the file's content. */
    byte[] end() {
        try (recording) {
            recording.stop();
            Path directory = Files.createTempDirectory("nightjar-profile");
            Path all = directory.resolve("all.jfr");
            Path ours = directory.resolve("profile.jfr");
            try {
                recording.dump(all);
                try (RecordingFile file = new RecordingFile(all)) {
                    file.write(
                            ours, event -> EVENTS.contains(event.getEventType().getName()));
                }
                return Files.readAllBytes(ours);
            } finally {
                Files.deleteIfExists(ours);
                Files.deleteIfExists(all);
                Files.delete(directory);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
