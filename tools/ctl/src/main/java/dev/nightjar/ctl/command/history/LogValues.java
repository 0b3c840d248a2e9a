/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.history.ValueDiff;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.LogEntry;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the values before and after changes, many in one read-only transaction. Not thread-safe.
 *
 * <p>The size of a batch follows the size of the previous response, and is halved when a transaction fails. A single
 * change is read with range requests, which have no size limit and are retried.
 */
final class LogValues {
    private static final int FIRST_BATCH = 16;
    private static final int TARGET_BYTES = 2 << 20;
    private static final int MAX_BYTES = 8 << 20;

    private final Connection connection;
    private final LongSupplier latestCompaction;
    private long compactRevision;
    private int batch = FIRST_BATCH;

    /** Each change takes up to two of the 128 operations that a server allows by default. */
    private int maxBatch = 64;

    /** @param latestCompaction asks the server for its compacted revision */
    LogValues(Connection connection, LongSupplier latestCompaction) {
        this.connection = connection;
        this.latestCompaction = latestCompaction;
    }

    void noteCompaction(long revision) {
        compactRevision = Math.max(compactRevision, revision);
    }

    /** Returns the values of one or more of the first entries. */
    List<ValueDiff> readFirst(List<LogEntry> entries) {
        while (batch > 1) {
            List<LogEntry> first = entries.subList(0, Math.min(batch, entries.size()));
            try {
                return readTogether(first);
            } catch (StatusRuntimeException e) {
                Status.Code code = e.getStatus().getCode();
                batch = Math.max(1, first.size() / 2);
                if (Errors.COMPACTED.equals(e.getStatus().getDescription())) {
                    noteCompaction(latestCompaction.getAsLong());
                } else if (code == Status.Code.INVALID_ARGUMENT && RpcErrors.isTooLarge(e.getStatus())) {
                    maxBatch = batch; // the server has a lower --max-txn-ops
                } else if (code != Status.Code.RESOURCE_EXHAUSTED && code != Status.Code.UNAVAILABLE) {
                    throw e;
                }
            }
        }
        batch = Math.min(2, maxBatch);
        return List.of(values(entries.getFirst(), this::readAlone));
    }

    private List<ValueDiff> readTogether(List<LogEntry> entries) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (LogEntry entry : entries) { // collects the requests, in the order in which they are answered below
            var _ = values(entry, request -> {
                txn.addSuccessBuilder().setRequestRange(request);
                return null;
            });
        }
        TxnResponse response =
                connection.kv().withMaxInboundMessageSize(MAX_BYTES).txn(txn.build());
        long fitting = (long) entries.size() * TARGET_BYTES / Math.max(1, response.getSerializedSize());
        batch = Math.clamp(fitting, 1, Math.min(2 * batch, maxBatch));
        Iterator<ResponseOp> responses = response.getResponsesList().iterator();
        List<ValueDiff> values = new ArrayList<>();
        for (LogEntry entry : entries) {
            values.add(values(entry, _ -> valueOf(responses.next().getResponseRange())));
        }
        return values;
    }

    private ValueDiff values(LogEntry entry, Function<RangeRequest, @Nullable ByteString> read) {
        long revision = entry.getRevision();
        RangeRequest.Builder request =
                RangeRequest.newBuilder().setKey(entry.getKey()).setMaxModRevision(revision);
        ByteString before = entry.getVersion() == 1
                ? ByteString.EMPTY
                : revision > compactRevision
                        ? read.apply(request.setRevision(revision - 1).build())
                        : null;
        // A put that has outlived a compaction is the key's value at the compacted revision.
        ByteString after = entry.getType() == Event.Type.DELETE
                ? ByteString.EMPTY
                : read.apply(
                        request.setRevision(Math.max(revision, compactRevision)).build());
        return new ValueDiff(before, after);
    }

    private @Nullable ByteString readAlone(RangeRequest request) {
        try {
            return valueOf(connection.kv().range(request));
        } catch (StatusRuntimeException e) {
            if (Errors.COMPACTED.equals(e.getStatus().getDescription())) {
                return null;
            }
            throw e;
        }
    }

    private static @Nullable ByteString valueOf(RangeResponse response) {
        return response.getKvsCount() == 0 ? null : response.getKvs(0).getValue();
    }
}
