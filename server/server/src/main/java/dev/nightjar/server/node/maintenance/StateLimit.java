/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.ReadEstimate;
import dev.nightjar.core.mvcc.index.KeyIndex;
import dev.nightjar.server.budget.ResourceBudget;
import dev.nightjar.server.logging.LogRateLimiter;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.peer.PeerQueries;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rejects the writes that would make the replicated state outgrow the memory of a member, before they are proposed. That
 * state is the leases, leased keys and long keys on the heap, and the key index off the heap. Other writes go on.
 *
 * <p>Every member must apply every write, so a member that takes writes asks the others for their limits, and the smallest
 * counts. That of a read replica does not: if the state outgrows it, it fails its health checks.
 *
 * <p>Thread-safe, except for {@link #tick}.
 */
public final class StateLimit {
    private static final Logger LOG = LoggerFactory.getLogger(StateLimit.class);

    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

    /** A member that is short of memory may be slow. */
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(30);

    /** Any member has memory for this much. */
    private static final long MIN_POLLED_BYTES = 1 << 20;

    /** This fraction (1/n) of the heap's limit is kept for root. That of the index is for new revisions of existing keys. */
    private static final int RESERVE_DIVISOR = 16;

    /** Bytes on the heap and in the index. */
    private record Size(long heap, long index) {
        Size min(Size other) {
            return new Size(Math.min(heap, other.heap), Math.min(index, other.index));
        }
    }

    private final MemberId self;
    private final MvccStore store;
    private final Registries registries;
    private final ResourcePool pool;
    private final boolean limitsIndex;
    private final PeerQueries queries;
    private final LogRateLimiter logLimiter = new LogRateLimiter(System::nanoTime);
    private final AtomicLong pendingHeapBytes = new AtomicLong();
    private final AtomicLong pendingIndexBytes = new AtomicLong();
    private final Map<MemberId, Size> peerLimits = new ConcurrentHashMap<>();
    private final Set<MemberId> polling = ConcurrentHashMap.newKeySet();
    private volatile Size limit;
    private volatile boolean hasWrites;
    private volatile boolean outOfMemory;
    private long nextPollNanos = System.nanoTime();

    /** Creates the limit and starts to serve the queries of peers. */
    public StateLimit(
            MemberId self,
            MvccStore store,
            Registries registries,
            ResourcePool pool,
            boolean limitsIndex,
            PeerQueries queries) {
        this.self = self;
        this.store = store;
        this.registries = registries;
        this.pool = pool;
        this.limitsIndex = limitsIndex;
        this.queries = queries;
        limit = ownLimit();
        queries.serve(PeerQueries.Topic.STATE_LIMIT, (_, _) -> {
            Size own = ownLimit();
            return CompletableFuture.completedFuture(ByteBuffer.allocate(2 * Long.BYTES)
                    .putLong(own.heap)
                    .putLong(own.index)
                    .flip());
        });
    }

    private Size ownLimit() {
        return new Size(ownLimit(Resource.HEAP), limitsIndex ? ownLimit(Resource.OFF_HEAP) : Long.MAX_VALUE);
    }

    private long ownLimit(Resource resource) {
        return ResourceBudget.stateLimit(
                pool, resource, registries.members().withoutReplicas().size());
    }

    private long heapBytes() {
        return store.heapBytes() + registries.lessor().heapBytes();
    }

    /** Counts a write until it completes and returns null, or returns why it must not be proposed. */
    public @Nullable ApiError admit(PendingWrite write, StateGrowth growth) {
        if (!hasWrites) {
            hasWrites = true;
        }
        Size max = limit;
        long heapLeft = max.heap - heapBytes() - pendingHeapBytes.get();
        long indexLeft = max.index - store.indexBytes() - pendingIndexBytes.get();
        long heap = (long) growth.leases() * LeaseTable.LEASE_BYTES;
        long keys = 0;
        // Far from the limits, every put may count as a new key.
        boolean exact = heapLeft < max.heap / 2 || indexLeft < max.index / 4;
        for (StateGrowth.Put put : growth.puts()) {
            int length = put.key().size();
            if (put.lease() != 0 && !(exact && isAttached(put))) {
                heap += LeaseTable.KEY_OVERHEAD_BYTES + length;
            }
            if (!(exact && isIndexed(put))) {
                boolean isLong = length > KeyIndex.MAX_INLINE_KEY_BYTES;
                heap += isLong ? length : 0;
                keys += KeyIndex.KEY_BYTES + (isLong ? 0 : length);
            }
        }
        long index = Math.max(keys, (long) growth.puts().size() * KeyIndex.REVISION_BYTES);
        if (heap > 0 && heap > heapLeft - max.heap / RESERVE_DIVISOR && (heap > heapLeft || !isRoot(write))) {
            return reject(ApiError.NO_MEMORY_FOR_LEASES, heapBytes(), max.heap);
        }
        if (index > 0 && index > indexLeft - (keys > 0 ? max.index / RESERVE_DIVISOR : 0)) {
            return reject(ApiError.NO_MEMORY_FOR_KEYS, store.indexBytes(), max.index);
        }
        addPending(heap, index);
        long admittedHeap = heap;
        write.onFinished(() -> addPending(-admittedHeap, -index));
        return null;
    }

    private void addPending(long heap, long index) {
        pendingHeapBytes.addAndGet(heap);
        pendingIndexBytes.addAndGet(index);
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

    private ApiError reject(ApiError error, long usedBytes, long limitBytes) {
        if (logLimiter.tryAcquire(error.name())) {
            LOG.atWarn()
                    .addKeyValue("error", error.text())
                    .addKeyValue("used-bytes", usedBytes)
                    .addKeyValue("limit-bytes", limitBytes)
                    .log("the replicated state has reached its memory limit; rejecting its growth");
        }
        return error;
    }

    /** Returns whether the state is within a tenth of a limit. */
    boolean isScarce() {
        Size max = limit;
        return heapBytes() > max.heap / 10 * 9 || store.indexBytes() > max.index / 10 * 9;
    }

    /** Returns whether this member is a read replica whose memory the state has outgrown. */
    public boolean isReplicaOutOfMemory() {
        return outOfMemory;
    }

    /** Charges the state to the pool and updates the limit. Called periodically on the ticker. */
    public void tick() {
        long heapBytes = heapBytes();
        long indexBytes = store.indexBytes();
        charge(Resource.HEAP, heapBytes);
        if (limitsIndex) { // the index keeps the pages that it has freed
            charge(Resource.OFF_HEAP, Math.max(indexBytes, pool.used(Resource.OFF_HEAP, Use.STATE)));
        }
        if (hasWrites && heapBytes + indexBytes > MIN_POLLED_BYTES && System.nanoTime() - nextPollNanos >= 0) {
            hasWrites = false;
            nextPollNanos = System.nanoTime() + POLL_INTERVAL.toNanos();
            poll();
        }
        Size own = ownLimit();
        boolean isReplica = registries.members().isReplica(self.value());
        Size unlimited = new Size(Long.MAX_VALUE, Long.MAX_VALUE);
        limit = peerLimits.values().stream().reduce(isReplica ? unlimited : own, Size::min);
        boolean outgrown = isReplica && (heapBytes > own.heap || indexBytes > own.index);
        if (outgrown && !outOfMemory) {
            LOG.error("the read replica needs more memory; failing health checks");
        }
        outOfMemory = outgrown;
    }

    /** A state that has outgrown the pool must not lock out the calls that shrink it. */
    private void charge(Resource resource, long bytes) {
        pool.setServerUse(resource, Use.STATE, Math.min(bytes, pool.longLivedLimit(resource) / 16 * 15));
    }

    /** A member that does not respond sets no limit. */
    private void poll() {
        List<MemberId> peers = registries.members().withoutReplicas().stream()
                .map(Member::getID)
                .filter(id -> id != self.value())
                .map(MemberId::new)
                .toList();
        peerLimits.keySet().retainAll(peers);
        for (MemberId peer : peers) {
            if (!polling.add(peer)) {
                continue;
            }
            var _ = queries.sendOnce(peer, PeerQueries.Topic.STATE_LIMIT, ByteBuffer.allocate(0), POLL_TIMEOUT)
                    .thenApply(response -> new Size(response.getLong(), response.getLong()))
                    .handle((size, _) -> size == null ? peerLimits.remove(peer) : peerLimits.put(peer, size))
                    .thenRun(() -> polling.remove(peer));
        }
    }
}
