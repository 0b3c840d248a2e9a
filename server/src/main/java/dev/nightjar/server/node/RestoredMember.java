/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.log.DiskFiles;
import dev.nightjar.core.backup.StoreRestore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes the files of a member out of a backup. One thread.
 *
 * <p>The file that says whose files these are is written last: before, no server starts on them. If something goes
 * wrong, all that was made is removed.
 */
public final class RestoredMember {

    private static final Set<String> ALLOWED = Set.of(DataDirectory.FILE_SYSTEMS_OWN, DataDirectory.LOCK);

    private final Path root;
    private final @Nullable Path logDirectory;
    private final Identity identity;
    private final List<Member> members;

    /**
     * @param root the data directory; empty or missing
     * @param logDirectory where the consensus log is to be; null for a place in the data directory
     * @param identity who the member is
     * @param members of the new cluster, the member among them
     */
    public RestoredMember(Path root, @Nullable Path logDirectory, Identity identity, List<Member> members) {
        this.root = root;
        this.logDirectory = logDirectory;
        this.identity = identity;
        this.members = List.copyOf(members);
    }

    /** What was restored. */
    public record Restored(long revision, long keys) {}

    /**
     * Makes the files.
     *
     * @param raiseBy see {@link StoreRestore#writeHistory}
     * @throws UnusableFilesException if a directory is not empty
     */
    public Restored make(StoreRestore backup, long raiseBy) throws IOException, UnusableFilesException {
        requireEmpty(root);
        DataDirectory.create(root);
        boolean ownsLog = false;
        boolean unfinished = false;
        try (DirectoryLock _ = DataDirectory.lock(root)) {
            requireEmpty(root); // another restore may have come to its end meanwhile
            Ownership.requireUnused(root, logDirectory);
            unfinished = true; // only now, as all that is there before is another's
            Restored restored;
            try (Ownership ownership = Ownership.acquire(root, logDirectory, identity)) {
                ownsLog = true;
                ownership.record(DiskFiles::at);
                restored = new FoundedFiles(root, ownership.wal(), identity.memberId(), members).write(backup, raiseBy);
                PeerLedger.createRestored(DiskFiles.at(root));
            }
            DataDirectory.writeFormat(root, identity);
            unfinished = false;
            return restored;
        } finally {
            if (unfinished) {
                empty(root);
                if (ownsLog && logDirectory != null) {
                    empty(logDirectory);
                }
            }
        }
    }

    private void requireEmpty(Path directory) throws UnusableFilesException {
        try {
            if (!Files.exists(directory)
                    || ALLOWED.containsAll(DataDirectory.namesBesideLog(directory, logDirectory))) {
                return;
            }
        } catch (IOException e) {
            throw new UnusableFilesException(notEmpty(directory), e);
        }
        throw new UnusableFilesException(notEmpty(directory));
    }

    private static String notEmpty(Path directory) {
        return "data-dir \"" + directory + "\" not empty or could not be read";
    }

    /** Removes what was made in a directory that was empty. */
    static void empty(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return;
        }
        try (Stream<Path> all = Files.walk(directory)) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                if (!path.equals(directory) && !path.endsWith(DataDirectory.FILE_SYSTEMS_OWN)) {
                    Files.delete(path);
                }
            }
        }
    }
}
