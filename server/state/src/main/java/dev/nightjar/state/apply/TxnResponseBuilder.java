/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.ReadView;
import dev.nightjar.mvcc.ReadView.ChangedKeys;
import dev.nightjar.mvcc.WriteTxn.DeleteResult;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ResponseBudget.Reservation;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.DeferredResponse.Read;
import dev.nightjar.state.apply.DeferredResponse.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects the key-values in the response to one transaction. Small, cached results are copied at once and the others go into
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

    /** Copies the key-values of a delete like {@link #tryCopy(Reservation, Supplier)}. */
    static @Nullable List<byte[]> tryCopy(Reservation reservation, DeleteResult deleted) {
        if (deleted.count() > MAX_COPIED_KEYS) {
            return null;
        }
        return tryCopy(reservation, () -> {
            List<KvView> kvs = new ArrayList<>();
            deleted.forEach(key -> kvs.add(key.previous()));
            return kvs;
        });
    }

    /** Returns encoded copies of key-values, or null if they are too large or not cached and have to be read later. */
    static @Nullable List<byte[]> tryCopy(Reservation reservation, Supplier<List<KvView>> read) {
        return reservation.isDiscarded()
                ? null
                : DiskReads.<@Nullable List<byte[]>>ifCached(
                        () -> copyIfSmall(reservation, read.get(), false), () -> null);
    }

    private static @Nullable List<byte[]> copyIfSmall(Reservation reservation, List<KvView> kvs, boolean keysOnly) {
        long bytes = 0;
        for (KvView kv : kvs) {
            bytes += keysOnly ? kv.encodedLengthWithoutValue() : kv.encodedLength();
        }
        return reservation.tryAdd(kvs.size(), bytes)
                ? kvs.stream().map(kv -> kv.toByteArray(keysOnly)).toList()
                : null;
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
            if (!DiskReads.ifCached(() -> readIfSmall(query, response), () -> false)) {
                defer(query, DeferredResponse.TAG_RANGE_KVS, true);
            }
        }
        return response.build();
    }

    /** Fills in the response and returns true, or leaves it unchanged. */
    private boolean readIfSmall(RangeQuery query, RangeResponse.Builder response) {
        if (!query.isSingleKey()) {
            if (query.revision() > 0) {
                return false; // even counting may need a scan at an old revision
            }
            long count = source.range(query.withCountOnly()).count();
            if (query.countOnly()) {
                response.setCount(count);
                return true;
            }
            if (count > MAX_COPIED_KEYS || sortsLargeValues(query)) {
                return false;
            }
        }
        RangeResult result = source.range(query);
        List<byte[]> copies = copyIfSmall(reservation, result.kvs(), query.keysOnly());
        if (copies != null) {
            response.setCount(result.count()).setMore(result.more());
            copies.forEach(kv -> response.addKvs(parse(kv)));
        }
        return copies != null;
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

    void addPrevKv(PutResponse.Builder response, byte[] key) {
        List<byte[]> copies =
                tryCopy(reservation, () -> source.range(RangeQuery.of(key)).kvs());
        if (copies != null) {
            copies.forEach(kv -> response.setPrevKv(parse(kv)));
        } else if (!reservation.isDiscarded()) {
            defer(RangeQuery.of(key), DeferredResponse.TAG_PUT_PREV_KV, false);
        }
    }

    void addPrevKvs(DeleteRangeResponse.Builder response, RangeQuery query, DeleteResult deleted) {
        List<byte[]> copies = tryCopy(reservation, deleted);
        if (copies != null) {
            copies.forEach(kv -> response.addPrevKvs(parse(kv)));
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

    private static KeyValue parse(byte[] kv) {
        try {
            return ProtoParser.parse(KeyValue.parser(), kv);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("cannot parse a stored key-value", e);
        }
    }
}
