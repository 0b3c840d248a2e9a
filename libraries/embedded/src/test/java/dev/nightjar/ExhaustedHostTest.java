/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link ExhaustedHost} in a child JVM. */
@Tag("memory")
class ExhaustedHostTest {
    @Test
    void server_keeps_working_or_says_that_it_stopped_after_a_full_heap(@TempDir Path directory) throws Exception {
        run(directory, "heap", "-Xmx64m");
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void listeners_that_block_at_the_thread_limit_miss_nothing(@TempDir Path directory) throws Exception {
        run(directory, "threads", "-Xss" + ExhaustedHost.STACK_BYTES);
    }

    private static void run(Path directory, String resource, String option) throws Exception {
        Path output = directory.resolve("output");
        ProcessBuilder builder = new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                option,
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                ExhaustedHost.class.getName(),
                resource,
                directory.resolve("data").toString(),
                directory.resolve("keys").toString());
        builder.environment().put("MALLOC_ARENA_MAX", "1"); // arenas would count against the limit on address space
        Process host = builder.redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            boolean succeeded = host.waitFor(3, TimeUnit.MINUTES) && host.exitValue() == 0;
            assertThat(succeeded).as(Files.readString(output)).isTrue();
        } finally {
            host.destroyForcibly();
        }
        // Restarted in this JVM, because a class that failed to initialize stays unusable in the other one.
        try (Nightjar restarted =
                Nightjar.builder().dataDirectory(directory.resolve("data")).start()) {
            assertThat(Files.readAllLines(directory.resolve("keys")))
                    .isNotEmpty()
                    .allMatch(key -> restarted.store().get(key).isPresent());
        }
    }
}
