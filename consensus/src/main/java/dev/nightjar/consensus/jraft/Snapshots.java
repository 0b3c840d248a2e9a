/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotWriter;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.StateMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves the state machine into the engine's directories. Apply thread; the end of a save on any
 * thread.
 */
final class Snapshots {
    private static final Logger LOG = LoggerFactory.getLogger(Snapshots.class);

    private final StateMachine stateMachine;

    Snapshots(StateMachine stateMachine) {
        this.stateMachine = stateMachine;
    }

    /** Lets the state machine save itself and registers its files. A failure leaves the older snapshot in place. */
    void save(SnapshotWriter writer, Closure done) {
        Path directory = Path.of(writer.getPath());
        CompletableFuture<Void> saved;
        try {
            saved = stateMachine.saveSnapshot(directory);
        } catch (IOException | RuntimeException | Error e) {
            saved = CompletableFuture.failedFuture(e);
        }
        var _ = saved.whenComplete((_, failure) -> done.run(failure == null ? complete(writer) : failed(failure)));
    }

    private static Status complete(SnapshotWriter writer) {
        try {
            register(writer, writer.getCurrentMeta());
            return Status.OK();
        } catch (IOException e) {
            return failed(e);
        }
    }

    private static Status failed(Throwable cause) {
        LOG.warn("could not save a snapshot", cause);
        return new Status(RaftError.ECANCELED, "%s", String.valueOf(cause.getMessage()));
    }

    /**
     * Makes the names in a new snapshot durable, and writes the list of its files. If that were left to JRaft, it would
     * stop the member on a full disk, or take the snapshot for complete.
     */
    static void register(SnapshotWriter writer, SnapshotMeta meta) throws IOException {
        Path directory = Path.of(writer.getPath());
        try (Stream<Path> paths = Files.walk(directory)) {
            for (Path path : paths.toList()) {
                if (Files.isDirectory(path)) {
                    FileSystem.real().syncDirectory(path);
                } else if (!writer.addFile(directory.relativize(path).toString(), SnapshotFiles.describe(path, meta))) {
                    throw new IOException("cannot add " + path);
                }
            }
        }
        if (!writer.saveMeta(meta) || !((LocalSnapshotWriter) writer).sync()) {
            throw new IOException("cannot write to " + directory);
        }
    }
}
