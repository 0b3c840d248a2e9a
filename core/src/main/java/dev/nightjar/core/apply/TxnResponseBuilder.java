/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.api.etcdserverpb.ResponseHeader;
import dev.nightjar.api.etcdserverpb.TxnResponse;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.DeferredResponse.Read;
import dev.nightjar.core.apply.DeferredResponse.Write;
import dev.nightjar.core.mvcc.KvView;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.RangeResult;
import dev.nightjar.core.mvcc.ReadView;
import dev.nightjar.core.mvcc.ReadView.ChangedKeys;
import dev.nightjar.core.mvcc.ResponseBudget.Reservation;
import dev.nightjar.core.mvcc.WriteTxn.DeleteResult;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Collects the key-values in the response to one transaction. Small results are copied at once and the others go into
 * a {@link DeferredResponse}, so neither apply time nor memory depends on how much is read. Not thread-safe.
 */
final class TxnResponseBuilder {

    /** The most keys that one operation copies; each takes about a microsecond. */
    private static final int MAX_COPIED_KEYS = 64;

    private final TxnPlan.Source source;
    private final Reservation reservation;
    private final long baseRevision;
    private final List<Write> writes = new ArrayList<>();
    private final List<Read> deferredReads = new ArrayList<>();

    /** The first {@link #indexedWrites} of {@link #writes}; filled only when a read is deferred. */
    private final ChangedKeys writtenKeys = new ChangedKeys();

    private int indexedWrites;
    private long lowestRevision;
    private int operations;

    /** @param baseRevision the store's revision before the transaction */
    TxnResponseBuilder(TxnPlan.Source source, Reservation reservation, long baseRevision) {
        this.source = source;
        this.reservation = reservation;
        this.baseRevision = baseRevision;
        this.lowestRevision = baseRevision;
    }

    /** Returns the header of an inner response, which carries only the revision. */
    static ResponseHeader header(long revision) {
        return ResponseHeader.newBuilder().setRevision(revision).build();
    }

    /** Reserves memory for copies of all deleted key-values. Returns false if they have to be read later. */
    static boolean tryReserve(Reservation reservation, DeleteResult deleted) {
        if (deleted.count() > MAX_COPIED_KEYS) {
            return false;
        }
        long bytes = 0;
        for (DeleteResult.DeletedKey key : deleted) {
            bytes += key.previous().encodedLength();
        }
        return reservation.tryAdd(deleted.count(), bytes);
    }

    void beginOperation() {
        operations++;
    }

    /** Records a put or delete. Call this after adding its previous key-values. */
    void recordWrite(byte[] key, byte[] end) {
        writes.add(new Write(key, end));
    }

    RangeResponse range(RangeRequest request, long revision) {
        RangeResponse.Builder response = RangeResponse.newBuilder().setHeader(header(revision));
        if (!reservation.isDiscarded()) {
            RangeQuery query = RangeQueries.of(request);
            RangeResult result = readIfSmall(query);
            if (result == null) {
                defer(query, DeferredResponse.TAG_RANGE_KVS, true);
            } else {
                response.setCount(result.count()).setMore(result.more());
                result.kvs().forEach(kv -> response.addKvs(copy(kv, request.getKeysOnly())));
            }
        }
        return response.build();
    }

    private @Nullable RangeResult readIfSmall(RangeQuery query) {
        if (!query.isSingleKey()) {
            if (query.revision() > 0) {
                return null; // even counting may need a scan at an old revision
            }
            RangeResult counted = source.range(query.withCountOnly());
            if (query.countOnly()) {
                return counted;
            }
            if (counted.count() > MAX_COPIED_KEYS || sortsLargeValues(query)) {
                return null;
            }
        }
        RangeResult result = source.range(query);
        long bytes = 0;
        for (KvView kv : result.kvs()) {
            bytes += query.keysOnly() ? kv.encodedLengthWithoutValue() : kv.encodedLength();
        }
        return reservation.tryAdd(result.kvs().size(), bytes) ? result : null;
    }

    /** Sorting by value may read every value in full, even if the response has few or none of them. */
    private boolean sortsLargeValues(RangeQuery query) {
        if (query.sort().target() != RangeQuery.SortTarget.VALUE) {
            return false;
        }
        List<KvView> kvs =
                source.range(RangeQuery.range(query.key(), query.end())).kvs();
        return kvs.stream().mapToLong(KvView::valueLength).sum() > Reservation.MAX_BYTES;
    }

    void addPrevKv(PutResponse.Builder response, byte[] key, KvView previous) {
        if (reservation.tryAdd(1, previous.encodedLength())) {
            response.setPrevKv(copy(previous, false));
        } else if (!reservation.isDiscarded()) {
            defer(RangeQuery.of(key), DeferredResponse.TAG_PUT_PREV_KV, false);
        }
    }

    void addPrevKvs(DeleteRangeResponse.Builder response, RangeQuery query, DeleteResult deleted) {
        if (tryReserve(reservation, deleted)) {
            deleted.forEach(key -> response.addPrevKvs(copy(key.previous(), false)));
        } else if (!reservation.isDiscarded()) {
            defer(query, DeferredResponse.TAG_DELETE_PREV_KVS, false);
        }
    }

    private void defer(RangeQuery query, byte tag, boolean totals) {
        boolean historical = query.revision() > 0;
        RangeQuery pinned = historical ? query : query.atRevision(baseRevision);
        lowestRevision = Math.min(lowestRevision, pinned.revision());
        List<Write> visible = historical ? List.of() : writesVisibleTo(query);
        deferredReads.add(new Read(operations - 1, pinned, visible, visible.size(), tag, totals));
    }

    /** Each deferred read iterates over its list of writes, so only a multi-key range is given all of them. */
    private List<Write> writesVisibleTo(RangeQuery query) {
        for (; indexedWrites < writes.size(); indexedWrites++) {
            Write write = writes.get(indexedWrites);
            writtenKeys.add(write.key(), write.end());
        }
        if (!writtenKeys.intersects(query)) {
            return List.of();
        }
        return query.isSingleKey() ? List.of(new Write(query.key(), query.end())) : writes;
    }

    /** @param openView opens a view that pins a revision for the deferred reads */
    Result build(LongFunction<ReadView> openView, long revision, TxnResponse response) {
        if (reservation.isDiscarded()) {
            return new Result.Ok(revision);
        }
        if (deferredReads.isEmpty()) {
            return new Result.Txn(revision, response, reservation.bytes());
        }
        var deferred = new DeferredResponse(openView.apply(lowestRevision), response, deferredReads);
        return new Result.Deferred(revision, deferred, reservation.bytes());
    }

    private static KeyValue copy(KvView kv, boolean keyOnly) {
        try {
            return ProtoParser.parse(KeyValue.parser(), kv.toByteArray(keyOnly));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("cannot parse a stored key-value", e);
        }
    }
}
