/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.WriteTxn.DeleteResult;
import dev.nightjar.mvcc.WriteTxn.KeyVersion;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ResponseBudget.Reservation;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies puts, deletes and transactions to the store, and keeps lease attachments and operation counts in sync.
 * Confined to the apply thread.
 *
 * <p>Two kinds of commands are small in the log but large in the store: a put with {@code ignore_value} rewrites the
 * whole value, and a range delete writes a tombstone per key. A log entry cannot be split across store frames, so such
 * commands could produce a frame that no member can write, even after a restart. This <em>growth</em> is therefore
 * limited per entry. It depends only on the entry and the preceding state, so all members reject the same commands.
 */
final class KvApplier {

    /**
     * Twice the largest transaction under default limits (128 values of 1.5 MiB), or a delete of five million typical
     * keys, and still far below the maximum frame size.
     */
    static final long MAX_ENTRY_GROWTH_BYTES = 512L << 20;

    /** Searching more leases for a key takes longer than reading its record from an SSD. */
    private static final int MAX_SEARCHED_LEASES = 1024;

    private static final byte[] NO_END = {};

    private final StoreWriter store;
    private final Lessor lessor;
    private final OperationCounts counts;
    private final long maxGrowthBytes;
    private long remainingGrowthBytes;
    private long entryMillis;
    private Author author = Author.UNKNOWN;

    KvApplier(StoreWriter store, Lessor lessor, OperationCounts counts, long maxGrowthBytes) {
        this.store = store;
        this.lessor = lessor;
        this.counts = counts;
        this.maxGrowthBytes = maxGrowthBytes;
    }

    /** @param millis the time of the entry, or 0 */
    void beginEntry(long millis) {
        remainingGrowthBytes = maxGrowthBytes;
        entryMillis = millis;
    }

    /** Sets the author of the next command. */
    void setAuthor(Author next) {
        author = next;
    }

    private WriteTxn begin() {
        return store.begin(new Stamp(entryMillis, author));
    }

    private boolean tryGrow(long bytes) {
        if (bytes > remainingGrowthBytes) {
            return false;
        }
        remainingGrowthBytes -= bytes;
        return true;
    }

    private boolean isValidLease(long id) {
        return id == 0 || lessor.find(id) != null;
    }

    Result put(byte[] key, PutRequest put, Reservation reservation) {
        if (!isValidLease(put.getLease())) {
            return new Result.Failed(ApiError.LEASE_NOT_FOUND);
        }
        WriteTxn txn = begin();
        try {
            ByteBuffer value = put.getValue().asReadOnlyByteBuffer();
            long lease = put.getLease();
            if (put.getIgnoreValue() || put.getIgnoreLease()) {
                KvView current = txn.get(key);
                if (current == null) {
                    return new Result.Failed(ApiError.KEY_NOT_FOUND);
                }
                if (put.getIgnoreValue() && !tryGrow(current.valueLength())) {
                    return new Result.Failed(ApiError.REQUEST_TOO_LARGE);
                }
                value = put.getIgnoreValue() ? current.value() : value;
                lease = put.getIgnoreLease() ? current.lease() : lease;
            }
            putKey(txn, key, value, lease);
            List<byte[]> previous = put.getPrevKv()
                    ? TxnResponseBuilder.tryCopy(
                            reservation, () -> Stream.ofNullable(txn.previous()).toList())
                    : List.of();
            if (previous != null) {
                return new Result.Put(
                        txn.revision(), previous.isEmpty() ? null : previous.getFirst(), reservation.bytes());
            }
            PutResponse skeleton = PutResponse.getDefaultInstance();
            return defer(txn, skeleton, RangeQuery.of(key), DeferredResponse.TAG_PUT_PREV_KV, reservation);
        } finally {
            txn.end();
        }
    }

    Result deleteRange(DeleteRangeRequest request, Reservation reservation) {
        WriteTxn txn = begin();
        try {
            byte[] key = request.getKey().toByteArray();
            byte[] end = request.getRangeEnd().toByteArray();
            if (!tryGrow(txn.deleteBytes(key, end, remainingGrowthBytes))) {
                return new Result.Failed(ApiError.REQUEST_TOO_LARGE);
            }
            DeleteResult deleted = deleteKeys(txn, key, end);
            List<byte[]> previous = request.getPrevKv() ? TxnResponseBuilder.tryCopy(reservation, deleted) : List.of();
            if (previous == null) {
                var skeleton = DeleteRangeResponse.newBuilder().setDeleted(deleted.count());
                RangeQuery query = RangeQuery.range(key, end);
                return defer(txn, skeleton.build(), query, DeferredResponse.TAG_DELETE_PREV_KVS, reservation);
            }

            return new Result.Deleted(txn.revision(), deleted.count(), previous, reservation.bytes());
        } finally {
            txn.end();
        }
    }

    /** Returns a result whose previous key-values are read when the response is sent. */
    private Result defer(WriteTxn txn, MessageLite skeleton, RangeQuery query, byte tag, Reservation reservation) {
        if (reservation.isDiscarded()) {
            return new Result.Ok(txn.revision());
        }
        var read = new DeferredResponse.Read(0, query.atRevision(txn.baseRevision()), List.of(), 0, tag, false);
        var response = new DeferredResponse(store.view(txn.baseRevision()), skeleton, List.of(read));
        return new Result.Deferred(txn.revision(), response, reservation.bytes());
    }

    /**
     * Deletes the keys of a lease in key order, in one revision. Returns false if the entry's growth limit, which
     * allows millions of keys, was reached first; the remaining keys are left for another attempt.
     */
    boolean deleteLeaseKeys(Lease lease) {
        WriteTxn txn = begin();
        try {
            for (byte[] key : lease.keys()) {
                if (!tryGrow(txn.tombstoneBytes(key))) {
                    return false;
                }
                txn.deleteExisting(key);
                lessor.reattach(key, lease.id(), 0);
                counts.deletes.increment();
            }
            return true;
        } finally {
            txn.end();
        }
    }

    /**
     * Checks that events from a standby's source form the next revision and follow from the current versions of their
     * keys. Returns null if they do, and otherwise the error. etcd lets some transactions change a key twice, and then
     * only the first change can be checked.
     */
    @Nullable
    ApiError checkCopy(Iterable<Event> events) {
        WriteTxn txn = store.begin();
        try {
            long revision = txn.baseRevision() + 1;
            Set<ByteString> written = new HashSet<>();
            boolean deleted = false;
            for (Event event : events) {
                KeyValue kv = event.getKv();
                if (kv.getModRevision() != revision || kv.getKey().isEmpty()) {
                    return ApiError.FUTURE_REVISION;
                }
                KeyVersion[] current = {new KeyVersion(revision, 0, 0)};
                txn.forEachVersion(RangeQuery.of(kv.getKey().toByteArray()), found -> {
                    current[0] = found;
                    return false;
                });
                boolean continues;
                if (event.getType() == Event.Type.DELETE) {
                    deleted = true;
                    continues = current[0].version() > 0 || written.contains(kv.getKey());
                } else {
                    continues = !written.add(kv.getKey())
                            || (deleted && kv.getVersion() == 1)
                            || (kv.getVersion() == current[0].version() + 1
                                    && kv.getCreateRevision() == current[0].createRevision());
                }
                if (!continues) {
                    return ApiError.KEY_NOT_FOUND;
                }
            }
            return null;
        } finally {
            txn.end();
        }
    }

    /** Writes a revision that has passed {@link #checkCopy}. Its leases must exist. */
    void copy(Iterable<Event> events, Stamp stamp) {
        WriteTxn txn = store.begin(stamp);
        try {
            for (Event event : events) {
                KeyValue kv = event.getKv();
                byte[] key = kv.getKey().toByteArray();
                if (event.getType() == Event.Type.DELETE) {
                    var _ = deleteKeys(txn, key, NO_END);
                } else {
                    putKey(txn, key, kv.getValue().asReadOnlyByteBuffer(), kv.getLease());
                }
            }
        } finally {
            txn.end();
        }
    }

    Result txn(TxnRequest request, Reservation reservation) {
        return new TxnExecution(begin(), reservation).execute(request);
    }

    private void putKey(WriteTxn txn, byte[] key, ByteBuffer value, long lease) {
        txn.put(key, value, lease);
        lessor.reattach(key, txn.hadLease() ? previousLease(key, txn::previousLease) : 0, lease);
        counts.puts.increment();
        counts.putBytes.add(key.length + (long) value.remaining());
    }

    /** Returns the lease that a key is still attached to. If its record is not cached, the leases are searched for it. */
    private long previousLease(byte[] key, LongSupplier fromRecord) {
        if (lessor.all().size() > MAX_SEARCHED_LEASES) {
            return fromRecord.getAsLong();
        }
        return DiskReads.ifCached(
                fromRecord::getAsLong,
                () -> lessor.all().stream()
                        .filter(lease -> lease.contains(key))
                        .mapToLong(Lease::id)
                        .findAny()
                        .orElse(0));
    }

    private DeleteResult deleteKeys(WriteTxn txn, byte[] key, byte[] end) {
        DeleteResult deleted = txn.delete(key, end);
        if (deleted.hadLeases()) {
            deleted.forEach(kv -> lessor.reattach(kv.key(), previousLease(kv.key(), kv::lease), 0));
        }
        counts.deletes.increment();
        return deleted;
    }

    /**
     * Plans and executes one transaction. All reads go through the write transaction, even at an old revision, because
     * earlier commands of the batch may not be published yet.
     */
    private final class TxnExecution implements TxnPlan.Source {
        private final WriteTxn txn;
        private final TxnPlan plan;
        private final TxnResponseBuilder builder;

        TxnExecution(WriteTxn txn, Reservation reservation) {
            this.txn = txn;
            this.plan = new TxnPlan(
                    this, KvApplier.this::isValidLease, store.currentRevision(), store.currentCompactedRevision());
            this.builder = new TxnResponseBuilder(this, reservation, txn.baseRevision());
        }

        @Override
        public RangeResult range(RangeQuery query) {
            return txn.range(query);
        }

        @Override
        public void forEach(RangeQuery query, Predicate<KvView> visitor) {
            txn.forEach(query, visitor);
        }

        @Override
        public void forEachVersion(RangeQuery query, Predicate<KeyVersion> visitor) {
            txn.forEachVersion(query, visitor);
        }

        Result execute(TxnRequest request) {
            ApiError error = plan.evaluate(request);
            if (error == null && !tryGrow(growthBytes())) {
                error = ApiError.REQUEST_TOO_LARGE;
            }
            if (error != null) {
                txn.end();
                return new Result.Failed(error);
            }
            TxnResponse response = executeBranch(request);
            long revision = txn.revision();
            txn.end();
            return builder.build(store::view, revision, response);
        }

        /** Stops counting once the entry's limit is exceeded. */
        private long growthBytes() {
            long bytes = plan.retainedValueBytes();
            for (DeleteRangeRequest delete : plan.deletes()) {
                if (bytes > remainingGrowthBytes) {
                    break;
                }
                bytes += txn.deleteBytes(
                        delete.getKey().toByteArray(),
                        delete.getRangeEnd().toByteArray(),
                        remainingGrowthBytes - bytes);
            }
            return bytes;
        }

        private TxnResponse executeBranch(TxnRequest request) {
            boolean succeeded = plan.nextSucceeded();
            TxnResponse.Builder response = TxnResponse.newBuilder().setSucceeded(succeeded);
            List<RequestOp> ops = succeeded ? request.getSuccessList() : request.getFailureList();
            if (ops.size() > 1) {
                counts.txns.increment();
            }
            for (RequestOp op : ops) {
                response.addResponses(executeOp(op));
            }
            return response.build();
        }

        private ResponseOp.Builder executeOp(RequestOp op) {
            builder.beginOperation();
            ResponseOp.Builder response = ResponseOp.newBuilder();
            return switch (op.getRequestCase()) {
                case REQUEST_RANGE -> {
                    counts.ranges.increment();
                    yield response.setResponseRange(builder.range(op.getRequestRange(), txn.revision()));
                }
                case REQUEST_PUT -> response.setResponsePut(put(op.getRequestPut()));
                case REQUEST_DELETE_RANGE -> response.setResponseDeleteRange(delete(op.getRequestDeleteRange()));
                case REQUEST_TXN ->
                    // As in etcd, the header of a nested response is present but empty.
                    response.setResponseTxn(executeBranch(op.getRequestTxn()).toBuilder()
                            .setHeader(ResponseHeader.getDefaultInstance()));
                case REQUEST_NOT_SET -> throw new IllegalStateException("an empty operation passed validation");
            };
        }

        private PutResponse put(PutRequest request) {
            byte[] key = request.getKey().toByteArray();
            boolean needsPrevious = request.getIgnoreValue() || request.getIgnoreLease();
            KvView previous = needsPrevious ? txn.get(key) : null;

            PutResponse.Builder response = PutResponse.newBuilder();
            if (request.getPrevKv()) {
                builder.addPrevKv(response, key);
            }
            ByteBuffer value = request.getIgnoreValue() && previous != null
                    ? previous.value()
                    : request.getValue().asReadOnlyByteBuffer();
            long lease = request.getIgnoreLease() && previous != null ? previous.lease() : request.getLease();
            putKey(txn, key, value, lease);
            builder.recordWrite(key, NO_END);
            return response.setHeader(TxnResponseBuilder.header(txn.revision())).build();
        }

        private DeleteRangeResponse delete(DeleteRangeRequest request) {
            DeleteRangeResponse.Builder response = DeleteRangeResponse.newBuilder();
            RangeQuery query = RangeQueries.all(request.getKey(), request.getRangeEnd());
            DeleteResult deleted = deleteKeys(txn, query.key(), query.end());
            if (request.getPrevKv()) {
                builder.addPrevKvs(response, query, deleted);
            }
            if (deleted.count() > 0) { // otherwise the transaction may not create a revision
                builder.recordWrite(query.key(), query.end());
            }
            response.setDeleted(deleted.count());
            return response.setHeader(TxnResponseBuilder.header(txn.revision())).build();
        }
    }
}
