/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Combines changes into destination transactions, commits them one at a time and records them in the checkpoint. After
 * a failure the writer must be discarded. Not thread-safe.
 *
 * <p>A source revision is split only if it alone exceeds {@code --max-txn-ops} or a limit of the destination. A
 * transaction never changes a key twice, so watchers at the destination receive every event.
 */
final class DestinationWriter {

    /** Size up to which revisions are combined; below etcd's default request limit of 1.5 MiB. */
    private static final int TARGET_BATCH_BYTES = 1 << 20;

    /** Size at which a revision is split; above etcd's recommended maximum request limit of 10 MiB. */
    private static final int MAX_GROUP_BYTES = 16 << 20;

    /** Estimated encoding overhead of an operation and its comparison. */
    private static final int OPERATION_OVERHEAD_BYTES = 32;

    /** Operations on distinct keys that should be committed together. */
    private static final class Group {
        final Map<ByteString, RequestOp> operations = new LinkedHashMap<>();
        long bytes;

        /** The last event of the source revision that this group completes, if any. */
        @Nullable
        Event lastEvent;
    }

    private final ClusterClient destination;
    private final MirrorOptions options;
    private final MirrorCheckpoint checkpoint;
    private final CheckpointStore store;
    private final MirrorStatus status;

    private final List<Group> batch = new ArrayList<>();
    private final Set<ByteString> batchKeys = new HashSet<>();
    private long batchBytes;
    private Group open = new Group();

    DestinationWriter(
            ClusterClient destination,
            MirrorOptions options,
            MirrorCheckpoint checkpoint,
            CheckpointStore store,
            MirrorStatus status) {
        this.destination = destination;
        this.options = options;
        this.checkpoint = checkpoint;
        this.store = store;
        this.status = status;
    }

    /** Adds the put of a source key to the open group. */
    void put(KeyValue source) {
        if (source.getLease() != 0) {
            status.logOnce(
                    "Warning: keys with a lease are mirrored without it. They are deleted when the lease ends at the"
                            + " source, but only while the mirror runs.");
        }
        ByteString key = options.destinationKey(source.getKey());
        add(
                key,
                RequestOp.newBuilder()
                        .setRequestPut(PutRequest.newBuilder().setKey(key).setValue(source.getValue()))
                        .build());
    }

    /** Adds the deletion of a destination key to the open group. */
    void delete(ByteString key) {
        add(
                key,
                RequestOp.newBuilder()
                        .setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(key))
                        .build());
    }

    private void add(ByteString key, RequestOp operation) {
        if (key.isEmpty()) {
            status.logOnce(
                    "Warning: the key that equals --prefix is skipped, because --no-dest-prefix makes it empty.");
            return;
        }
        if (open.operations.size() == options.maxTxnOps()
                || open.bytes >= MAX_GROUP_BYTES
                || open.operations.containsKey(key)) {
            endGroup(null);
        }
        open.operations.put(key, operation);
        open.bytes += operation.getSerializedSize() + key.size() + OPERATION_OVERHEAD_BYTES;
    }

    /**
     * Adds the open group to the batch, first committing the batch if the group does not fit.
     *
     * @param lastEvent the last event of the source revision that the group completes, if any
     */
    void endGroup(@Nullable Event lastEvent) {
        Set<ByteString> keys = open.operations.keySet();
        if (Math.max(batchKeys.size(), batch.size()) + keys.size() > options.maxTxnOps()
                || batchBytes + open.bytes > TARGET_BATCH_BYTES
                || keys.stream().anyMatch(batchKeys::contains)) {
            flush();
        }
        open.lastEvent = lastEvent;
        batch.add(open);
        batchKeys.addAll(keys);
        batchBytes += open.bytes;
        open = new Group();
    }

    boolean hasBatch() {
        return !batch.isEmpty();
    }

    /** Commits the batch. The open group stays open. */
    void flush() {
        if (hasBatch()) {
            commitGroups(batch);
            batch.clear();
            batchKeys.clear();
            batchBytes = 0;
        }
    }

    /** Commits groups in one transaction. The destination's limits are unknown, so a rejected one is halved. */
    private void commitGroups(List<Group> groups) {
        List<RequestOp> operations = groups.stream()
                .flatMap(group -> group.operations.values().stream())
                .toList();
        if (groups.size() == 1) {
            commitOperations(operations);
        } else if (!tryCommit(operations)) {
            commitGroups(groups.subList(0, groups.size() / 2));
            commitGroups(groups.subList(groups.size() / 2, groups.size()));
        }
        groups.reversed().stream()
                .flatMap(group -> Stream.ofNullable(group.lastEvent))
                .findFirst()
                .ifPresent(event -> checkpoint.applied(Marker.of(event)));
        status.setRevision(checkpoint.sourceRevision());
    }

    private void commitOperations(List<RequestOp> operations) {
        if (tryCommit(operations)) {
            return;
        }
        if (operations.size() > 1) {
            status.logOnce(
                    "Warning: a source revision exceeds the destination's --max-txn-ops or --max-request-bytes and is"
                            + " applied in several transactions.");
            commitOperations(operations.subList(0, operations.size() / 2));
            commitOperations(operations.subList(operations.size() / 2, operations.size()));
        } else {
            putWithoutTransaction(operations.getFirst());
        }
    }

    /** Writes a value that is too close to the request limit to fit into a transaction. */
    private void putWithoutTransaction(RequestOp operation) {
        Optional<PutResponse> response =
                operation.hasRequestPut() ? destination.tryPut(operation.getRequestPut()) : Optional.empty();
        if (response.isEmpty()) {
            throw destination.failure(
                    ClusterException.Kind.FATAL,
                    "the write of key " + Quoted.of(key(operation)) + " is too large (" + operation.getSerializedSize()
                            + " bytes); raise the destination's --max-request-bytes");
        }
        endWrite(response.get().getHeader(), true, 1);
    }

    /** Commits operations in one transaction, or returns false if the destination rejects it as too large. */
    private boolean tryCommit(List<RequestOp> operations) {
        if (operations.isEmpty()) {
            return true;
        }
        Optional<PutRequest> lastPut = operations.reversed().stream()
                .filter(RequestOp::hasRequestPut)
                .map(RequestOp::getRequestPut)
                .findFirst();
        checkpoint.beginWrite(lastPut.map(put -> new Marker(put.getKey(), 0, Marker.digest(put.getValue())))
                .orElse(null));
        store.save(checkpoint);
        Optional<TxnResponse> response = destination.tryTxn(fenced(operations, checkpoint.destinationRevision()));
        while (response.isPresent() && !response.get().getSucceeded()) {
            response = destination.tryTxn(
                    fenced(operations, response.get().getHeader().getRevision()));
        }
        response.ifPresent(
                txn -> endWrite(txn.getHeader(), lastPut.isPresent() || deletedKeys(txn), operations.size()));
        return response.isPresent();
    }

    private static boolean deletedKeys(TxnResponse txn) {
        return txn.getResponsesList().stream()
                .anyMatch(result -> result.getResponseDeleteRange().getDeleted() > 0);
    }

    private void endWrite(ResponseHeader header, boolean changedKeys, int operations) {
        destination.checkRevision(header.getRevision(), checkpoint.destinationRevision() + (changedKeys ? 1 : 0));
        checkpoint.endWrite(header.getRevision(), changedKeys);
        status.addWrites(operations);
    }

    /**
     * Returns a transaction that has no effect if one of its keys was put after {@code revision}. A request that timed
     * out can reach the destination after its retry, and would otherwise overwrite newer values.
     */
    private static TxnRequest fenced(List<RequestOp> operations, long revision) {
        TxnRequest.Builder txn = TxnRequest.newBuilder().addAllSuccess(operations);
        for (RequestOp operation : operations) {
            txn.addCompare(Compare.newBuilder()
                    .setKey(key(operation))
                    .setTarget(Compare.CompareTarget.MOD)
                    .setResult(Compare.CompareResult.LESS)
                    .setModRevision(revision + 1));
        }
        return txn.build();
    }

    private static ByteString key(RequestOp operation) {
        return operation.hasRequestPut()
                ? operation.getRequestPut().getKey()
                : operation.getRequestDeleteRange().getKey();
    }
}
