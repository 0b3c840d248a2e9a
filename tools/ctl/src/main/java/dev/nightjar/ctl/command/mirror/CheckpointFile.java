/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.gson.JsonParseException;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.LockFile;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * A checkpoint in a local file, locked against a second mirror. Not thread-safe.
 *
 * <p>The file is not synced, because it is rewritten for every transaction. After a power failure it can be outdated or
 * corrupt, which makes the mirror repeat work.
 */
final class CheckpointFile implements CheckpointStore {

    private final Path file;
    private final LockFile lock;
    private final Consumer<String> log;
    private String saved = "";

    private CheckpointFile(Path file, LockFile lock, Consumer<String> log) {
        this.file = file;
        this.lock = lock;
        this.log = log;
    }

    /**
     * Creates the directory if necessary and locks the checkpoint.
     *
     * @throws CtlException if another mirror holds the lock
     */
    static CheckpointFile open(Path file, Consumer<String> log) throws IOException {
        OwnerOnlyFiles.createDirectories(
                Objects.requireNonNull(file.toAbsolutePath().getParent()));
        LockFile lock;
        try {
            lock = LockFile.exclusive(file.resolveSibling(file.getFileName() + ".lock"));
        } catch (LockFile.HeldException _) {
            throw new CtlException(
                    ExitCode.ERROR,
                    "another make-mirror is using " + file
                            + "; if it mirrors other clusters with the same IDs, set another --checkpoint-dir");
        }
        log.accept("Checkpoint: " + file);
        return new CheckpointFile(file, lock, log);
    }

    @Override
    public MirrorCheckpoint load() {
        try {
            return MirrorCheckpoint.fromJson(Files.readString(file));
        } catch (NoSuchFileException e) {
            return new MirrorCheckpoint();
        } catch (JsonParseException | CharacterCodingException e) {
            log.accept("Warning: the checkpoint is corrupt. Starting over.");
            return new MirrorCheckpoint();
        } catch (IOException e) {
            throw failure("read", e);
        }
    }

    @Override
    public void save(MirrorCheckpoint checkpoint) {
        String json = checkpoint.toJson();
        if (json.equals(saved)) {
            return;
        }
        try {
            FileSystem.real()
                    .writeAtomically(file, false, out -> out.writeFully(StandardCharsets.UTF_8.encode(json), 0));
        } catch (IOException e) {
            throw failure("write", e);
        }
        saved = json;
    }

    @Override
    public void close() {
        try {
            lock.close();
        } catch (IOException e) {
            throw failure("unlock", e);
        }
    }

    private CtlException failure(String action, IOException cause) {
        return new CtlException(ExitCode.IO, "cannot " + action + " the checkpoint " + file + ": " + cause, cause);
    }
}
