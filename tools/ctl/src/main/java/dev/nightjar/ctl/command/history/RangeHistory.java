/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.Moment;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.KeySource;
import dev.nightjar.ctl.command.Moments;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.LogResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Compares revisions of the keys in some ranges, in constant memory. Permissions for the ranges
 * suffice. Thread-safe.
 */
final class RangeHistory {
    private static final int MAX_ATTEMPTS = 3;

    private final Connection connection;
    private final List<KeyRange> ranges;

    /** There must be at least one range, and they must be disjoint and in key order. */
    RangeHistory(Connection connection, List<KeyRange> ranges) {
        this.connection = connection;
        this.ranges = ranges;
    }

    /** Rejects 0, which the server would take for the current revision. */
    static void requireRevision(String option, @Nullable Moment moment) {
        if (moment == null || (moment.time() == null && moment.revision() < 1)) {
            throw CtlException.badArguments(option + " needs a revision of at least 1, or a time");
        }
    }

    long currentRevision() {
        return probe(0).getHeader().getRevision();
    }

    /**
     * Returns the revision of a moment.
     *
     * @throws CtlException if there is none, or not yet
     */
    long resolve(String option, Moment moment, Console console) {
        if (moment.time() == null) {
            long current = currentRevision();
            if (moment.revision() > current) {
                throw new CtlException(ExitCode.ERROR, moment.describeFuture(option, current));
            }
        }
        return Moments.resolve(moment, connection, console);
    }

    /** Reads the keys at a revision that is current at some time during the call. */
    Snapshot readCurrent() {
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            Snapshot snapshot = new SnapshotScan(connection, ranges).read(0);
            if (snapshot != null) {
                return snapshot;
            }
        }
        throw new CtlException(
                ExitCode.ERROR,
                "the keys change, and their history is compacted, faster than they can be read; use a longer prefix,"
                        + " or a longer --auto-compaction-retention on the server");
    }

    /** @throws CtlException if the revision has been compacted */
    Snapshot read(long revision) {
        Snapshot snapshot = readUnlessCompacted(revision);
        if (snapshot == null) {
            throw new CtlException(
                    ExitCode.ERROR,
                    "revision %d has been compacted; the oldest available revision is %d"
                                    .formatted(revision, oldestRevisionAfter(revision))
                            + "\n" + Moments.COMPACTION_HINT);
        }
        return snapshot;
    }

    @Nullable
    Snapshot readUnlessCompacted(long revision) {
        try {
            return new SnapshotScan(connection, ranges).read(revision);
        } catch (StatusRuntimeException e) {
            if (!Errors.COMPACTED.equals(e.getStatus().getDescription())) {
                throw e;
            }
            return null;
        }
    }

    /** Passes on the key of each deletion after a revision, in any order. It finds none on etcd, which has no log. */
    void forEachDeletionAfter(long revision, Consumer<ByteString> action) {
        try {
            ranges.forEach(range -> forEachDeletionAfter(revision, range, action));
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.UNIMPLEMENTED) {
                throw e;
            }
        }
    }

    private void forEachDeletionAfter(long revision, KeyRange range, Consumer<ByteString> action) {
        LogRequest.Builder request = LogRequest.newBuilder().setMinRevision(revision + 1);
        request.getRangeBuilder().setKey(range.key()).setRangeEnd(range.end());
        LogResponse page;
        do {
            page = connection.historyWithoutDeadline().log(request.build());
            for (LogEntry entry : page.getEntriesList()) {
                if (entry.getType() == Event.Type.DELETE) {
                    action.accept(entry.getKey());
                }
                request.setMaxRevision(entry.getRevision()).setAfterKey(entry.getKey());
            }
        } while (page.getMore());
    }

    /** Returns whether another range has keys at a revision. It is false if the user may not read the range. */
    boolean hasKeys(KeyRange range, long revision) {
        try {
            return count(range, revision).getCount() > 0;
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.PERMISSION_DENIED) {
                throw e;
            }
            return false;
        }
    }

    /** Passes on the differences in key order. It ignores revisions, because the sides may be from different clusters. */
    static void diff(KeySource fromKeys, KeySource toKeys, Consumer<Difference> action) {
        KeyValue from = fromKeys.next();
        KeyValue to = toKeys.next();
        while (from != null || to != null) {
            int order = from == null
                    ? 1
                    : to == null
                            ? -1
                            : ByteString.unsignedLexicographicalComparator().compare(from.getKey(), to.getKey());
            KeyValue before = order <= 0 ? from : null;
            KeyValue after = order >= 0 ? to : null;
            if (before == null || after == null || !sameContent(before, after)) {
                action.accept(new Difference(
                        Objects.requireNonNull(before == null ? after : before).getKey(), before, after));
            }
            from = before == null ? from : fromKeys.next();
            to = after == null ? to : toKeys.next();
        }
    }

    private static boolean sameContent(KeyValue one, KeyValue other) {
        return one.getValue().equals(other.getValue()) && one.getLease() == other.getLease();
    }

    /** Searches, because etcd's error does not name the revision. */
    private long oldestRevisionAfter(long compacted) {
        long low = compacted + 1;
        long high = currentRevision();
        while (low < high) {
            long middle = low + (high - low) / 2;
            if (isCompacted(middle)) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private boolean isCompacted(long revision) {
        try {
            var _ = probe(revision);
            return false;
        } catch (StatusRuntimeException e) {
            if (!Errors.COMPACTED.equals(e.getStatus().getDescription())) {
                throw e;
            }
            return true;
        }
    }

    private RangeResponse probe(long revision) {
        return count(new KeyRange(ranges.getFirst().key(), ByteString.EMPTY), revision);
    }

    private RangeResponse count(KeyRange range, long revision) {
        return connection
                .kv()
                .range(RangeRequest.newBuilder()
                        .setKey(range.key())
                        .setRangeEnd(range.end())
                        .setRevision(revision)
                        .setCountOnly(true)
                        .build());
    }
}
