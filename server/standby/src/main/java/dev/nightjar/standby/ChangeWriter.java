/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.v1.Changes;
import dev.nightjar.proto.v1.Event;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Proposes the source's revisions. A log entry holds whole revisions. A revision that is too large for one entry is
 * staged. Not thread-safe.
 */
final class ChangeWriter {

    /** A revision must fit into one frame of the store, which has 2 GiB. */
    private static final long MAX_REVISION_BYTES = 3L << 29;

    /** An upper bound on the bytes that a stored record needs in addition to its event. */
    private static final int RECORD_OVERHEAD_BYTES = 80;

    /** An entry that is not full waits while this many are in flight. */
    private static final int MAX_PARTIAL_ENTRIES = 2;

    private final long skippedRevision;
    private final StandbyLog.Pipeline pipeline;

    /** The whole revisions that have not been proposed. */
    private final Changes.Builder batch = Changes.newBuilder();

    private long batchBytes;

    /** The events of {@link #revision} that have not been staged, while more events of that revision may follow. */
    private final List<Event> open = new ArrayList<>();

    private long revision;
    private long openBytes;
    private long stagedBytes;

    /** An upper bound on the stored size of the open revision; 0 if none is open. */
    private long revisionBytes;

    /**
     * Starts after the standby's newest revision. No other changes may be in flight.
     *
     * @param onApplied runs when an entry has been applied; must not block
     */
    ChangeWriter(StandbyLog log, Runnable onApplied) {
        revision = log.revision();
        skippedRevision = revision;
        pipeline = log.new Pipeline(onApplied);
    }

    /**
     * Adds the next event. Ignores an event that the standby already had when this writer was created, because a watch
     * and a snapshot overlap.
     */
    void add(Event event) {
        long eventRevision = event.getKv().getModRevision();
        if (eventRevision <= skippedRevision && revision == skippedRevision) {
            return;
        }
        if (eventRevision != revision || revisionBytes == 0) {
            endRevision();
            if (eventRevision != revision + 1) {
                throw StandbyException.refused("the source has sent revision " + eventRevision + " after " + revision);
            }
            revision = eventRevision;
        }
        open.add(event);
        openBytes += event.getSerializedSize();
        revisionBytes += event.getSerializedSize() + RECORD_OVERHEAD_BYTES;
        if (revisionBytes > MAX_REVISION_BYTES) {
            throw StandbyException.refused("revision " + revision
                    + " is too large for the standby to store; compact the source at a later revision");
        }
        if (openBytes >= 2 * StandbyLog.ENTRY_BYTES && open.size() > 1) {
            stageOpen();
        }
    }

    /** Declares that the last event was the end of its revision. */
    void endRevision() {
        if (stagedBytes > 0) {
            stageOpen();
            pipeline.add(StandbyCommand.newBuilder().setStagedRevision(stagedBytes));
        }
        batch.addAllEvents(open);
        batchBytes += openBytes;
        open.clear();
        openBytes = 0;
        stagedBytes = 0;
        revisionBytes = 0;
        if (batchBytes >= StandbyLog.ENTRY_BYTES) {
            flush();
        }
    }

    private void stageOpen() {
        flush();
        ByteBuffer data = ByteBuffer.allocate(Math.toIntExact(openBytes) + Integer.BYTES * open.size());
        open.forEach(event -> data.putInt(event.getSerializedSize()).put(event.toByteArray()));
        stagedBytes = pipeline.stage(stagedBytes, UnsafeByteOperations.unsafeWrap(data.array()));
        open.clear();
        openBytes = 0;
    }

    private void flush() {
        if (batch.getEventsCount() > 0) {
            pipeline.add(StandbyCommand.newBuilder().setChanges(batch.build()));
            batch.clear();
            batchBytes = 0;
        }
    }

    /** Call when no event is waiting. Proposes the whole revisions, unless enough entries are in flight. */
    void onIdle() {
        if (pipeline.pending() < MAX_PARTIAL_ENTRIES) {
            flush();
        }
    }

    /** Waits until all whole revisions have been applied. */
    void finish() {
        flush();
        pipeline.drain();
    }
}
