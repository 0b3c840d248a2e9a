/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import com.google.protobuf.ByteString;
import dev.nightjar.formats.snapshot.BackupRecord;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.ProtoParser;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Lists the changes of keys in a branch, newest first, without a restore and in bounded memory. Not thread-safe. */
public final class ArchiveLog {
    private static final int MAX_BATCH_BYTES = 16 << 20;

    /** The heap that a change takes in a batch besides its key and value. */
    private static final int CHANGE_OVERHEAD_BYTES = 400;

    private final Archive archive;
    private final Branch branch;
    private final Listener listener;
    private final ReverseScan.Damage damage;
    private final int maxBatchBytes;

    /**
     * A put or delete.
     *
     * @param sub its position in the transaction
     * @param version 0 for a delete
     */
    public record Change(long revision, int sub, Stamp stamp, ByteString key, ByteString value, long version) {
        static Change of(BackupRecord record) throws IOException {
            KeyValue kv = ProtoParser.parse(KeyValue.parser(), record.value());
            long version = record.kind() == BackupRecord.Kind.PUT ? kv.getVersion() : 0;
            return new Change(record.revision(), record.sub(), record.stamp(), kv.getKey(), kv.getValue(), version);
        }
    }

    /**
     * @param since the first revision or time
     * @param until the last revision, or the time before which to end
     * @param limit the maximum number of revisions
     * @param previousValues whether to look up the previous value of each change, which reads the files back to the
     *     preceding base
     */
    public record Query(
            RestoreTarget since, RestoreTarget until, Predicate<Change> filter, long limit, boolean previousValues) {}

    /** Receives the result. An exception ends the listing. */
    public interface Listener {
        /** @param previous empty for a new key; null if the archive lacks it or it was not asked for */
        void onChange(Change change, @Nullable ByteString previous);

        /** All matching changes of the last revision have been passed. Not called if previous values are asked for. */
        void onRevisionEnd();

        /** Reports a gap or a damaged file. */
        void onWarning(String message);
    }

    public ArchiveLog(Archive archive, Branch branch, Listener listener) {
        this(archive, branch, listener, MAX_BATCH_BYTES);
    }

    ArchiveLog(Archive archive, Branch branch, Listener listener, int maxBatchBytes) {
        this.archive = archive;
        this.branch = branch;
        this.listener = listener;
        this.damage = new ReverseScan.Damage(new HashSet<>(), listener::onWarning);
        this.maxBatchBytes = maxBatchBytes;
    }

    /** @throws IOException if a key is missing or a link is broken, or at the end if a file was damaged */
    public void list(Query query) throws IOException {
        long after = query.since.revision() == 0 ? revisionBefore(query.since) : query.since.revision() - 1;
        Selection selection = new Selection(query);
        new ReverseScan(archive, branch, damage, lastRevision(query.until), selection)
                .visitHistory(Math.max(after, ReverseScan.FIRST_REVISION));
        selection.flush();
        var _ = selection.endRevision();
        if (!damage.uploads().isEmpty()) {
            throw new IOException("the backup has damaged files");
        }
    }

    /** Returns the last revision that is before a time according to the file names. */
    private long revisionBefore(RestoreTarget time) {
        return branch.entries().stream()
                .map(Catalog.Entry::upload)
                .filter(time::isAfter)
                .mapToLong(Upload::revision)
                .max()
                .orElse(0);
    }

    /** Returns the last revision that a target may include. */
    private long lastRevision(RestoreTarget until) {
        if (until.revision() != 0) {
            return Math.min(until.revision(), branch.newest().revision());
        }
        long before = revisionBefore(until);
        return branch.entries().stream()
                .mapToLong(entry -> entry.upload().revision())
                .filter(revision -> revision > before)
                .findFirst()
                .orElse(before);
    }

    /** Applies a query, and collects the changes that need previous values in batches. */
    private final class Selection implements ReverseScan.Visitor {
        private final Query query;
        private final List<Change> batch = new ArrayList<>();
        private long batchBytes;
        private long revisions;

        /** The last selected revision if it may have more changes, or else 0. */
        private long openRevision;

        Selection(Query query) {
            this.query = query;
        }

        @Override
        public boolean visit(BackupRecord record, boolean isCompacted) throws IOException {
            long millis = record.stamp().millis();
            if ((record.revision() != openRevision && !endRevision())
                    || (query.since.revision() == 0 && millis < query.since.millis())) {
                return false;
            }
            Change change = Change.of(record);
            if (millis < query.until.millis() && query.filter.test(change)) {
                openRevision = change.revision;
                select(change, isCompacted);
            }
            return record.sub() > 0 || endRevision();
        }

        /** Returns whether the limit allows another revision. */
        private boolean endRevision() {
            if (openRevision != 0) {
                openRevision = 0;
                revisions++;
                if (!query.previousValues) {
                    listener.onRevisionEnd();
                }
            }
            return revisions < query.limit;
        }

        private void select(Change change, boolean isCompacted) throws IOException {
            if (!query.previousValues || isCompacted) {
                flush();
                listener.onChange(change, change.version == 1 ? ByteString.EMPTY : null);
                return;
            }
            batch.add(change);
            batchBytes += CHANGE_OVERHEAD_BYTES + change.key.size() + change.value.size();
            if (batchBytes > maxBatchBytes) {
                flush();
            }
        }

        void flush() throws IOException {
            while (!batch.isEmpty()) {
                PreviousValueSearch values = new PreviousValueSearch(batch, maxBatchBytes);
                new ReverseScan(archive, branch, damage, batch.getFirst().revision, values)
                        .visitChain(batch.getLast().revision);
                for (int i = 0; i < values.count(); i++) {
                    listener.onChange(batch.get(i), values.get(i));
                }
                batch.subList(0, values.count()).clear();
            }
            batchBytes = 0;
        }

        @Override
        public void onGap(long from, long to) throws IOException {
            flush();
            String range = from == to ? "revision " + to : "revisions " + from + " to " + to;
            listener.onWarning("the backup lacks the history of " + range
                    + "; for this range, only the changes that a base backup still contains are listed");
        }
    }
}
