/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/** The cgroups that limit the memory of a cluster's members. Not thread-safe. */
final class Cgroups implements AutoCloseable {
    private final List<Path> created = new ArrayList<>();

    /** Returns a command that runs its arguments under a limit: in cgroup v1 if that is writable, else through systemd. */
    List<String> limit(int mib) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self/cgroup"))) {
            String[] fields = line.split(":", 3);
            Path parent = Path.of("/sys/fs/cgroup/memory" + fields[2]);
            if (fields[1].equals("memory") && Files.isWritable(parent)) {
                Path group = Files.createDirectory(parent.resolve("nightjar-bench-" + UUID.randomUUID()));
                created.add(group);
                Files.writeString(group.resolve("memory.limit_in_bytes"), mib + "M");
                Files.writeString(group.resolve("memory.swappiness"), "0");
                return List.of("sh", "-c", "echo $$ >\"$0/cgroup.procs\" && exec \"$@\"", group.toString());
            }
        }
        return List.of("systemd-run", "--user", "--scope", "--quiet", "-pMemoryMax=" + mib + "M", "-pMemorySwapMax=0");
    }

    /** Their processes must have exited. */
    @Override
    public void close() throws IOException {
        for (Path group : created) {
            Files.delete(group);
        }
    }
}
