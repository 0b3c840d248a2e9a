/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The bytes that a process has read from storage and written to it. Reads from the page cache do not count. */
public record DiskIo(long readBytes, long writtenBytes) {
    /** Returns Linux's counters for a process, which include those of its children that have exited. */
    public static DiskIo of(long pid) throws IOException {
        List<String> lines = Files.readAllLines(Path.of("/proc/" + pid + "/io"));
        return new DiskIo(field(lines, "read_bytes: "), field(lines, "write_bytes: "));
    }

    private static long field(List<String> lines, String label) {
        return lines.stream()
                .filter(line -> line.startsWith(label))
                .mapToLong(line -> Long.parseLong(line.substring(label.length())))
                .sum();
    }

    public DiskIo plus(DiskIo other) {
        return new DiskIo(readBytes + other.readBytes, writtenBytes + other.writtenBytes);
    }

    public DiskIo minus(DiskIo other) {
        return new DiskIo(readBytes - other.readBytes, writtenBytes - other.writtenBytes);
    }
}
