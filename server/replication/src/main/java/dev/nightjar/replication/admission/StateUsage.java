/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.state.ApiError;
import dev.nightjar.wire.memory.Resource;

/**
 * The size of one part of the replicated state, compared with a limit.
 *
 * @param resource the heap for leases, leased keys and long keys; off-heap memory for the key index
 * @param member the member whose memory sets the limit
 */
public record StateUsage(Resource resource, long bytes, long limitBytes, MemberId member) {
    /** This fraction (1/n) of the heap's limit is kept for root. That of the index is for new revisions of existing keys. */
    static final int RESERVE_DIVISOR = 16;

    /**
     * A write that would cross a limit is rejected, so usage stops just below the limit. A limit therefore counts as
     * reached when less than this fraction (1/n) of it is left.
     */
    private static final int MARGIN_DIVISOR = 256;

    /** Machines of one type differ in their memory by less than this fraction (1/n). */
    private static final int TOLERANCE_DIVISOR = 64;

    /** Returns whether it is time to warn; the shipped alert has the same threshold. */
    boolean isHigh() {
        return bytes > limitBytes / 5 * 4;
    }

    /**
     * Allows a margin: usage differs a little between members, so a member with as much memory as the voters may be
     * slightly above the limit.
     */
    boolean isExceeded() {
        return bytes - limitBytes > limitBytes / RESERVE_DIVISOR;
    }

    public boolean isScarce() {
        return bytes > limitBytes / 10 * 9;
    }

    /** Returns whether only the reserve is left. */
    boolean isRejecting() {
        return bytes > limitBytes - limitBytes / RESERVE_DIVISOR - limitBytes / MARGIN_DIVISOR;
    }

    boolean isFull() {
        return bytes > limitBytes - limitBytes / MARGIN_DIVISOR;
    }

    /**
     * Returns whether this limit would soon stop writes that the current one allows. Returns false if the two limits
     * are about equal.
     */
    boolean wouldStopWrites(long currentLimitBytes) {
        return isScarce() && limitBytes < currentLimitBytes - currentLimitBytes / TOLERANCE_DIVISOR;
    }

    ApiError error() {
        return resource == Resource.HEAP ? ApiError.NO_MEMORY_FOR_LEASES : ApiError.NO_MEMORY_FOR_KEYS;
    }

    /**
     * Describes the usage and its remedy. The text has no commas, because commas separate the columns of
     * {@code endpoint status}.
     */
    String describe() {
        return "nightjar: " + share() + "; " + remedy();
    }

    /** Says how much of the limit is used, as a clause. */
    public String share() {
        return (resource == Resource.HEAP ? "leases and leased or long keys take " : "the key index takes ")
                + Math.round(100.0 * bytes / limitBytes) + "% of the memory limit of member " + member;
    }

    /** Says how to lower the usage, as a clause. */
    public String remedy() {
        return resource == Resource.HEAP
                ? "delete some of them or add memory"
                : "compact (see --auto-compaction-retention) or delete keys or add memory";
    }
}
