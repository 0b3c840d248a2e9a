/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import static dev.nightjar.replication.admission.StateUsage.RESERVE_DIVISOR;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.ReadEstimate;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.replication.admission.MemberLimits.Limits;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rejects the writes that would make the replicated state outgrow the memory of a member, before they are proposed. That
 * state is the leases, leased keys and long keys on the heap, and the key index off the heap. Other writes go on.
 *
 * <p>Every member must apply every write, so the smallest limit among the voters counts. If the state outgrows a member
 * that does not vote, that member fails its health checks and is not promoted. The memory that clients use does not
 * lower a limit, because the memory pool evicts clients when the state needs their memory.
 *
 * <p>The limits are approximate: a write in flight counts by an estimate, and only on the member that admitted it.
 *
 * <p>Thread-safe, except for {@link #tick}.
 */
public final class StateLimit {
    private static final Logger LOG = LoggerFactory.getLogger(StateLimit.class);

    private static final List<Resource> PARTS = List.of(Resource.HEAP, Resource.OFF_HEAP);

    /** Any member has memory for this much. */
    private static final long MIN_POLLED_BYTES = 1 << 20;

    private final StoreReader store;
    private final Registries registries;
    private final ResourcePool pool;
    private final MemberLimits members;
    private final LogRateLimiter logLimiter = new LogRateLimiter(System::nanoTime);
    private final AtomicLong pendingHeapBytes = new AtomicLong();
    private final AtomicLong pendingKeyBytes = new AtomicLong();
    private final AtomicLong pendingRevisionBytes = new AtomicLong();
    private volatile Limits limit;
    private volatile boolean outgrown;

    /**
     * Why a write does not fit.
     *
     * @param reclaimable whether an unfinished compaction may free the memory
     */
    public record Shortage(StateUsage usage, boolean reclaimable) {}

    /** The bytes that a write adds to the heap, and to {@link StoreReader#indexBytes} for new and for existing keys. */
    private record Cost(long heap, long keys, long revisions) {}

    public StateLimit(StoreReader store, Registries registries, ResourcePool pool, MemberLimits members) {
        this.store = store;
        this.registries = registries;
        this.pool = pool;
        this.members = members;
        limit = members.own();
    }

    private long heapBytes() {
        return store.heapBytes() + registries.lessor().heapBytes();
    }

    /** Counts a write until it completes and returns null, or returns why it must not be proposed. */
    public @Nullable Shortage admit(PendingWrite write, StateGrowth growth) {
        // Read before the sizes, because the compaction may finish in between.
        boolean compacting = store.compaction().indexCompactedRevision() < store.compactedRevision();
        Limits max = limit;
        long maxHeap = max.heap().bytes();
        long maxIndex = max.index().bytes();
        long heapLeft = maxHeap - heapBytes() - pendingHeapBytes.get();
        long indexReserve = maxIndex / RESERVE_DIVISOR;
        long indexFree = maxIndex - store.indexBytes();
        long unclaimed = indexFree - pendingKeyBytes.get();
        long leftForKeys = unclaimed - pendingRevisionBytes.get();
        // New keys in flight were admitted below the reserve, and some are in the index already.
        long leftForRevisions = Math.min(indexFree, Math.max(unclaimed, indexReserve)) - pendingRevisionBytes.get();
        // Far from the limits, every put may count as a new key.
        Cost rough = cost(growth, false);
        boolean near = heapLeft - rough.heap < maxHeap / 2 || leftForKeys - rough.keys < maxIndex / 4;
        Cost cost = near ? cost(growth, true) : rough;
        if (cost.heap > 0
                && cost.heap > heapLeft - maxHeap / RESERVE_DIVISOR
                && (cost.heap > heapLeft || !isRoot(write))) {
            boolean manyLongKeys = store.heapBytes() > maxHeap / RESERVE_DIVISOR; // a compaction frees no leases
            return new Shortage(usage(Resource.HEAP, max), compacting && manyLongKeys);
        }
        long index = cost.keys + cost.revisions;
        if (index > 0 && index > (cost.keys > 0 ? leftForKeys - indexReserve : leftForRevisions)) {
            return new Shortage(usage(Resource.OFF_HEAP, max), compacting);
        }
        addPending(cost, 1);
        write.onFinished(() -> addPending(cost, -1));
        return null;
    }

    /** @param exact whether to look the keys up, instead of taking each for a new one */
    private Cost cost(StateGrowth growth, boolean exact) {
        long heap = (long) growth.leases() * LeaseTable.LEASE_BYTES;
        long keys = 0;
        long revisions = 0;
        for (StateGrowth.Put put : growth.puts()) {
            int length = put.key().size();
            if (put.lease() != 0 && !(exact && isAttached(put))) {
                heap += LeaseTable.KEY_OVERHEAD_BYTES + length;
            }
            if (exact && isIndexed(put)) {
                revisions += KeyIndex.REVISION_BYTES;
            } else {
                heap += length > KeyIndex.MAX_INLINE_KEY_BYTES ? length : 0;
                keys += KeyIndex.keyBytes(length) + KeyIndex.DELETE_BYTES;
            }
        }
        return new Cost(heap, keys, revisions);
    }

    private void addPending(Cost cost, int sign) {
        pendingHeapBytes.addAndGet(sign * cost.heap);
        pendingKeyBytes.addAndGet(sign * cost.keys);
        pendingRevisionBytes.addAndGet(sign * cost.revisions);
    }

    private boolean isAttached(StateGrowth.Put put) {
        Lease lease = registries.lessor().find(put.lease());
        return lease != null && lease.contains(put.key().toByteArray());
    }

    private boolean isIndexed(StateGrowth.Put put) {
        return new ReadEstimate(store).indexEntries(RangeQuery.of(put.key().toByteArray()), 1) > 0;
    }

    private boolean isRoot(PendingWrite write) {
        return registries.auth().view().checkRoot(write.caller()) == null;
    }

    /** Counts and logs the rejection of a write, and returns its error. */
    public ApiError reject(Shortage shortage) {
        pool.onStateRejected();
        warn(
                shortage.usage,
                "the replicated state has reached its memory limit; rejecting writes that would enlarge it");
        return shortage.usage.error();
    }

    private void warn(StateUsage usage, String message) {
        if (logLimiter.tryAcquire(usage.resource() + message)) {
            LOG.atWarn()
                    .addKeyValue("error", usage.describe())
                    .addKeyValue("used-bytes", usage.bytes())
                    .addKeyValue("limit-bytes", usage.limitBytes())
                    .log(message);
        }
    }

    private StateUsage usage(Resource resource, Limits limits) {
        long bytes = resource == Resource.HEAP ? heapBytes() : store.indexBytes();
        MemberLimits.Limit max = limits.of(resource);
        return new StateUsage(resource, bytes, max.bytes(), max.member());
    }

    /** Compares a part of the state with the smallest limit of this member and the voters. */
    public StateUsage usage(Resource resource) {
        return usage(resource, limit.min(members.own()));
    }

    private Stream<StateUsage> usages(Limits limits) {
        return PARTS.stream().map(resource -> usage(resource, limits));
    }

    private Stream<StateUsage> highUsages() {
        return PARTS.stream().map(this::usage).filter(StateUsage::isHigh);
    }

    /** Describes the limits that are near or reached, with their remedies. */
    public List<String> warnings() {
        return highUsages().map(StateUsage::describe).toList();
    }

    /** Describes the limits at which writes are being rejected, with their remedies. */
    public List<String> errors() {
        return rejecting().map(StateUsage::describe).toList();
    }

    /** Returns the limits at which writes are being rejected. */
    public Stream<StateUsage> rejecting() {
        return usages(limit).filter(StateUsage::isRejecting);
    }

    /** Returns whether even puts of existing keys are rejected. */
    public boolean isIndexFull() {
        return usage(Resource.OFF_HEAP, limit).isFull();
    }

    /** Returns whether the state is within a tenth of a limit. */
    boolean isScarce() {
        return usages(limit).anyMatch(StateUsage::isScarce);
    }

    /** Returns whether this member does not vote, and the state has outgrown its memory. */
    public boolean isOutgrown() {
        return outgrown;
    }

    private boolean fitsAnyMember() {
        return heapBytes() + store.indexBytes() <= MIN_POLLED_BYTES;
    }

    /** Returns why a member must not become a voter, or null if it may. Blocks for at most the timeout. */
    public @Nullable ApiError checkPromotion(MemberId member, Duration timeout) {
        if (fitsAnyMember()) {
            return null;
        }
        try {
            boolean tooSmall = usages(members.query(member, timeout).join())
                    .anyMatch(usage ->
                            usage.wouldStopWrites(limit.of(usage.resource()).bytes()));
            return tooSmall ? ApiError.LEARNER_TOO_SMALL : null;
        } catch (CompletionException _) {
            return ApiError.LEARNER_NOT_READY;
        }
    }

    /** Charges the state to the pool and updates the limit. Called periodically on the ticker. */
    public void tick() {
        charge(Resource.HEAP, heapBytes());
        if (members.limitsIndex()) {
            charge(Resource.OFF_HEAP, store.indexBytes());
        }
        if (!fitsAnyMember()) {
            members.poll();
        }
        limit = members.ofVoters();
        highUsages().forEach(usage -> warn(usage, "the replicated state is near its memory limit"));
        boolean tooLarge = members.isLearner() && usages(members.own()).anyMatch(StateUsage::isExceeded);
        if (tooLarge && !outgrown) {
            LOG.error("this member needs more memory for the data; failing health checks");
        }
        outgrown = tooLarge;
    }

    /** A state that has outgrown the pool must not lock out the calls that shrink it. */
    private void charge(Resource resource, long bytes) {
        pool.setServerUse(resource, Use.STATE, Math.min(bytes, pool.stateLimit(resource)));
        pool.evictForState(resource);
    }
}
