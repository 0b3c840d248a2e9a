/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * A snapshot being downloaded to {@code FILE.part}, which is renamed after its trailing SHA-256 checksum is verified.
 * Only the owner can read the file because it contains password hashes. Not thread-safe.
 */
final class PartialSnapshotFile implements AutoCloseable {

    private static final int SECTOR_BYTES = 512;

    private final Path target;
    private final Path part;
    private final FileChannel file;
    private final OutputStream out;
    private final MessageDigest digest;

    /** The latest chunk. It may be the checksum, so it is digested only when another chunk follows. */
    private byte[] lastChunk = {};

    private long bytes;

    PartialSnapshotFile(Path target) throws IOException {
        this.target = target;
        this.part = target.resolveSibling(target.getFileName() + ".part");
        this.digest = sha256();
        Files.deleteIfExists(part);
        // CREATE_NEW prevents writing to a file or symlink that another user has created since the deletion.
        this.file = OwnerOnlyFiles.open(part, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
        this.out = Channels.newOutputStream(file);
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    void write(byte[] chunk) throws IOException {
        digest.update(lastChunk);
        lastChunk = chunk;
        bytes += chunk.length;
        out.write(chunk);
    }

    /** Returns the number of bytes written so far. */
    long size() {
        return bytes;
    }

    /** Verifies the checksum, fsyncs the file and renames it to the target. */
    void complete() throws IOException {
        if (bytes % SECTOR_BYTES != digest.getDigestLength() || !MessageDigest.isEqual(lastChunk, digest.digest())) {
            throw new IOException("incomplete download: checksum mismatch");
        }
        file.force(true);
        Files.move(part, target, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Closes the file and deletes it if it is incomplete. */
    @Override
    public void close() throws IOException {
        file.close();
        Files.deleteIfExists(part);
    }
}
