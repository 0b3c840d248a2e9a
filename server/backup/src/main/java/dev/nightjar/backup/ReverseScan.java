/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Archive.Content;
import dev.nightjar.backup.Archive.DamagedFileException;
import dev.nightjar.backup.Catalog.Entry;
import dev.nightjar.formats.snapshot.BackupRecord;
import dev.nightjar.mvcc.hash.HistoryDigest;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Visits the puts and deletes of a branch, newest first and each once, with one file in memory besides the downloads.
 * It follows deltas as far back as they reach, because deltas, unlike bases, are never compacted. For earlier
 * revisions, it visits the changes that a base still contains. Runs once, and is not thread-safe.
 */
final class ReverseScan {
    /** The revision of an empty store. No change has this revision. */
    static final long FIRST_REVISION = 1;

    private final Archive archive;
    private final Branch branch;
    private final Damage damage;
    private final Visitor visitor;

    // The newest position that remains to be visited. Revision 0 ends the scan.
    private long revision;
    private int sub = Integer.MAX_VALUE;

    /** The last delta that was read, whose link to the upload before it is not checked yet. */
    private @Nullable Entry successor;

    private int successorDigest;

    @FunctionalInterface
    interface Visitor {
        /**
         * Returns whether to continue.
         *
         * @param isCompacted whether the earlier changes of the key are gone from the base that holds this one
         */
        boolean visit(BackupRecord record, boolean isCompacted) throws IOException;

        /** Changes of these revisions, inclusive, may be missing. */
        default void onGap(long from, long to) throws IOException {}
    }

    /** The uploads that scans have found damaged, and avoid from then on. */
    record Damage(Set<Upload> uploads, Consumer<String> onFound) {}

    /** @param revision the newest one to visit */
    ReverseScan(Archive archive, Branch branch, Damage damage, long revision, Visitor visitor) {
        this.archive = archive;
        this.branch = branch;
        this.damage = damage;
        this.revision = revision;
        this.visitor = visitor;
    }

    /** Visits all changes after a revision. */
    void visitHistory(long after) throws IOException {
        while (revision > after) {
            try {
                readDeltas(after);
                if (revision > after) {
                    bridgeGap(after);
                }
            } catch (DamagedFileException e) {
                avoid(e);
            }
        }
    }

    /**
     * Visits the changes back to the last base before a revision, and then all changes in that base. The scan stops
     * early at a gap, so that it never skips a change of a key and then visits an older one.
     */
    void visitChain(long before) throws IOException {
        while (true) {
            try {
                readDeltas(lastRevision(upload -> upload.isBase() && upload.revision() < before));
                Entry base = firstHolder(Upload::isBase);
                if (base != null && revision > FIRST_REVISION) {
                    readBase(base, FIRST_REVISION, FIRST_REVISION);
                }
                return;
            } catch (DamagedFileException e) {
                avoid(e);
            }
        }
    }

    private void avoid(DamagedFileException e) {
        if (damage.uploads.add(e.upload)) {
            damage.onFound.accept(String.valueOf(e.getMessage()));
        }
    }

    private Stream<Entry> intact(Predicate<Upload> filter) {
        return branch.entries().stream()
                .filter(entry -> filter.test(entry.upload()) && !damage.uploads.contains(entry.upload()));
    }

    private long lastRevision(Predicate<Upload> filter) {
        return intact(filter)
                .mapToLong(entry -> entry.upload().revision())
                .max()
                .orElse(FIRST_REVISION);
    }

    /** Returns the first upload that reaches the current revision. */
    private @Nullable Entry firstHolder(Predicate<Upload> filter) {
        return intact(filter.and(upload -> upload.revision() >= revision))
                .findFirst()
                .orElse(null);
    }

    /** Reads adjoining deltas, from the current revision back to a gap or to the given revision. */
    private void readDeltas(long after) throws IOException {
        Entry holder = firstHolder(_ -> true);
        if (holder == null) {
            return;
        }
        List<Entry> deltas = new ArrayList<>();
        long index = holder.upload().to();
        for (Entry delta : intact(upload -> !upload.isBase() && upload.revision() > after)
                .toList()
                .reversed()) {
            if (delta.upload().from() < index && index <= delta.upload().to()) {
                deltas.add(delta);
                index = delta.upload().from();
            }
        }
        try (Downloads downloads = new Downloads(archive, deltas, true)) {
            for (int i = 0; i < deltas.size() && revision > after; i++) {
                readDelta(deltas.get(i), downloads, after);
            }
        }
        long start = index;
        // The oldest delta may begin with a revision bump, which does not record the revision that preceded it.
        intact(upload -> upload.to() >= start)
                .findFirst()
                .ifPresent(entry -> skipTo(entry.upload().revision()));
    }

    private void readDelta(Entry delta, Downloads downloads, long after) throws IOException {
        skipTo(delta.upload().revision());
        if (delta.parts() > 1) {
            checkDigests(delta, List.of()); // in a pass of its own, because digests run forwards
        }
        for (int part = 0; part < delta.parts() && revision > after; part++) {
            Archive.Body body = archive.decrypt(downloads.next().await());
            List<BackupRecord> records = readAll(body);
            if (delta.parts() == 1) {
                DigestCheck check = new DigestCheck(body.digests(), List.of());
                check.addAll(new ArrayDeque<>(records)::poll);
                var _ = check.finish(delta.lastPart());
            }
            if (part == 0) {
                checkLink(delta.upload(), body.digests().to());
                successor = delta;
                successorDigest = body.digests().from();
            }
            for (BackupRecord record : records.reversed()) {
                if (record.isRevision() && record.revision() > after) {
                    visit(record, false);
                }
            }
        }
    }

    /** Continues down to the next older upload, through a base if there is one. */
    private void bridgeGap(long after) throws IOException {
        long older = Math.max(after, lastRevision(upload -> upload.revision() < revision));
        Entry base = firstHolder(Upload::isBase);
        if (base == null) {
            visitor.onGap(older + 1, revision);
        } else {
            readBase(base, after, older);
        }
        skipTo(older);
    }

    /**
     * Visits a base's uncompacted changes above revision {@code after}, and the changes above {@code compactedAfter}
     * that have survived compaction.
     */
    private void readBase(Entry base, long after, long compactedAfter) throws IOException {
        boolean reported = false;
        try (Downloads downloads = new Downloads(archive, List.of(base), true)) {
            while (downloads.hasNext()) {
                Content content = downloads.next().await();
                Archive.Body body = archive.decrypt(content);
                checkLink(base.upload(), body.digests().to());
                long compacted = content.header().compactedRevision();
                long end = Math.clamp(compacted, after, compactedAfter);
                for (BackupRecord record : readAll(body).reversed()) {
                    if (!record.isRevision()) {
                        continue;
                    }
                    boolean isCompacted = record.revision() <= compacted;
                    if (isCompacted && !reported) {
                        reported = true;
                        reportCompacted(end, compacted);
                    }
                    if (record.revision() <= end || revision <= end) {
                        return;
                    }
                    visit(record, isCompacted);
                }
                if (!downloads.hasNext() && !reported) {
                    reportCompacted(end, compacted);
                }
            }
        }
    }

    private void reportCompacted(long after, long compacted) throws IOException {
        long to = Math.min(revision, compacted);
        if (to > after) {
            visitor.onGap(after + 1, to);
        }
    }

    private static List<BackupRecord> readAll(Archive.Body body) throws IOException {
        List<BackupRecord> records = new ArrayList<>();
        for (BackupRecord record = body.records().next();
                record != null;
                record = body.records().next()) {
            records.add(record);
        }
        return records;
    }

    private void visit(BackupRecord record, boolean isCompacted) throws IOException {
        if (record.revision() > revision || (record.revision() == revision && record.sub() > sub)) {
            return;
        }
        revision = record.revision();
        sub = record.sub() - 1;
        if (record.kind() != BackupRecord.Kind.RAISE && !visitor.visit(record, isCompacted)) {
            skipTo(0);
        } else if (sub < 0) {
            skipTo(revision - 1);
        }
    }

    private void skipTo(long older) {
        if (older < revision) {
            revision = older;
            sub = Integer.MAX_VALUE;
        }
    }

    /** A broken link ends the scan, because the older files belong to another history. */
    private void checkLink(Upload upload, int digest) throws IOException {
        Entry next = successor;
        successor = null;
        if (next == null
                || upload.to() < next.upload().from()
                || upload.to() > next.upload().to()) {
            return;
        }
        try {
            if (digest != successorDigest && digest != HistoryDigest.NONE) {
                checkDigests(next, List.of(digest)); // they may overlap
            }
        } catch (DamagedFileException e) {
            throw new IOException(e.getMessage() + "; --until=" + revision + " lists the earlier changes", e);
        }
    }

    private void checkDigests(Entry delta, List<Integer> earlier) throws IOException {
        try (Downloads downloads = new Downloads(archive, List.of(delta))) {
            Archive.Body first = archive.decrypt(downloads.next().await());
            DigestCheck check = new DigestCheck(first.digests(), earlier);
            check.addAll(first.records());
            while (downloads.hasNext()) {
                check.addAll(archive.decrypt(downloads.next().await()).records());
            }
            var _ = check.finish(delta.lastPart());
        }
    }
}
