/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;

/** The processes of a local cluster and the directory that has their files. Closing it removes both. Thread-safe. */
public final class ProcessGroup implements Closeable {
    private final Path directory;
    private final List<ServerProcess> processes = new CopyOnWriteArrayList<>();

    /** Creates a new directory below {@code dataRoot}. */
    public ProcessGroup(Path dataRoot) throws IOException {
        directory = Files.createDirectories(dataRoot.resolve("cluster-" + UUID.randomUUID()));
    }

    public Path directory() {
        return directory;
    }

    public void addAll(List<? extends ServerProcess> members) {
        processes.addAll(members);
    }

    /** Reports a member that has crashed, which the clients of the other members would not notice. */
    @Override
    public void close() throws IOException {
        try {
            for (ServerProcess process : processes) {
                process.checkNotExited();
            }
        } finally {
            processes.forEach(ServerProcess::kill);
            ServerProcess.delete(directory);
        }
    }
}
