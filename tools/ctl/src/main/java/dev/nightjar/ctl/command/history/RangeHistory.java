/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.CompactedException;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.cli.Moment;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.StatusRuntimeException;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Compares revisions of the keys in some ranges, in constant memory. All reads stay within the ranges, so permissions for
 * them suffice. Thread-safe.
 */
final class RangeHistory {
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

    /** The keys at one revision, in key order. Not thread-safe. */
    interface Keys {
        /**
         * Returns null at the end.
         *
         * @throws CtlException if the revision has been compacted, also midway
         */
        @Nullable
        KeyValue next();
    }

    Keys keysAt(long revision) {
        Queue<KeyRange> unread = new ArrayDeque<>(ranges);
        return new Keys() {
            private Iterator<dev.nightjar.KeyValue> entries = Collections.emptyIterator();

            @Override
            public @Nullable KeyValue next() {
                if (unread.size() == ranges.size()) {
                    var _ = isCompacted(revision); // a stub tells a missing connection from a slow server
                }
                try {
                    while (!entries.hasNext() && !unread.isEmpty()) {
                        Op.Range read = Op.range(JavaClient.keyRange(unread.remove()));
                        entries = connection
                                .store()
                                .scan(read.withRevision(revision))
                                .iterator();
                    }
                    return entries.hasNext() ? JavaClient.message(entries.next()) : null;
                } catch (CompactedException e) {
                    throw new CtlException(
                            ExitCode.ERROR,
                            "revision %d has been compacted; the oldest available revision is %d"
                                    .formatted(revision, oldestRevisionAfter(revision)),
                            e);
                } catch (NightjarException e) {
                    throw JavaClient.failure(e);
                }
            }
        };
    }

    /** Passes on the differences in key order. It ignores revisions, because the sides may be from different clusters. */
    static void diff(Keys fromKeys, Keys toKeys, Consumer<Difference> action) {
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
        return connection
                .kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ranges.getFirst().key())
                        .setRevision(revision)
                        .setCountOnly(true)
                        .build());
    }
}
