/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.v1.Changes;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.standby.SourceMember.Responses;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Proposes the source's revisions, from a watch of all keys or, if the source is Nightjar, a subscription. An entry holds
 * whole revisions, and a larger one is staged. Not thread-safe.
 */
final class ChangeStream implements AutoCloseable {

    /** A revision must fit into one frame of the store, which has 2 GiB. */
    private static final long MAX_REVISION_BYTES = 3L << 29;

    /** More than a stored record adds to an event. */
    private static final int RECORD_OVERHEAD_BYTES = 80;

    /** An entry that is not full waits while this many are in flight. */
    private static final int MAX_PARTIAL_ENTRIES = 2;

    private final Responses responses;
    private final boolean subscription;
    private final StandbyLog.Pipeline pipeline;

    /** The whole revisions that have not been proposed. */
    private final Changes.Builder batch = Changes.newBuilder();

    private long batchBytes;

    /** The events of {@link #revision} that have not been staged, if it may still continue. */
    private final List<Event> open = new ArrayList<>();

    private long revision;
    private long openBytes;
    private long stagedBytes;

    /** An upper bound on the stored size of the open revision; 0 if none is open. */
    private long revisionBytes;

    /** Starts after the standby's newest revision. */
    ChangeStream(SourceMember member, StandbyLog log) {
        revision = log.revision();
        Responses subscribed = member.subscribeAfter(revision);
        subscription = subscribed != null;
        responses = subscribed != null ? subscribed : member.watchFrom(revision + 1);
        pipeline = log.new Pipeline(responses::wake);
    }

    /** Handles the next response, or waits briefly for one. */
    void step() {
        byte[] message = responses.poll();
        if (message == null) {
            if (pipeline.pending() < MAX_PARTIAL_ENTRIES) {
                flush();
            }
            var _ = responses.await(StandbyLog.POLL_MILLIS);
        } else if (subscription) {
            add(Rpc.parse(SubscribeResponse.parser(), message));
        } else {
            add(Rpc.parse(WatchResponse.parser(), message));
        }
    }

    private void add(SubscribeResponse response) {
        if (response.hasReset() && response.getReset().getReason() != Reset.Reason.INITIAL) {
            throw StandbyException.transientFailure("the source has reset the subscription: "
                    + response.getReset().getReason());
        }
        response.getChanges().getEventsList().forEach(this::add);
        if (response.getResumeRevision() != 0) {
            endRevision();
        }
    }

    private void add(WatchResponse response) {
        if (response.getCanceled()) {
            throw StandbyException.transientFailure(
                    response.getCompactRevision() != 0
                            ? "the source has compacted revisions that the standby needs"
                            : "the source has canceled the watch: " + response.getCancelReason());
        }
        response.getEventsList().forEach(event -> add(Rpc.parse(Event.parser(), event.toByteArray())));
        if (response.getEventsCount() > 0 && !response.getFragment()) {
            endRevision();
        }
    }

    private void add(Event event) {
        long eventRevision = event.getKv().getModRevision();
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
            throw StandbyException.refused(
                    "revision " + revision + " is too large for the store; compact the source past it");
        }
        if (openBytes >= 2 * StandbyLog.ENTRY_BYTES && open.size() > 1) {
            stageOpen();
        }
    }

    private void endRevision() {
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

    @Override
    public void close() {
        responses.close();
    }
}
