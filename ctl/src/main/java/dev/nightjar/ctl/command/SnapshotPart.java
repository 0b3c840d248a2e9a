/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Set;

/**
 * A snapshot on its way into a file: it gets its name when all has come, and the checksum at its end is right. For its
 * owner only, as it holds the hashes of passwords. One thread.
 */
final class SnapshotPart implements AutoCloseable {

    private static final int SECTOR_BYTES = 512;

    private final Path target;
    private final Path part;
    private final FileChannel file;
    private final OutputStream out;
    private final MessageDigest digest;

    /** What came last, which may be the checksum: so it is digested when more comes. */
    private byte[] last = {};

    private long bytes;

    SnapshotPart(Path target) throws IOException {
        this.target = target;
        this.part = target.resolveSibling(target.getFileName() + ".part");
        this.digest = sha256();
        Files.deleteIfExists(part);
        // CREATE_NEW, so that a file or link that another user puts there meanwhile is not written to.
        this.file = FileChannel.open(
                part, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), ownerOnly(part));
        this.out = Channels.newOutputStream(file);
    }

    private static FileAttribute<?>[] ownerOnly(Path path) {
        return path.getFileSystem().supportedFileAttributeViews().contains("posix")
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
                }
                : new FileAttribute<?>[0];
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    void write(byte[] piece) throws IOException {
        digest.update(last);
        last = piece;
        bytes += piece.length;
        out.write(piece);
    }

    /** All has come: checks it, makes it durable and gives it its name. */
    void complete() throws IOException {
        if (bytes % SECTOR_BYTES != digest.getDigestLength() || !MessageDigest.isEqual(last, digest.digest())) {
            throw new IOException("what came is not complete, its checksum does not match");
        }
        file.force(true);
        Files.move(part, target, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Removes what is not complete. */
    @Override
    public void close() throws IOException {
        file.close();
        Files.deleteIfExists(part);
    }
}
