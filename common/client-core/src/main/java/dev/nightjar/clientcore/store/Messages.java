/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.Author;
import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Reset.Reason;
import dev.nightjar.Watch;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.Selection;
import dev.nightjar.proto.etcdserverpb.Compare.CompareResult;
import dev.nightjar.proto.etcdserverpb.Compare.CompareTarget;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event.EventType;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** Converts between the types of the public API and protobuf messages, and applies a namespace. Immutable. */
final class Messages {
    private final ByteString namespace;

    /** The upper bound of ranges that have none. */
    private final ByteString namespaceEnd;

    Messages(ByteString namespace) {
        this.namespace = namespace;
        namespaceEnd = wrap(KeyRange.prefix(bytes(namespace)).end());
    }

    Messages withNamespace(String prefix) {
        return new Messages(namespace.concat(ByteString.copyFromUtf8(prefix)));
    }

    /** An empty key stays empty, so that the server rejects it in every namespace. */
    ByteString key(Bytes key) {
        return key.isEmpty() ? ByteString.EMPTY : namespace.concat(wrap(key));
    }

    private ByteString end(KeyRange range) {
        return Selection.isUnbounded(range) ? namespaceEnd : key(range.end());
    }

    Bytes strip(ByteString key) {
        return bytes(key.substring(namespace.size()));
    }

    /** Returns those of a lease's keys that are in the namespace. */
    List<Bytes> keys(List<ByteString> keys) {
        return keys.stream()
                .filter(key -> key.startsWith(namespace))
                .map(this::strip)
                .toList();
    }

    RangeRequest request(Op.Range read) {
        RangeRequest.Builder request = RangeRequest.newBuilder()
                .setKey(key(read.range().key()))
                .setRangeEnd(end(read.range()))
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

    PutRequest request(Op.Put write) {
        return PutRequest.newBuilder()
                .setKey(key(write.key()))
                .setValue(wrap(write.value()))
                .setLease(write.leaseId())
                .setPrevKv(write.previous())
                .build();
    }

    DeleteRangeRequest request(Op.Delete deletion) {
        return DeleteRangeRequest.newBuilder()
                .setKey(key(deletion.range().key()))
                .setRangeEnd(end(deletion.range()))
                .setPrevKv(deletion.previous())
                .build();
    }

    TxnRequest request(Op.Txn transaction) {
        TxnRequest.Builder request = TxnRequest.newBuilder();
        transaction.conditions().forEach(condition -> request.addCompare(compare(condition)));
        transaction.success().forEach(op -> request.addSuccess(operation(op)));
        transaction.failure().forEach(op -> request.addFailure(operation(op)));
        return request.build();
    }

    private RequestOp.Builder operation(Op op) {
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

    private dev.nightjar.proto.etcdserverpb.Compare.Builder compare(Compare condition) {
        var compare = dev.nightjar.proto.etcdserverpb.Compare.newBuilder()
                .setKey(key(condition.range().key()))
                .setRangeEnd(end(condition.range()))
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

    WatchRequest request(Watch watch) {
        WatchCreateRequest.Builder create = WatchCreateRequest.newBuilder()
                .setKey(key(KeyRange.from(watch.range().key()).key())) // servers accept an empty key here
                .setRangeEnd(end(watch.range()))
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

    Result.Range result(RangeResponse response, long revision) {
        return new Result.Range(revision, entries(response.getKvsList()), response.getCount(), response.getMore());
    }

    Result.Put result(PutResponse response, long revision) {
        return new Result.Put(revision, optional(response.hasPrevKv(), response.getPrevKv()));
    }

    Result.Delete result(DeleteRangeResponse response, long revision) {
        return new Result.Delete(revision, response.getDeleted(), entries(response.getPrevKvsList()));
    }

    /** The headers of nested responses are unreliable in the etcd API, so all get the transaction's revision. */
    Result.Txn result(TxnResponse response, long revision) {
        List<Result> results = response.getResponsesList().stream()
                .map(nested -> result(nested, revision))
                .toList();
        return new Result.Txn(revision, response.getSucceeded(), results);
    }

    private Result result(ResponseOp response, long revision) {
        return switch (response.getResponseCase()) {
            case RESPONSE_RANGE -> result(response.getResponseRange(), revision);
            case RESPONSE_PUT -> result(response.getResponsePut(), revision);
            case RESPONSE_DELETE_RANGE -> result(response.getResponseDeleteRange(), revision);
            case RESPONSE_TXN -> result(response.getResponseTxn(), revision);
            case RESPONSE_NOT_SET -> throw new IllegalStateException("an operation has no response");
        };
    }

    List<Event> events(WatchResponse response) {
        return response.getEventsList().stream()
                .map(event -> new Event(
                        event.getType() == EventType.PUT ? Event.Type.PUT : Event.Type.DELETE,
                        entry(event.getKv()),
                        optional(event.hasPrevKv(), event.getPrevKv())))
                .toList();
    }

    private List<KeyValue> entries(List<dev.nightjar.proto.mvccpb.KeyValue> entries) {
        return entries.stream().map(this::entry).toList();
    }

    private Optional<KeyValue> optional(boolean present, dev.nightjar.proto.mvccpb.KeyValue entry) {
        return present ? Optional.of(entry(entry)) : Optional.empty();
    }

    private KeyValue entry(dev.nightjar.proto.mvccpb.KeyValue entry) {
        return new KeyValue(
                strip(entry.getKey()),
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

    SubscribeRequest subscribe(Subscription subscription) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder()
                .setKeysOnly(subscription.keysOnly())
                .setPrevKv(subscription.previous())
                .setTimes(subscription.times())
                .setAuthors(subscription.authors())
                .setResumeToken(subscription.resumeToken())
                .setBookmarkIntervalMs(subscription.bookmarkInterval().toMillis());
        for (KeyRange range : subscription.ranges()) {
            request.addRangesBuilder().setKey(key(range.key())).setRangeEnd(end(range));
        }
        for (Bytes pattern : subscription.patterns()) {
            request.setPatternPrefix(namespace).addRangesBuilder().setPattern(wrap(pattern));
        }
        return request.build();
    }

    /** Returns null for a kind of message that a later server has added. */
    @Nullable
    SubscriptionMessage subscriptionMessage(byte[] message) {
        SubscribeResponse response = Rpc.parse(SubscribeResponse.parser(), message);
        long revision = response.getResumeRevision();
        String token = response.getResumeToken();
        return switch (response.getKindCase()) {
            case RESET -> new SubscriptionMessage.Reset(reason(response.getReset()));
            case SNAPSHOT ->
                new SubscriptionMessage.SnapshotChunk(response.getSnapshot().getKvsList().stream()
                        .filter(this::hasKey)
                        .map(this::subscribedEntry)
                        .toList());
            case SYNCED -> new SubscriptionMessage.Synced(revision, token);
            case CHANGES ->
                new SubscriptionMessage.Changes(
                        response.getChanges().getEventsList().stream()
                                .filter(event -> hasKey(event.getKv()))
                                .map(this::event)
                                .toList(),
                        revision == 0 ? OptionalLong.empty() : OptionalLong.of(revision),
                        token);
            case BOOKMARK -> new SubscriptionMessage.Bookmark(revision, token);
            case KIND_NOT_SET -> null;
        };
    }

    /** A pattern can match the namespace itself, which is not a key within it. */
    private boolean hasKey(dev.nightjar.proto.v1.KeyValue entry) {
        return entry.getKey().size() > namespace.size();
    }

    private static Reason reason(Reset reset) {
        return switch (reset.getReason()) {
            case INITIAL -> Reason.INITIAL;
            case COMPACTED -> Reason.COMPACTED;
            case DIVERGED, REASON_UNSPECIFIED, UNRECOGNIZED -> Reason.DIVERGED;
        };
    }

    private Event event(dev.nightjar.proto.v1.Event event) {
        return new Event(
                event.getType() == dev.nightjar.proto.v1.Event.Type.PUT ? Event.Type.PUT : Event.Type.DELETE,
                subscribedEntry(event.getKv()),
                event.hasPrevKv() ? Optional.of(subscribedEntry(event.getPrevKv())) : Optional.empty(),
                event.getTimeMs() == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(event.getTimeMs())),
                event.hasAuthor() ? Optional.of(author(event.getAuthor())) : Optional.empty());
    }

    private static Author author(dev.nightjar.proto.v1.Author author) {
        Author.Kind kind = switch (author.getKind()) {
            case USER -> Author.Kind.USER;
            case CERTIFICATE -> Author.Kind.CERTIFICATE;
            case ADDRESS -> Author.Kind.ADDRESS;
            case LEASE -> Author.Kind.LEASE;
            case STANDBY -> Author.Kind.STANDBY;
            case KIND_UNSPECIFIED, UNRECOGNIZED -> Author.Kind.OTHER;
        };
        return new Author(kind, author.getName());
    }

    private KeyValue subscribedEntry(dev.nightjar.proto.v1.KeyValue entry) {
        return new KeyValue(
                strip(entry.getKey()),
                bytes(entry.getValue()),
                entry.getCreateRevision(),
                entry.getModRevision(),
                entry.getVersion(),
                entry.getLease());
    }
}
