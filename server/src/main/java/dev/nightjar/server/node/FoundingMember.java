/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.log.DiskFiles;
import dev.nightjar.core.storage.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Makes the files of a member that founds a cluster with others, before it starts for the first time: so all know from
 * the first entry on who the members are. Stateless.
 *
 * <p>A mark is there for as long as that takes. If it is found without the file that says whose files these are, the
 * member was cut off, nobody has written anything yet, and it begins again.
 */
public final class FoundingMember {
    private static final List<String> PARTS = List.of(DataDirectory.STORE, DataDirectory.SNAP, DataDirectory.WAL);

    private FoundingMember() {}

    /**
     * Makes them.
     *
     * @param root the data directory
     * @param logDirectory where the consensus log is to be; null for a place in the data directory
     * @param members of the new cluster, the member among them
     * @throws UnusableFilesException if the directory is not a new member's
     */
    public static void make(Path root, @Nullable Path logDirectory, Identity identity, List<Member> members)
            throws UnusableFilesException {
        try {
            DataDirectory.create(root);
            try (DirectoryLock _ = DataDirectory.lock(root)) {
                begin(root, logDirectory);
                Ownership.requireUnused(root, logDirectory);
                try (Ownership ownership = Ownership.acquire(root, logDirectory, identity)) {
                    ownership.record(DiskFiles::at);
                    var _ = new FoundedFiles(root, ownership.wal(), identity.memberId(), members).write(null, 0);
                }
                DataDirectory.writeFormat(root, identity);
                Files.delete(root.resolve(DataDirectory.FOUNDING));
            }
        } catch (IOException e) {
            throw new UnusableFilesException("cannot use the data directory " + root + ": " + e, e);
        }
    }

    private static void begin(Path root, @Nullable Path logDirectory) throws IOException, UnusableFilesException {
        Set<String> names = DataDirectory.namesBesideLog(root, logDirectory);
        if (names.contains(DataDirectory.FORMAT_FILE)) {
            throw new UnusableFilesException("the data directory " + root + " has a member already");
        }
        Path mark = root.resolve(DataDirectory.FOUNDING);
        if (!names.contains(DataDirectory.FOUNDING)) {
            DataDirectory.refuseForeign(root, names);
            OwnerOnlyFiles.createFile(mark);
            DataDirectory.sync(root);
            return;
        }
        OwnerFile owner = OwnerFile.read(root);
        if (owner != null && logDirectory != null) {
            OwnerFile logOwner = OwnerFile.read(logDirectory);
            if (logOwner != null && logOwner.isSameOwner(owner)) {
                RestoredMember.empty(logDirectory.toRealPath());
            }
        }
        for (String name : PARTS) {
            Path part = root.resolve(name);
            if (Files.exists(part)) {
                RestoredMember.empty(part.toRealPath());
            }
        }
        Files.deleteIfExists(root.resolve(OwnerFile.NAME));
    }
}
