/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.model;

import dev.nightjar.base.Throttle;
import java.time.Duration;

/**
 * Limits of the watch engine. A revision is never split across responses, so each count and size can be exceeded by one
 * revision.
 *
 * @param historyBytes capacity of the in-memory history; the default holds tens of thousands of typical changes
 * @param progressInterval time between periodic progress notifications; positive
 * @param maxThrottleDelay longest delay of notification or catch-up under write load; zero disables throttling
 */
public record WatchLimits(
        long historyBytes,
        Dispatch dispatch,
        CatchUp catchUp,
        Revision revision,
        Stream stream,
        Duration progressInterval,
        Duration maxThrottleDelay) {
    public static final WatchLimits DEFAULT = new WatchLimits(
            32L << 20,
            Dispatch.DEFAULT,
            CatchUp.DEFAULT,
            Revision.DEFAULT,
            Stream.DEFAULT,
            Duration.ofMinutes(10),
            Throttle.DEFAULT_MAX_DELAY);

    /**
     * Bounds one task on the event loop to about a millisecond.
     *
     * @param changes changes matched
     * @param bytes size of those changes
     * @param responses responses written
     */
    public record Dispatch(int changes, long bytes, int responses) {
        public static final Dispatch DEFAULT = new Dispatch(1000, 1 << 20, 250);
    }

    /**
     * Bounds one catch-up pass.
     *
     * @param changes changes read; also the lag in revisions from which a watcher first tries a lookup by key
     * @param bytes size of the matching changes, which are held until their responses are written
     * @param watchers watchers that share the pass, each counted once per range
     * @param inlineRevisions watchers that lag by no more than this catch up on the event loop, from memory
     */
    public record CatchUp(int changes, long bytes, int watchers, int inlineRevisions) {
        public static final CatchUp DEFAULT = new CatchUp(10_000, 1 << 20, 2000, 1000);
    }

    /**
     * Bounds the memory used for one revision, which may delete millions of keys.
     *
     * @param responseBytes a larger response is streamed from the store in chunks
     * @param heldBytes changes of one revision held at a time, over all ranges
     * @param chunkBytes size of a chunk
     * @param stepChanges changes read or matched in one step
     */
    public record Revision(long responseBytes, long heldBytes, long chunkBytes, int stepChanges) {
        public static final Revision DEFAULT = new Revision(4 << 20, 16 << 20, 256 << 10, 5000);
    }

    /**
     * Bounds one watch stream.
     *
     * @param responseBytes a response with several revisions ends with the revision that reaches this size
     * @param fragmentBytes a response of this size is split if the watcher allows fragments
     * @param compactedIds IDs remembered after cancellation by compaction, to acknowledge the client's own cancel
     *     request
     * @param queuedResponses responses that wait for a slow client before its watchers become victims
     */
    public record Stream(long responseBytes, long fragmentBytes, int compactedIds, int queuedResponses) {
        public static final Stream DEFAULT = new Stream(48 << 10, 2 << 20, 1024, 1024);
    }
}
