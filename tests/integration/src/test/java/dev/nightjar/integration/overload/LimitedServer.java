/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A server in a cgroup of its own if one can be created, and otherwise with the JVM options for that limit. */
final class LimitedServer implements AutoCloseable {
    private static final Path CGROUP_V1 = Path.of("/sys/fs/cgroup/memory");

    /** Not started. */
    final ServerUnderTest server;

    private final @Nullable Path cgroup;
    private final List<String> wrapper;
    private final String javaOptions;

    LimitedServer(Path directory, int limitMib, List<String> flags) throws IOException {
        cgroup = createCgroup();
        if (cgroup == null) {
            String options = sizeMemory(directory, limitMib, "").output().strip();
            wrapper = List.of();
            javaOptions = options;
            server = Installation.newServer(
                    directory,
                    Stream.concat(Stream.of(options.split(" ", -1)), flags.stream())
                            .toList());
        } else {
            Files.writeString(cgroup.resolve("memory.limit_in_bytes"), Long.toString((long) limitMib << 20));
            String join = "echo $$ >\"$0/cgroup.procs\" && exec \"$@\"";
            wrapper = List.of("sh", "-c", join, cgroup.toString());
            javaOptions = "";
            server = Installation.newServer(directory, flags, wrapper.toArray(String[]::new));
        }
    }

    /** Runs {@code nightjar} with the same limit, while the server is stopped. */
    Commands.Result run(String... arguments) {
        List<String> command = new ArrayList<>(wrapper);
        command.add(Installation.script());
        command.addAll(List.of(arguments));
        return Commands.tryRun(Path.of("."), Duration.ofMinutes(5), command, Map.of("NIGHTJAR_JAVA_OPTS", javaOptions));
    }

    /** Prints the JVM options that the start script chooses for a limit. */
    static Commands.Result sizeMemory(Path directory, int limitMib, String javaOptions) {
        return runScript(
                directory,
                "limit_mib=" + limitMib + " memory_options=; size_memory; echo $memory_options",
                javaOptions);
    }

    /** Runs shell commands that use the functions of {@code memory.sh}. */
    static Commands.Result runScript(Path directory, String commands, String javaOptions) {
        String script = Installation.home().resolve("lib/memory.sh").toString();
        return Commands.tryRun(
                directory,
                Duration.ofMinutes(1),
                List.of("sh", "-euc", ". \"$0\"; " + commands, script),
                Map.of("NIGHTJAR_JAVA_OPTS", javaOptions, "JDK_JAVA_OPTIONS", "", "JAVA_TOOL_OPTIONS", ""));
    }

    /** Returns a new child of this process's cgroup, or null. Cgroup v2 allows no limits below a cgroup with processes. */
    private static @Nullable Path createCgroup() throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self/cgroup"))) {
            String[] fields = line.split(":", 3);
            Path parent = Path.of(CGROUP_V1 + fields[2]);
            if (fields[1].equals("memory") && Files.isWritable(parent)) {
                return Files.createDirectory(parent.resolve("nightjar-" + UUID.randomUUID()));
            }
        }
        return null;
    }

    @Override
    public void close() throws IOException {
        server.close();
        if (cgroup != null) {
            Files.delete(cgroup);
        }
    }
}
