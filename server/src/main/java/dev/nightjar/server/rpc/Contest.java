/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import dev.nightjar.api.etcdserverpb.Compare;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.RequestChecks;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.auth.Access;
import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.mvcc.KvView;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.RangeQuery.RevisionFilter;
import dev.nightjar.core.mvcc.RangeQuery.SortOrder;
import dev.nightjar.core.mvcc.RangeQuery.SortTarget;
import dev.nightjar.core.mvcc.RangeResult;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.wire.RequestBudget;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The queue behind a lock or an election, kept in keys as etcd's clients keep it, so that they can stand in the same
 * one. Stateless; on the calls' loops.
 *
 * <pre>
 *   name/694d5765fc71500b   create revision 7   the first: has the lock, or leads
 *   name/694d5765fc715012   create revision 9   waits until the key before it is gone
 * </pre>
 *
 * <p>A key's last part is the lease that it is attached to: whoever goes away without a word leaves the queue with it.
 */
final class Contest {
    private static final byte[] NO_END = {};

    /** A transaction here compares once and does one thing. */
    private static final int MOST_OPERATIONS = 1;

    /** Of the lease that is made for a client that names none, and that nobody renews. */
    private static final long LEASE_TTL_SECONDS = 60;

    /** A waiting call holds its name in the request, its key, its queries, its watch and the store's index. */
    static final int NAME_COPIES = 8;

    private final Node node;
    private final LeaseService leases;
    private final Authority authority;
    private final SizeLimit maxSize;

    Contest(Node node, LeaseService leases, Authority authority, SizeLimit maxSize) {
        this.maxSize = maxSize;
        this.node = node;
        this.leases = leases;
        this.authority = authority;
    }

    /** A key in the queue, by the revision that made it, and the lease that it is attached to. */
    record Place(ByteString key, long lease, long createRevision) {}

    /** A client has its place; {@code revision} was the store's when it asked for one. */
    interface Entered {
        void entered(Place place, long revision);
    }

    /** Where the keys of a name begin. */
    static ByteString prefix(ByteString name) {
        return name.concat(ByteString.copyFromUtf8("/"));
    }

    /** The end of the range of a name's keys: "0" follows on "/". */
    static ByteString prefixEnd(ByteString name) {
        return name.concat(ByteString.copyFromUtf8("0"));
    }

    private static ByteString key(ByteString name, long lease) {
        String id = lease < 0 ? "-" + Long.toHexString(-lease) : Long.toHexString(lease);
        return prefix(name).concat(ByteString.copyFromUtf8(id));
    }

    /** Any error as etcd's own client in these services hands it on: its text, without its code. */
    static void fail(UnaryCall call, ApiError error) {
        fail(call, error.text());
    }

    static void fail(UnaryCall call, String text) {
        call.finish(Status.UNKNOWN.withDescription(text));
    }

    /** The permission to see the queue of a name. */
    static Authorization.Check mayRead(ByteString name) {
        return may -> may.view()
                .checkKeys(
                        may.caller(),
                        Access.READ,
                        prefix(name).toByteArray(),
                        prefixEnd(name).toByteArray());
    }

    /** Takes a place with the lease that the client names, or with a new one if that is 0. */
    void enter(UnaryCall call, ByteString name, long lease, ByteString value, Entered then) {
        if (!call.raw().tryRetain((long) NAME_COPIES * name.size() + 2L * value.size())) {
            call.finish(RequestBudget.TOO_MANY_BYTES);
        } else if (call.admitWrite(mayRead(name))) {
            withLease(
                    call,
                    lease,
                    id -> putIfCreatedAt(new Place(key(name, id), id, 0), value),
                    id -> takePlace(call, name, id, value, then));
        }
    }

    /**
     * Goes on with the lease that the client names, or with a new one if that is 0: no key is to stay for ever.
     *
     * @param write what the lease is for, given its id; no lease is granted unless that is valid and permitted
     */
    void withLease(UnaryCall call, long lease, LongFunction<TxnRequest> write, LongConsumer then) {
        if (lease != 0) {
            then.accept(lease);
            return;
        }
        long newId = leases.freeId();
        if (admit(call, write.apply(newId))) {
            leases.grant(
                    call, newId, LEASE_TTL_SECONDS, error -> fail(call, error), (id, ttl, revision) -> then.accept(id));
        }
    }

    /** The transaction that gives a place a value. */
    static TxnRequest putIfCreatedAt(Place place, ByteString value) {
        PutRequest put = PutRequest.newBuilder()
                .setKey(place.key)
                .setValue(value)
                .setLease(place.lease)
                .build();
        return ifCreatedAt(place, RequestOp.newBuilder().setRequestPut(put));
    }

    /** Takes a place, or finds the one that the lease has already; a value other than the one there replaces it. */
    private void takePlace(UnaryCall call, ByteString name, long lease, ByteString value, Entered then) {
        ByteString key = key(name, lease);
        write(call, putIfCreatedAt(new Place(key, lease, 0), value), entered -> {
            if (entered.response().getSucceeded()) {
                then.entered(new Place(key, lease, entered.revision()), entered.revision());
                return;
            }
            KvView own = first(RangeQuery.of(key.toByteArray()));
            if (own == null) {
                takePlace(call, name, lease, value, then); // gone again
                return;
            }
            Place place = new Place(key, lease, own.createRevision());
            if (own.value().equals(value.asReadOnlyByteBuffer())) {
                then.entered(place, entered.revision());
            } else {
                call.ifUnanswered(() -> leave(call, place));
                write(call, putIfCreatedAt(place, value), replaced -> {
                    if (replaced.response().getSucceeded()) {
                        then.entered(place, entered.revision());
                    } else {
                        takePlace(call, name, lease, value, then); // gone again
                    }
                });
            }
        });
    }

    /** Proposes a transaction if it is valid and permitted. */
    void write(UnaryCall call, TxnRequest request, Consumer<Result.Txn> then) {
        if (admit(call, request)) {
            submit(call, CommandType.TXN, request, result -> then.accept((Result.Txn) result));
        }
    }

    /** The quota comes last, as exceeding it raises an alarm. */
    private boolean admit(UnaryCall call, TxnRequest request) {
        if (!isValid(call, request, RequestChecks.check(request, MOST_OPERATIONS))
                || !call.admitWrite(may -> may.check(request))) {
            return false;
        }
        return !node.rejectsForSpace(RequestChecks.cost(request), call.raw().loop(), error -> fail(call, error));
    }

    /** Does something to a key if it is still the one that was made at that revision; 0 stands for none. */
    static TxnRequest ifCreatedAt(Place place, RequestOp.Builder operation) {
        return TxnRequest.newBuilder()
                .addCompare(Compare.newBuilder()
                        .setKey(place.key)
                        .setTarget(Compare.CompareTarget.CREATE)
                        .setResult(Compare.CompareResult.EQUAL)
                        .setCreateRevision(place.createRevision))
                .addSuccess(operation)
                .build();
    }

    /** Deletes a key, whether it is there or not. */
    void delete(UnaryCall call, ByteString key, Consumer<Result> then) {
        DeleteRangeRequest request = DeleteRangeRequest.newBuilder().setKey(key).build();
        if (isValid(call, request, RequestChecks.check(request)) && call.admitWrite(may -> may.check(request))) {
            submit(call, CommandType.DELETE_RANGE, request, then);
        }
    }

    /** @param refused why this is no request, null if it is one: only these may get into the log */
    private boolean isValid(UnaryCall call, MessageLite request, @Nullable ApiError refused) {
        if (refused != null || maxSize.isExceededBy(request.toByteArray())) {
            fail(call, refused == null ? ApiError.REQUEST_TOO_LARGE : refused);
            return false;
        }
        return true;
    }

    private void submit(UnaryCall call, CommandType type, MessageLite request, Consumer<Result> then) {
        node.submit(PendingWrite.of(type, request.toByteArray(), call.raw().loop(), result -> {
                    if (result instanceof Result.Failed failed) {
                        fail(call, failed.error());
                    } else {
                        call.step(() -> then.accept(result));
                    }
                })
                .by(call.caller()));
    }

    /**
     * Gives a place back that a call had taken before it ended without an answer; its client would not know that it has
     * it. The server does this by itself: the caller's credentials may be void by now.
     */
    private void leave(UnaryCall call, Place place) {
        DeleteRangeRequest delete =
                DeleteRangeRequest.newBuilder().setKey(place.key).build();
        TxnRequest request = ifCreatedAt(place, RequestOp.newBuilder().setRequestDeleteRange(delete));
        node.submit(PendingWrite.of(
                        CommandType.TXN, request.toByteArray(), call.raw().loop(), result -> {})
                .by(authority.view().server()));
    }

    /** Goes on when no older key is in the queue; if the call ends before, its own key goes too. */
    void awaitTurn(UnaryCall call, ByteString name, Place place, Runnable then) {
        call.ifUnanswered(() -> leave(call, place));
        RangeQuery older = all(name)
                .withFilter(new RevisionFilter(0, 0, 0, place.createRevision - 1))
                .withSort(SortTarget.CREATE, SortOrder.DESCEND)
                .withLimit(1);
        call.onReader(node, () -> {
            RangeResult found = node.store().range(older);
            byte[] before =
                    found.kvs().isEmpty() ? NO_END : found.kvs().getFirst().key();
            return () -> {
                if (call.hasEnded() || !call.reauthorize(mayRead(name))) {
                    return;
                }
                if (before.length == 0) {
                    call.step(then);
                } else {
                    Runnable again = () -> awaitTurn(call, name, place, then);
                    KeyWatch watch = awaitDeletion(call, before, found.revision() + 1, again);
                    call.ifUnanswered(() -> {
                        watch.close();
                        leave(call, place);
                    });
                }
            };
        });
    }

    private KeyWatch awaitDeletion(UnaryCall call, byte[] key, long fromRevision, Runnable then) {
        KeyWatch.Listener listener = new KeyWatch.Listener() {
            @Override
            public void changed(KeyWatch watch, Change change) {
                if (change.delete()) {
                    lost(watch);
                }
            }

            @Override
            public void lost(KeyWatch watch) {
                watch.close();
                then.run();
            }
        };
        return new KeyWatch(node, call.raw().loop(), () -> true, listener).start(key, NO_END, fromRevision);
    }

    private static RangeQuery all(ByteString name) {
        return RangeQuery.range(prefix(name).toByteArray(), prefixEnd(name).toByteArray());
    }

    /** The first of a range, null if there is none. */
    @Nullable
    KvView first(RangeQuery query) {
        List<KvView> found = node.store().range(query).kvs();
        return found.isEmpty() ? null : found.getFirst();
    }

    /** Who leads: the oldest key in the queue. */
    @Nullable
    KeyValue leader(ByteString name) {
        KvView leader =
                first(all(name).withSort(SortTarget.CREATE, SortOrder.ASCEND).withLimit(1));
        return leader == null ? null : parse(leader.encoded());
    }

    static KeyValue parse(ByteBuffer stored) {
        try {
            return ProtoParser.parse(KeyValue.parser(), stored);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("a stored value cannot be read", e);
        }
    }
}
