/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Resident memory.
 *
 * @param anonymousBytes heap, stacks and shared memory
 * @param fileBytes mapped files, which the kernel can reclaim
 */
public record Memory(long anonymousBytes, long fileBytes) {
    /** Reads the memory of a process. Returns empty if the process has ended or the system is not Linux. */
    static Optional<Memory> of(long pid) {
        try {
            return parse(Files.readString(Path.of("/proc/" + pid + "/status"), StandardCharsets.ISO_8859_1));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    static Optional<Memory> parse(String status) {
        Map<String, Long> bytes = new HashMap<>();
        status.lines().filter(line -> line.startsWith("Rss")).forEach(line -> {
            String[] fields = line.split(":?\\s+", -1);
            bytes.put(fields[0], Long.parseLong(fields[1]) * 1024);
        });
        return Optional.ofNullable(bytes.get("RssAnon"))
                .map(anonymous ->
                        new Memory(anonymous + bytes.getOrDefault("RssShmem", 0L), bytes.getOrDefault("RssFile", 0L)));
    }

    public long totalBytes() {
        return anonymousBytes + fileBytes;
    }

    public Memory dividedBy(int members) {
        return new Memory(anonymousBytes / members, fileBytes / members);
    }

    public Memory plus(Memory other) {
        return new Memory(anonymousBytes + other.anonymousBytes, fileBytes + other.fileBytes);
    }
}
