/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.CompactedException;
import dev.nightjar.Op;
import dev.nightjar.ctl.command.KeySpool;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads a {@link Snapshot}, even if its revision is compacted meanwhile. Thread-safe.
 *
 * <p>Pages are spooled, so a slow consumer does not delay the scan. After a compaction, the rest is read from the latest
 * state, of which only the keys that have not changed since the snapshot's revision are kept. If that gives as many keys
 * as the revision had, the snapshot is complete. Otherwise, it can move to the latest revision: one transaction lists
 * all keys without their values, and the changed ones with them.
 */
final class SnapshotScan {
    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    /** A parsed listing takes several times its size on the wire. */
    private static final int MAX_LISTING_BYTES = 16 << 20;

    private final Connection connection;
    private final List<KeyRange> ranges;

    SnapshotScan(Connection connection, List<KeyRange> ranges) {
        this.connection = connection;
        this.ranges = ranges;
    }

    /**
     * Returns null if a compaction has removed some of the keys.
     *
     * @param revision 0 for a revision that is current at some time during the call
     * @throws StatusRuntimeException if the revision is already compacted
     */
    @Nullable
    Snapshot read(long revision) {
        RangeResponse start = connection
                .kv()
                .range(request(ranges.getFirst())
                        .setRevision(revision)
                        .setCountOnly(true)
                        .build());
        var snapshot = new Snapshot(
                start.getHeader().getClusterId(),
                revision == 0 ? start.getHeader().getRevision() : revision,
                new KeySpool());
        boolean complete = false;
        try {
            complete = scan(snapshot) || (ranges.size() == 1 && snapshot.keys().size() == start.getCount());
            return complete ? snapshot : revision == 0 ? advance(snapshot) : null;
        } finally {
            if (!complete) {
                snapshot.close();
            }
        }
    }

    /** Adds the keys that can be found, and returns false if there was a compaction. */
    private boolean scan(Snapshot snapshot) {
        long revision = snapshot.revision();
        for (KeyRange range : ranges) {
            ByteString last = null;
            for (boolean done = false; !done; ) {
                KeyRange rest = last == null ? range : new KeyRange(last.concat(ZERO), range.end());
                try {
                    for (var entry : connection
                            .store()
                            .scan(Op.range(JavaClient.keyRange(rest)).withRevision(revision))) {
                        KeyValue key = JavaClient.message(entry);
                        last = key.getKey();
                        if (key.getModRevision() <= snapshot.revision()) {
                            snapshot.keys().add(key);
                        }
                    }
                    done = true;
                } catch (CompactedException _) {
                    revision = 0; // the first page of such a scan always succeeds
                }
            }
        }
        return revision != 0;
    }

    /** Completes the keys at the latest revision, or returns null if the listing is too large. */
    private @Nullable Snapshot advance(Snapshot partial) {
        TxnResponse listing = list(partial.revision());
        if (listing == null) {
            return null;
        }
        KeySpool keys = new KeySpool();
        boolean complete = false;
        try {
            complete = merge(partial, listing, keys);
            return complete
                    ? new Snapshot(partial.clusterId(), listing.getHeader().getRevision(), keys)
                    : null;
        } finally {
            if (!complete) {
                keys.close();
            }
        }
    }

    /** Returns two responses for each range: all keys, and those that have changed after the revision. */
    private @Nullable TxnResponse list(long revision) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (KeyRange range : ranges) {
            txn.addSuccessBuilder().setRequestRange(request(range).setKeysOnly(true));
            txn.addSuccessBuilder().setRequestRange(request(range).setMinModRevision(revision + 1));
        }
        try {
            return connection.kv().withMaxInboundMessageSize(MAX_LISTING_BYTES).txn(txn.build());
        } catch (StatusRuntimeException e) {
            if (RpcErrors.isTooLarge(e.getStatus()) || e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED) {
                return null;
            }
            throw e;
        }
    }

    /** Returns false if an unchanged key is not in the snapshot, as after a restore. */
    private static boolean merge(Snapshot partial, TxnResponse listing, KeySpool merged) {
        for (int i = 0; i < listing.getResponsesCount(); i += 2) {
            Iterator<KeyValue> changed =
                    listing.getResponses(i + 1).getResponseRange().getKvsList().iterator();
            for (KeyValue listed : listing.getResponses(i).getResponseRange().getKvsList()) {
                KeyValue key = listed.getModRevision() > partial.revision()
                        ? changed.next()
                        : partial.keys().next();
                while (key != null && !key.getKey().equals(listed.getKey())) {
                    key = partial.keys().next(); // skips those that have been changed or deleted
                }
                if (key == null || key.getModRevision() != listed.getModRevision()) {
                    return false;
                }
                merged.add(key);
            }
        }
        return true;
    }

    private static RangeRequest.Builder request(KeyRange range) {
        return RangeRequest.newBuilder().setKey(range.key()).setRangeEnd(range.end());
    }
}
