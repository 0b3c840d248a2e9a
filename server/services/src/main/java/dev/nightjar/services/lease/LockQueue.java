/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.lease;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeQuery.RevisionFilter;
import dev.nightjar.mvcc.read.RangeQuery.SortOrder;
import dev.nightjar.mvcc.read.RangeQuery.SortTarget;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.replication.WritePath;
import dev.nightjar.replication.admission.StateGrowth;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.Request;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.RequestChecks;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Access;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The queue behind a lock or an election. It uses the same keys as etcd's {@code concurrency} package, so clients of
 * both can wait in one queue. Stateless.
 *
 * <pre>
 *   name/694d5765fc71500b   create revision 7   the head: holds the lock, or is the leader
 *   name/694d5765fc715012   create revision 9   waits until the preceding key is deleted
 * </pre>
 *
 * <p>Each key ends in the ID of the lease that it is attached to, so a crashed client leaves the queue when its lease
 * expires.
 */
public final class LockQueue {

    /** Each transaction here has one compare and one operation. */
    private static final int MAX_TXN_OPS = 1;

    /** The TTL of the lease that is granted if the request has none. That lease is never renewed. */
    private static final long DEFAULT_TTL_SECONDS = 60;

    /** A waiting call holds its name in the request, its key, its queries, its watch and the store's index. */
    static final int NAME_COPIES = 8;

    /** A key in the queue. The create revision is 0 for a key that does not exist yet. */
    record Entry(ByteString key, long lease, long createRevision) {

        /** Returns a transaction that sets the value if the key still has this create revision. */
        TxnRequest put(ByteString value) {
            PutRequest.Builder put =
                    PutRequest.newBuilder().setKey(key).setValue(value).setLease(lease);
            return ifUnchanged(RequestOp.newBuilder().setRequestPut(put));
        }

        /** Returns a transaction that deletes the key if it still has this create revision. */
        TxnRequest delete() {
            return ifUnchanged(RequestOp.newBuilder()
                    .setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(key)));
        }

        private TxnRequest ifUnchanged(RequestOp.Builder operation) {
            Compare.Builder compare = Compare.newBuilder()
                    .setKey(key)
                    .setTarget(Compare.CompareTarget.CREATE)
                    .setResult(Compare.CompareResult.EQUAL)
                    .setCreateRevision(createRevision);
            return TxnRequest.newBuilder()
                    .addCompare(compare)
                    .addSuccess(operation)
                    .build();
        }
    }

    private final ReadPath reads;
    private final WritePath writes;
    private final WatchShards shards;
    private final Supplier<AuthView> authView;
    private final LeaseServer leases;

    public LockQueue(
            ReadPath reads, WritePath writes, WatchShards shards, Supplier<AuthView> authView, LeaseServer leases) {
        this.reads = reads;
        this.writes = writes;
        this.shards = shards;
        this.authView = authView;
        this.leases = leases;
    }

    /** Returns the range of a queue's keys; "0" is the successor of "/". */
    static RangeQuery allEntries(ByteString name) {
        return RangeQuery.range(
                append(name, "/").toByteArray(), append(name, "0").toByteArray());
    }

    private static Entry newEntry(ByteString name, long lease) {
        String id = lease < 0 ? "-" + Long.toHexString(-lease) : Long.toHexString(lease);
        return new Entry(append(name, "/" + id), lease, 0);
    }

    private static ByteString append(ByteString name, String suffix) {
        return name.concat(ByteString.copyFromUtf8(suffix));
    }

    static Authorization.Check readPermission(ByteString name) {
        return permissions -> {
            RangeQuery range = allEntries(name);
            return permissions.view().checkKeys(permissions.caller(), Access.READ, range.key(), range.end());
        };
    }

    /** Fails with code Unknown: etcd implements these services with an internal client, which drops the code. */
    static void fail(UnaryCall call, String text) {
        call.finish(Status.UNKNOWN.withDescription(text));
    }

    /**
     * Describes a request that adds an entry to the queue and waits until it is the head. If the call is aborted first, the entry is removed.
     *
     * @param lease 0 to grant a new lease
     * @param onAcquired receives the entry and the store's revision when it was enqueued
     */
    Request acquire(UnaryCall call, ByteString name, long lease, ByteString value, ObjLongConsumer<Entry> onAcquired) {
        ObjLongConsumer<Entry> onEnqueued =
                (entry, revision) -> awaitHead(call, name, entry, () -> onAcquired.accept(entry, revision));
        Runnable enqueue = () -> withLease(
                call,
                lease,
                id -> newEntry(name, id).put(value),
                id -> enqueue(call, newEntry(name, id), value, onEnqueued));
        return Request.of(enqueue)
                .retains((long) NAME_COPIES * name.size() + 2L * value.size())
                .permission(readPermission(name));
    }

    /**
     * Continues with the given lease, or grants a new one if that is 0, so that every key eventually expires.
     *
     * @param write returns the transaction that needs the lease; none is granted unless that is valid and permitted
     */
    void withLease(UnaryCall call, long lease, LongFunction<TxnRequest> write, LongConsumer next) {
        if (lease != 0) {
            next.accept(lease);
            return;
        }
        long id = leases.newLeaseId();
        Request grant = leases.grant(id, DEFAULT_TTL_SECONDS, _ -> next.accept(id));
        call.submit(checked(Request.of(() -> call.submit(grant)), write.apply(id)));
    }

    /** Creates the entry, or reuses the lease's existing one and updates its value. Retries if that is deleted. */
    private void enqueue(UnaryCall call, Entry absent, ByteString value, ObjLongConsumer<Entry> onEnqueued) {
        write(call, absent.put(value), created -> {
            if (created.response().getSucceeded()) {
                onEnqueued.accept(new Entry(absent.key, absent.lease, created.revision()), created.revision());
                return;
            }
            RangeQuery query = RangeQuery.of(absent.key.toByteArray());
            call.<@Nullable KvView>offload(reads.executor(), () -> first(query), existing -> {
                Runnable retry = () -> enqueue(call, absent, value, onEnqueued);
                if (existing == null) {
                    retry.run();
                    return;
                }
                Entry entry = new Entry(absent.key, absent.lease, existing.createRevision());
                Runnable next = () -> onEnqueued.accept(entry, created.revision());
                if (existing.value().equals(value.asReadOnlyByteBuffer())) {
                    next.run();
                    return;
                }
                call.onAbort(() -> dequeue(call, entry));
                write(call, entry.put(value), updated -> (updated.response().getSucceeded() ? next : retry).run());
            });
        });
    }

    /**
     * Removes the entry of an aborted call, whose client cannot know that it exists. The server proposes this with its
     * own permissions, because the caller's credentials may have expired.
     */
    private void dequeue(UnaryCall call, Entry entry) {
        Caller server = authView.get().rootCaller().withOrigin(call.writer().author());
        writes.submit(PendingWrite.of(CommandType.TXN, entry.delete().toByteArray(), call.eventLoop(), _ -> {})
                .withCaller(server));
    }

    /** Waits for the deletion of each predecessor in turn, like etcd's {@code waitDeletes}. */
    private void awaitHead(UnaryCall call, ByteString name, Entry entry, Runnable onHead) {
        call.onAbort(() -> dequeue(call, entry));
        RangeQuery predecessorQuery = allEntries(name)
                .withFilter(new RevisionFilter(0, 0, 0, entry.createRevision - 1))
                .withSort(SortTarget.CREATE, SortOrder.DESCEND)
                .withLimit(1);
        call.offload(reads.executor(), () -> reads.store().range(predecessorQuery), found -> {
            if (call.isClosed() || !call.reauthorize(readPermission(name))) {
                return;
            }
            if (found.kvs().isEmpty()) {
                onHead.run();
                return;
            }
            Runnable retry = () -> awaitHead(call, name, entry, onHead);
            KeyWatch watch = new KeyWatch(
                    shards, call.raw(), call.caller().user(), () -> true, Change::isDelete, retry, call::finish);
            watch.start(RangeQuery.of(found.kvs().getFirst().key()), found.revision() + 1);
            call.onAbort(() -> {
                watch.close();
                dequeue(call, entry);
            });
        });
    }

    /** Proposes a transaction if it is valid and permitted. */
    void write(UnaryCall call, TxnRequest txn, Consumer<Result.Txn> onSuccess) {
        Request write =
                Request.write(CommandType.TXN, txn.toByteArray(), result -> onSuccess.accept((Result.Txn) result));
        call.submit(checked(write, txn).growth(StateGrowth.of(txn)));
    }

    private static Request checked(Request request, TxnRequest txn) {
        return request.bytes(txn.getSerializedSize())
                .invalid(RequestChecks.check(txn, MAX_TXN_OPS))
                .permission(permissions -> permissions.check(txn))
                .quota(RequestChecks.cost(txn));
    }

    /** Describes the deletion of a key, which succeeds even if the key does not exist. */
    static Request delete(ByteString key, Consumer<Result> onSuccess) {
        DeleteRangeRequest request = DeleteRangeRequest.newBuilder().setKey(key).build();
        return Request.write(CommandType.DELETE_RANGE, request.toByteArray(), onSuccess)
                .invalid(RequestChecks.check(request))
                .permission(permissions -> permissions.check(request));
    }

    /** Returns the first result of a query, or null. May wait for the disk. */
    private @Nullable KvView first(RangeQuery query) {
        List<KvView> found = reads.store().range(query).kvs();
        return found.isEmpty() ? null : found.getFirst();
    }

    /** Returns the oldest key of a queue, or null if it is empty. */
    @Nullable
    KeyValue head(ByteString name) {
        KvView head = first(
                allEntries(name).withSort(SortTarget.CREATE, SortOrder.ASCEND).withLimit(1));
        return head == null ? null : parse(head.encoded());
    }

    static KeyValue parse(ByteBuffer stored) {
        try {
            return ProtoParser.parse(KeyValue.parser(), stored);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("cannot parse a stored key-value", e);
        }
    }
}
