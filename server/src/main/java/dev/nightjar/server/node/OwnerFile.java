/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.log.LogFiles;
import dev.nightjar.consensus.log.SegmentedLog;
import dev.nightjar.consensus.log.StateFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The file {@code owner} in a data directory and in its log, store and snapshot directories.
 *
 * @param incarnation random number chosen for a new data directory. Member and cluster IDs derive from flags, so they do
 *     not distinguish a member from its wiped successor
 * @param location in the data directory, where the log was last; in the log directory, where the data directory was last;
 *     otherwise empty. Not part of the identity
 */
record OwnerFile(Identity identity, long incarnation, String location) {
    static final String NAME = "owner";

    private static final int FIXED_BYTES = 3 * Long.BYTES;

    /** Returns null if the directory or the file does not exist. */
    static @Nullable OwnerFile read(Path directory) throws IOException {
        if (!Files.exists(directory.resolve(NAME))) {
            return null;
        }
        byte[] content = new StateFile(SegmentedLog.readOnly(directory, _ -> {}), NAME, false).read();
        if (content == null || content.length < FIXED_BYTES) {
            throw new IOException(directory.resolve(NAME) + " is too short");
        }
        ByteBuffer bytes = ByteBuffer.wrap(content);
        return new OwnerFile(
                new Identity(bytes.getLong(), new MemberId(bytes.getLong())),
                bytes.getLong(),
                StandardCharsets.UTF_8.decode(bytes).toString());
    }

    /** Writes the file durably, unless it has this content already. */
    void write(LogFiles.Disk disk, Path directory) throws IOException {
        OwnerFile existing = read(directory);
        if (existing != null && isSameOwner(existing) && location.equals(existing.location)) {
            return;
        }
        byte[] path = location.getBytes(StandardCharsets.UTF_8);
        new StateFile(disk.open(directory), NAME, true)
                .write(ByteBuffer.allocate(FIXED_BYTES + path.length)
                        .putLong(identity.clusterId())
                        .putLong(identity.memberId().value())
                        .putLong(incarnation)
                        .put(path)
                        .array());
    }

    OwnerFile withLocation(Path path) throws IOException {
        return new OwnerFile(identity, incarnation, path.toRealPath().toString());
    }

    boolean isSameOwner(OwnerFile other) {
        return incarnation == other.incarnation
                && identity.clusterId() == other.identity.clusterId()
                && identity.memberId().value() == other.identity.memberId().value();
    }

    String describe() {
        return "member " + identity.memberId() + " of cluster " + Long.toHexString(identity.clusterId())
                + " (incarnation " + Long.toHexString(incarnation) + ")";
    }
}
