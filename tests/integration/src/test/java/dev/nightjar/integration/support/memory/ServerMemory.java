/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.memory;

import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Memory usage of a server process as reported by {@code /proc}.
 *
 * @param residentBytes resident set size, including mapped files
 * @param anonymousBytes resident anonymous memory, which excludes mapped files
 */
public record ServerMemory(long residentBytes, long anonymousBytes) {
    /** Reads the current memory usage of a running server. */
    public static ServerMemory of(ServerUnderTest server) {
        try {
            List<String> lines = Files.readAllLines(Path.of("/proc/" + server.pid() + "/status"));
            return new ServerMemory(kibibytes(lines, "VmRSS:") * 1024, kibibytes(lines, "RssAnon:") * 1024);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long kibibytes(List<String> lines, String name) {
        return lines.stream()
                .filter(line -> line.startsWith(name))
                .map(line -> line.substring(name.length()).replace("kB", "").strip())
                .mapToLong(Long::parseLong)
                .findFirst()
                .orElseThrow(() -> new AssertionError("process status has no field " + name));
    }
}
