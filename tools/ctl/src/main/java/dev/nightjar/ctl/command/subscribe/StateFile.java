/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Objects;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/** The file of {@code --state-file}, locked against other hooks. Not thread-safe. */
final class StateFile implements Closeable {

    /** On etcd, a token contains a key. */
    private static final long MAX_BYTES = 16 << 20;

    private final Path file;
    private final HookLock lock;
    private boolean isSaved;
    private Position position;

    private StateFile(Path file, HookLock lock, @Nullable Position saved) {
        this.file = file;
        this.lock = lock;
        isSaved = saved != null;
        position = Objects.requireNonNullElse(saved, Position.NONE);
    }

    /** Locks and reads a file. One that is missing or empty has no position. */
    static StateFile open(Path path) throws IOException {
        if (Files.exists(path) && !Files.isRegularFile(path)) {
            throw CtlException.badArguments("the state file " + path + " is not a regular file");
        }
        Path file = Files.exists(path) ? path.toRealPath() : path.toAbsolutePath();
        if (!Files.isDirectory(file.resolveSibling("."))) {
            throw new CtlException(ExitCode.IO, "the directory of the state file " + path + " does not exist");
        }
        HookLock lock = HookLock.acquire(sibling(file, "lock"), sibling(file, "input"), "the state file " + path);
        try {
            Files.deleteIfExists(sibling(file, "next"));
            return new StateFile(file, lock, read(file));
        } catch (IOException | RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    private static Path sibling(Path file, String purpose) {
        return file.resolveSibling("." + file.getFileName() + ".nightjar-" + purpose);
    }

    private static @Nullable Position read(Path file) throws IOException {
        if (!Files.exists(file)) {
            return null;
        }
        if (Files.size(file) > MAX_BYTES) {
            throw unusable(file, "it is too large to be one");
        }
        JsonElement json;
        try {
            json = JsonParser.parseString(new String(Files.readAllBytes(file), UTF_8));
        } catch (JsonParseException _) {
            throw unusable(file, "it is not JSON in UTF-8");
        }
        if (json.isJsonNull()) {
            return null;
        }
        if (json instanceof JsonObject object
                && object.get("revision") instanceof JsonPrimitive revision
                && revision.isNumber()
                && object.get("resume_token") instanceof JsonPrimitive token
                && object.get("checksum") instanceof JsonPrimitive checksum) {
            Position position = new Position(revision.getAsLong(), token.getAsString());
            if (!checksum.getAsString().equals(checksum(position))) {
                throw unusable(file, "its checksum does not match");
            }
            return position;
        }
        throw unusable(file, "it lacks a revision, a resume_token or a checksum");
    }

    static CtlException unusable(Path file, String cause) {
        return new CtlException(
                ExitCode.INVALID_INPUT,
                file + " is damaged or is not a state file: " + cause
                        + "; to start again with a reset, delete it or name another file");
    }

    /** A damaged token could pass for a later one, and skip changes. */
    private static String checksum(Position position) {
        CRC32 crc = new CRC32();
        crc.update((position.revision() + " " + position.token()).getBytes(UTF_8));
        return HexFormat.of().toHexDigits((int) crc.getValue());
    }

    HookLock lock() {
        return lock;
    }

    /** Returns whether the file is missing or empty, unlike one whose position a reset has cleared. */
    boolean isBlank() {
        return !isSaved;
    }

    Position position() {
        return position;
    }

    /** Replaces the file atomically and durably, unless it has this position already. */
    void save(Position reached) throws IOException {
        if (isSaved && reached.equals(position)) {
            return;
        }
        JsonObject json = new JsonObject();
        json.addProperty("revision", reached.revision());
        json.addProperty("resume_token", reached.token());
        json.addProperty("checksum", checksum(reached));
        Path next = sibling(file, "next");
        try {
            try (FileChannel channel = OwnerOnlyFiles.open(next, CREATE_NEW, WRITE)) {
                Channels.newOutputStream(channel).write((json + "\n").getBytes(UTF_8));
                channel.force(true);
            }
            Files.move(next, file, ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(next);
        }
        Entries.syncDirectory(file.resolveSibling("."));
        position = reached;
        isSaved = true;
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
