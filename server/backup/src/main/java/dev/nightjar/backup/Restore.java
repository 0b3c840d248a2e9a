/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Archive.DamagedFileException;
import dev.nightjar.backup.Branch.Chain;
import dev.nightjar.backup.Catalog.Entry;
import dev.nightjar.formats.snapshot.BackupRecord;
import dev.nightjar.formats.snapshot.RecordRestore;
import dev.nightjar.formats.snapshot.RestoreSource;
import dev.nightjar.formats.snapshot.StoreRestore.RestoredState;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.state.cluster.Timeline;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Restores one point of a branch. Not thread-safe. */
public final class Restore {
    private final Archive archive;
    private final Branch branch;
    private final RestoreTarget target;
    private final Listener listener;
    private final Map<Upload, String> damaged = new LinkedHashMap<>();
    private @Nullable Upload resumedAt;

    /** Follows the progress. */
    public interface Listener {
        /** A chain is about to be read. If one of its files is damaged, another chain may follow. */
        void onStart(Chain chain);

        void onRead(long bytes);

        /** Reports a problem that does not stop the restore. */
        void onWarning(String message);
    }

    /** Writes a store. If it fails, it must leave nothing behind that prevents another attempt. */
    @FunctionalInterface
    public interface Destination<T, E extends Exception> {
        T write(RestoreSource source) throws IOException, E;
    }

    /**
     * @param revision the restored revision, before it was raised
     * @param millis the time of the last restored change, or 0 if it is unknown
     */
    public record Result<T>(T written, long revision, long millis) {
        /** Returns the revision, and the earliest restore time that includes that revision. */
        public String describe() {
            return "revision " + revision + (millis == 0 ? "" : " (" + Upload.formatTime(millis + 1) + ")");
        }
    }

    /**
     * The outcome of {@link #verify}.
     *
     * @param hash the newest hash that the server has recorded, which matches the restored store; null if there is none
     * @param digest the digest of the server's history, which matches the digest of the restored changes; 0 if there is
     *     none
     */
    public record Verified(long keys, @Nullable KvHash hash, int digest) {}

    public Restore(Archive archive, Branch branch, RestoreTarget target, Listener listener) {
        this.archive = archive;
        this.branch = branch;
        this.target = target;
        this.listener = listener;
    }

    /**
     * Returns the files to read.
     *
     * @throws IOException if the target cannot be restored, or needs another key
     */
    public Chain plan() throws IOException {
        try {
            return branch.plan(target, entry -> isIntact(entry) && archive.canRead(entry.upload()));
        } catch (IOException e) {
            for (Entry entry : planWithAnyKey().entries()) {
                archive.requireKey(entry.upload());
            }
            throw e;
        }
    }

    private Chain planWithAnyKey() throws IOException {
        try {
            return branch.plan(target, this::isIntact);
        } catch (IOException e) {
            throw damaged.isEmpty()
                    ? e
                    : new IOException(String.join("; ", damaged.values()) + ", so " + e.getMessage(), e);
        }
    }

    private boolean isIntact(Entry entry) {
        return !damaged.containsKey(entry.upload());
    }

    /**
     * Restores the target.
     *
     * @param raisedRevision the revision of the new store, whose history is then compacted; 0 to keep both
     */
    public <T, E extends Exception> Result<T> run(long raisedRevision, Destination<T, E> destination)
            throws IOException, E {
        return read((_, reader) ->
                destination.write(new RecordRestore(raised(reader, raisedRevision), reader::compactedRevision)));
    }

    @FunctionalInterface
    private interface Attempt<T, E extends Exception> {
        T run(Chain chain, ChainReader reader) throws IOException, E;
    }

    /** Avoids a damaged file if an older base or an overlapping delta can replace it. */
    private <T, E extends Exception> Result<T> read(Attempt<T, E> attempt) throws IOException, E {
        while (true) {
            Chain chain = plan();
            damaged.values().forEach(problem -> listener.onWarning(problem + "; using other files"));
            listener.onStart(chain);
            try (ChainReader reader =
                    new ChainReader(archive, chain, target, branch.indexBefore(target), listener::onRead)) {
                return new Result<>(attempt.run(chain, reader), reader.revision(), reader.millis());
            } catch (DamagedFileException e) {
                damaged.put(e.upload, String.valueOf(e.getMessage()));
            }
        }
    }

    private static BackupRecord.Cursor raised(BackupRecord.Cursor records, long revision) {
        boolean[] ended = {false};
        return () -> {
            BackupRecord record = ended[0] ? null : records.next();
            if (record != null || ended[0] || revision == 0) {
                return record;
            }
            ended[0] = true;
            return BackupRecord.raise(revision, Stamp.NONE);
        };
    }

    /**
     * Restores the latest point for a member that takes over the branch. Before the member can start, the revision bump
     * is added to the branch as a delta in an epoch of its own. The chain thus continues without a new base, and a
     * later restore neither finds two histories nor reuses a revision.
     *
     * @param index the Raft index of the restored state, which must exceed all in the archive
     * @param raisedRevision 0 keeps the revision and the history
     */
    public <T, E extends Exception> Result<T> resume(
            long index, long raisedRevision, long nowMillis, Destination<T, E> destination) throws IOException, E {
        archive.guardEncryption(branch.entries());
        List<Timeline.Start> epochs = new ArrayList<>(branch.lineage().epochs());
        long epochIndex = Math.max(branch.newest().to(), epochs.getLast().index()) + 1;
        long millis = Math.max(nowMillis, branch.newest().millis());
        long epoch = new SecureRandom().nextLong() | 1;
        epochs.add(new Timeline.Start(Timeline.UNKNOWN, epochIndex)); // marks the takeover
        epochs.add(new Timeline.Start(epoch, epochIndex + 1));
        Upload upload = new Upload(
                branch.lineage().history(),
                epoch,
                false,
                branch.newest().to(),
                index,
                Math.max(raisedRevision, branch.newest().revision()),
                millis,
                archive.keyId(),
                (int) epoch);
        List<Timeline.Start> uploadedEpochs = List.copyOf(epochs);
        epochs.add(new Timeline.Start(Timeline.UNKNOWN, index + 1));
        Queue<BackupRecord> raise = new ArrayDeque<>();
        if (raisedRevision > 0) {
            raise.add(BackupRecord.raise(raisedRevision, new Stamp(millis, Author.UNKNOWN)));
        }
        return read((_, reader) -> destination.write(new RestoreSource() {
            private final RestoreSource source =
                    new RecordRestore(raised(reader, raisedRevision), reader::compactedRevision);

            @Override
            public void writeHistory(RecordStore store, long revisionBump) throws IOException {
                source.writeHistory(store, revisionBump);
            }

            @Override
            public void writeMetadata(RestoredState state) throws IOException {
                source.writeMetadata(state);
                int digest = raise.isEmpty() ? reader.digest() : raise.element().addTo(reader.digest());
                state.continueHistory(epochs, digest);
                var header = new Archive.Header(
                        raise.isEmpty() ? reader.compactedRevision() : raisedRevision, uploadedEpochs);
                var body = new Archive.Body(new Archive.Digests(reader.digest(), digest, null), raise::poll);
                archive.write(upload, header, body, Integer.MAX_VALUE, archive::put);
                resumedAt = upload;
            }
        }));
    }

    /** Returns the delta that {@link #resume} has added. */
    public Upload resumedAt() {
        return Objects.requireNonNull(resumedAt);
    }

    /**
     * Restores the target into a temporary directory and compares its hash with the server's. Then checks all other
     * files, and the links between them.
     *
     * @throws IOException if the hashes differ or a file is damaged
     */
    public Result<Verified> verify(Path scratchDirectory) throws IOException {
        Result<Verified> result = read((chain, reader) -> compareHash(chain, reader, scratchDirectory));
        checkFiles();
        branch.entries().reversed().stream()
                .map(Entry::upload)
                .filter(upload -> !archive.canRead(upload))
                .findFirst()
                .ifPresent(upload -> listener.onWarning("the files up to " + upload.describe()
                        + " are encrypted with a key that was not given, so only their checksums were verified"));
        if (!damaged.isEmpty()) {
            throw new IOException(result.describe() + " can be restored, but some earlier points cannot: "
                    + String.join("; ", damaged.values()));
        }
        return result;
    }

    private void checkFiles() throws IOException {
        NavigableMap<Long, Integer> digests = new TreeMap<>(); // by the index at which an upload ends
        try (Downloads downloads = new Downloads(archive, branch.entries())) {
            for (Entry entry : branch.entries()) {
                Upload upload = entry.upload();
                Iterator<Downloads.Download> files =
                        Stream.generate(downloads::next).limit(entry.parts()).iterator();
                try {
                    int digest =
                            checkUpload(files, digests.tailMap(upload.from()).values());
                    if (digest != HistoryDigest.NONE) {
                        digests.put(upload.to(), digest);
                    }
                } catch (DamagedFileException e) {
                    files.forEachRemaining(file -> file.content().cancel(false));
                    boolean expiredSinceListing = entry.isComplete() && e.getCause() instanceof NoSuchFileException;
                    if (!expiredSinceListing) {
                        damaged.put(e.upload, String.valueOf(e.getMessage()));
                    }
                }
            }
        }
    }

    /**
     * Returns the digest at the end of an upload. If the upload's encryption key is not available, verifies only the
     * checksums and returns {@link HistoryDigest#NONE}.
     */
    private int checkUpload(Iterator<Downloads.Download> files, Collection<Integer> earlier) throws IOException {
        DigestCheck check = null;
        while (true) {
            Archive.Content content = files.next().await();
            Upload.Part part = content.part();
            if (archive.canRead(part.upload())) {
                Archive.Body body = archive.decrypt(content);
                check = check == null ? new DigestCheck(body.digests(), earlier) : check;
                if (!part.upload().isBase()) {
                    check.addAll(body.records());
                }
            }
            if (part.isLast()) {
                return check == null ? HistoryDigest.NONE : check.finish(part);
            }
        }
    }

    /**
     * The hash depends on the compacted revision. If the server has compacted again since its last hash, the chain is
     * restored a second time up to that hash. One store with all the history since then would not fit the server's memory.
     */
    private Verified compareHash(Chain chain, ChainReader reader, Path scratchDirectory) throws IOException {
        Verified verified;
        try (ScratchStore scratch = restoreForHash(reader, scratchDirectory)) {
            KvHash hash = reader.hash();
            verified = new Verified(scratch.store().keyCount(), hash, reader.digest());
            if (hash == null) {
                return verified;
            } else if (hash.compactedRevision() >= reader.compactedRevision()) {
                requireHash(scratch, hash);
                return verified;
            }
        }
        long end = reader.hashedUpload().to();
        Chain start = new Chain(
                chain.base(),
                chain.deltas().stream()
                        .filter(delta -> delta.upload().to() <= end)
                        .toList());
        listener.onStart(start);
        try (ChainReader again = new ChainReader(archive, start, RestoreTarget.LATEST, end, listener::onRead);
                ScratchStore scratch = restoreForHash(again, scratchDirectory)) {
            requireHash(scratch, Objects.requireNonNull(again.hash()));
        }
        return verified;
    }

    private static ScratchStore restoreForHash(ChainReader reader, Path directory) throws IOException {
        LongSupplier compacted = () -> {
            KvHash hash = reader.hash();
            return Math.max(reader.compactedRevision(), hash == null ? -1 : hash.compactedRevision());
        };
        return ScratchStore.restore(directory, new RecordRestore(reader, compacted), 0);
    }

    private static void requireHash(ScratchStore scratch, KvHash expected) throws IOException {
        KvHash found = scratch.store().computeHash(expected.revision(), () -> false);
        if (!expected.equals(found)) {
            throw new IOException(
                    "the restored store differs from the server's: it has " + found + " instead of " + expected);
        }
    }

    /** Returns whether a file has been found damaged. */
    public boolean hasFoundDamage() {
        return !damaged.isEmpty();
    }
}
