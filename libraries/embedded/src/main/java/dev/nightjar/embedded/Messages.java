/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.Event;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.api.etcdserverpb.Compare.CompareResult;
import dev.nightjar.api.etcdserverpb.Compare.CompareTarget;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.ResponseOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.api.etcdserverpb.TxnResponse;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.api.mvccpb.Event.EventType;
import java.util.List;
import java.util.Optional;

/** Converts between the types of the public API and the messages of the etcd API. Stateless. */
final class Messages {
    private Messages() {}

    static RangeRequest request(Op.Range read) {
        RangeRequest.Builder request = RangeRequest.newBuilder()
                .setKey(wrap(read.range().key()))
                .setRangeEnd(wrap(read.range().end()))
                .setRevision(read.revision())
                .setLimit(read.limit())
                .setKeysOnly(read.content() == Op.Range.Content.KEYS_ONLY)
                .setCountOnly(read.content() == Op.Range.Content.COUNT_ONLY)
                .setSerializable(read.serializable());
        if (read.descending() || read.sort() != Op.Range.Sort.KEY) {
            request.setSortOrder(read.descending() ? RangeRequest.SortOrder.DESCEND : RangeRequest.SortOrder.ASCEND)
                    .setSortTarget(
                            switch (read.sort()) {
                                case KEY -> RangeRequest.SortTarget.KEY;
                                case VALUE -> RangeRequest.SortTarget.VALUE;
                                case VERSION -> RangeRequest.SortTarget.VERSION;
                                case CREATE_REVISION -> RangeRequest.SortTarget.CREATE;
                                case MOD_REVISION -> RangeRequest.SortTarget.MOD;
                            });
        }
        return request.build();
    }

    static PutRequest request(Op.Put write) {
        return PutRequest.newBuilder()
                .setKey(wrap(write.key()))
                .setValue(wrap(write.value()))
                .setLease(write.leaseId())
                .setPrevKv(write.previous())
                .build();
    }

    static DeleteRangeRequest request(Op.Delete deletion) {
        return DeleteRangeRequest.newBuilder()
                .setKey(wrap(deletion.range().key()))
                .setRangeEnd(wrap(deletion.range().end()))
                .setPrevKv(deletion.previous())
                .build();
    }

    static TxnRequest request(Op.Txn transaction) {
        TxnRequest.Builder request = TxnRequest.newBuilder();
        transaction.conditions().forEach(condition -> request.addCompare(compare(condition)));
        transaction.success().forEach(op -> request.addSuccess(operation(op)));
        transaction.failure().forEach(op -> request.addFailure(operation(op)));
        return request.build();
    }

    private static RequestOp.Builder operation(Op op) {
        RequestOp.Builder request = RequestOp.newBuilder();
        if (op instanceof Op.Range read) {
            return request.setRequestRange(request(read));
        }
        if (op instanceof Op.Put write) {
            return request.setRequestPut(request(write));
        }
        if (op instanceof Op.Delete deletion) {
            return request.setRequestDeleteRange(request(deletion));
        }
        return request.setRequestTxn(request((Op.Txn) op));
    }

    private static dev.nightjar.api.etcdserverpb.Compare.Builder compare(Compare condition) {
        var compare = dev.nightjar.api.etcdserverpb.Compare.newBuilder()
                .setKey(wrap(condition.range().key()))
                .setRangeEnd(wrap(condition.range().end()))
                .setResult(
                        switch (condition.relation()) {
                            case EQUAL -> CompareResult.EQUAL;
                            case NOT_EQUAL -> CompareResult.NOT_EQUAL;
                            case LESS -> CompareResult.LESS;
                            case GREATER -> CompareResult.GREATER;
                        });
        return switch (condition.field()) {
            case VALUE -> compare.setTarget(CompareTarget.VALUE).setValue(wrap(condition.value()));
            case VERSION -> compare.setTarget(CompareTarget.VERSION).setVersion(condition.number());
            case CREATE_REVISION -> compare.setTarget(CompareTarget.CREATE).setCreateRevision(condition.number());
            case MOD_REVISION -> compare.setTarget(CompareTarget.MOD).setModRevision(condition.number());
            case LEASE_ID -> compare.setTarget(CompareTarget.LEASE).setLease(condition.number());
        };
    }

    static WatchRequest request(Watch watch) {
        WatchCreateRequest.Builder create = WatchCreateRequest.newBuilder()
                .setKey(wrap(watch.range().key()))
                .setRangeEnd(wrap(watch.range().end()))
                .setStartRevision(watch.startRevision())
                .setPrevKv(watch.previous())
                .setProgressNotify(watch.progress());
        if (!watch.types().contains(Event.Type.PUT)) {
            create.addFilters(WatchCreateRequest.FilterType.NOPUT);
        }
        if (!watch.types().contains(Event.Type.DELETE)) {
            create.addFilters(WatchCreateRequest.FilterType.NODELETE);
        }
        return WatchRequest.newBuilder().setCreateRequest(create).build();
    }

    static Result.Range result(RangeResponse response, long revision) {
        return new Result.Range(revision, entries(response.getKvsList()), response.getCount(), response.getMore());
    }

    static Result.Put result(PutResponse response, long revision) {
        return new Result.Put(revision, optional(response.hasPrevKv(), response.getPrevKv()));
    }

    static Result.Delete result(DeleteRangeResponse response, long revision) {
        return new Result.Delete(revision, response.getDeleted(), entries(response.getPrevKvsList()));
    }

    /** The headers of nested responses are unreliable in the etcd API, so all get the transaction's revision. */
    static Result.Txn result(TxnResponse response, long revision) {
        List<Result> results = response.getResponsesList().stream()
                .map(nested -> result(nested, revision))
                .toList();
        return new Result.Txn(revision, response.getSucceeded(), results);
    }

    private static Result result(ResponseOp response, long revision) {
        return switch (response.getResponseCase()) {
            case RESPONSE_RANGE -> result(response.getResponseRange(), revision);
            case RESPONSE_PUT -> result(response.getResponsePut(), revision);
            case RESPONSE_DELETE_RANGE -> result(response.getResponseDeleteRange(), revision);
            case RESPONSE_TXN -> result(response.getResponseTxn(), revision);
            case RESPONSE_NOT_SET -> throw new IllegalStateException("an operation has no response");
        };
    }

    static WatchBatch batch(WatchResponse response) {
        List<Event> events = response.getEventsList().stream()
                .map(event -> new Event(
                        event.getType() == EventType.PUT ? Event.Type.PUT : Event.Type.DELETE,
                        entry(event.getKv()),
                        optional(event.hasPrevKv(), event.getPrevKv())))
                .toList();
        return new WatchBatch(response.getHeader().getRevision(), events);
    }

    private static List<KeyValue> entries(List<dev.nightjar.api.mvccpb.KeyValue> entries) {
        return entries.stream().map(Messages::entry).toList();
    }

    private static Optional<KeyValue> optional(boolean present, dev.nightjar.api.mvccpb.KeyValue entry) {
        return present ? Optional.of(entry(entry)) : Optional.empty();
    }

    private static KeyValue entry(dev.nightjar.api.mvccpb.KeyValue entry) {
        return new KeyValue(
                bytes(entry.getKey()),
                bytes(entry.getValue()),
                entry.getCreateRevision(),
                entry.getModRevision(),
                entry.getVersion(),
                entry.getLease());
    }

    static Bytes bytes(ByteString bytes) {
        return bytes.isEmpty() ? Bytes.EMPTY : Bytes.of(bytes.asReadOnlyByteBuffer());
    }

    static ByteString wrap(Bytes bytes) {
        return UnsafeByteOperations.unsafeWrap(bytes.toByteArray()); // the array is a private copy
    }
}
