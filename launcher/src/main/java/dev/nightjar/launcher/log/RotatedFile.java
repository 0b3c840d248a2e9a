/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.server.config.ServerConfig;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.concurrent.Executor;

/**
 * A log file that makes room for a new one when it is full. The old one gets a name with the time, {@link OldLogFiles}
 * sees to what becomes of it. Called by one thread at a time.
 */
final class RotatedFile extends OutputStream {
    private static final int DEFAULT_MEGABYTES = 100;

    private final Path path;
    private final long limitBytes;
    private final OldLogFiles old;
    private final InstantSource clock;
    private final Executor housekeeper;
    private OutputStream stream;
    private long bytes;

    /** @param housekeeper removes and compresses old files, one task after the other */
    RotatedFile(Path path, ServerConfig.Rotation rotation, InstantSource clock, Executor housekeeper)
            throws IOException {
        this.path = path;
        this.limitBytes = (rotation.maxSize() == 0 ? DEFAULT_MEGABYTES : rotation.maxSize()) * 1024L * 1024;
        this.old = new OldLogFiles(path, rotation);
        this.clock = clock;
        this.housekeeper = housekeeper;
        Path folder = path.toAbsolutePath().getParent();
        if (folder != null) {
            OwnerOnlyFiles.createDirectories(folder);
        }
        this.stream = new LogFile(path);
        this.bytes = Files.size(path);
        tidy();
    }

    private void tidy() {
        housekeeper.execute(() -> old.tidy(clock.instant()));
    }

    @Override
    public void write(byte[] line, int offset, int length) throws IOException {
        if (bytes > 0 && bytes + length > limitBytes) {
            begin();
        }
        stream.write(line, offset, length);
        bytes += length;
    }

    private void begin() throws IOException {
        stream.close();
        try {
            var _ = Files.move(path, old.name(clock.instant()));
            tidy();
        } catch (IOException e) {
            // Lines matter more than the size of files; the next attempt is a whole file later.
        }
        stream = new LogFile(path);
        bytes = 0;
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void close() throws IOException {
        stream.close();
    }
}
