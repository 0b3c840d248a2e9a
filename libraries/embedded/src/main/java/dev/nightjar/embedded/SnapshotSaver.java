/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.Nightjar;
import dev.nightjar.NightjarException;
import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Implements {@link Nightjar#saveSnapshot}. */
final class SnapshotSaver {
    private SnapshotSaver() {}

    static void save(Nightjar instance, Rpc rpc, Path file) {
        if (instance.unavailableReason().isEmpty()) {
            var unused = instance.members(); // a linearizable read, after which the member has all acknowledged writes
        }
        Path directory = file.toAbsolutePath().resolveSibling("");
        try {
            Path partial = Files.createTempFile(directory, "snapshot", ".part"); // only its owner can read it
            try {
                try (FileChannel channel = FileChannel.open(partial, StandardOpenOption.WRITE)) {
                    download(rpc, Channels.newOutputStream(channel));
                    channel.force(true);
                }
                Files.move(partial, file, StandardCopyOption.ATOMIC_MOVE);
                FileSystem.real().syncDirectory(directory);
            } finally {
                Files.deleteIfExists(partial);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the snapshot " + file, e);
        }
    }

    /** The last message has the checksum of the others. */
    private static void download(Rpc rpc, OutputStream out) throws IOException {
        Rpc.Response first = rpc.call(Request.of(
                MaintenanceGrpc.getSnapshotMethod(), SnapshotRequest.getDefaultInstance(), Request.Kind.STREAM, false));
        try {
            Semaphore changes = new Semaphore(0);
            first.call().onChange(changes::release);
            MessageDigest digest = SnapshotFile.digest();
            byte[] last = {};
            for (byte[] message = first.message(); message != null; message = next(rpc, first.call(), changes)) {
                digest.update(last);
                last = Rpc.parse(SnapshotResponse.parser(), message).getBlob().toByteArray();
                out.write(last);
            }
            if (!MessageDigest.isEqual(digest.digest(), last)) {
                throw new NightjarException("the snapshot does not match its checksum", null);
            }
        } finally {
            first.call().cancel();
        }
    }

    /** Returns null at the end of the stream. */
    private static byte @Nullable [] next(Rpc rpc, Call call, Semaphore changes) {
        try {
            do {
                changes.drainPermits();
                Status status = call.status();
                byte[] message = call.poll();
                if (message != null || (status != null && status.isOk())) {
                    return message;
                } else if (status != null) {
                    throw Errors.of(status);
                }
            } while (changes.tryAcquire(TimeUnit.NANOSECONDS.convert(rpc.timeout()), TimeUnit.NANOSECONDS));
            throw new UnavailableException("the snapshot has made no progress for " + rpc.timeout(), null);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new UnavailableException("interrupted while saving a snapshot", e);
        }
    }
}
