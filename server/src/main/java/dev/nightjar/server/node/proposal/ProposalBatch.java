/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.CommandCodec.EntryOrigin;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The writes of one log entry, and where that is on its way. Formed by the batcher; whoever moves it to its last stage
 * answers the writes and then calls {@link #end}. Any thread.
 */
public final class ProposalBatch {
    private final ProposalBatcher batcher;
    private final EntryOrigin origin;
    private final List<PendingWrite> writes;
    private final long proposedNanos;
    private final AtomicReference<Stage> stage = new AtomicReference<>(Stage.HERE);
    private final AtomicBoolean inFlight = new AtomicBoolean(true);

    /**
     * A stage of an entry's way, see {@link ProposalRouter}. Each sending has one of its own, so that nobody takes news
     * of an earlier one for that of the last.
     *
     * @param term of the leader that the entry was sent to; 0 if it is in no log
     */
    public record Stage(Kind kind, long term) {
        /** It is in no log. */
        public static final Stage HERE = new Stage(Kind.HERE, 0);

        /** The log has handed it over here. */
        static final Stage APPLIED = new Stage(Kind.APPLIED, 0);

        /** Nobody waits for it any more. */
        static final Stage GIVEN_UP = new Stage(Kind.GIVEN_UP, 0);

        public enum Kind {
            HERE,
            /** On its way; somebody will tell what has become of it. */
            SENT,
            /** It may be in the log, and nobody will tell. */
            OPEN,
            APPLIED,
            GIVEN_UP
        }

        boolean mayBeInLog() {
            return kind == Kind.SENT || kind == Kind.OPEN;
        }

        boolean isLast() {
            return kind == Kind.APPLIED || kind == Kind.GIVEN_UP;
        }
    }

    ProposalBatch(ProposalBatcher batcher, EntryOrigin origin, List<PendingWrite> writes, long proposedNanos) {
        this.batcher = batcher;
        this.origin = origin;
        this.writes = writes;
        this.proposedNanos = proposedNanos;
    }

    EntryOrigin origin() {
        return origin;
    }

    public List<PendingWrite> writes() {
        return writes;
    }

    /** See {@link ProposalClass#isUrgent}; all writes of an entry have the same class. */
    boolean isUrgent() {
        return ProposalClass.of(writes.getFirst().type()).isUrgent();
    }

    long proposedNanos() {
        return proposedNanos;
    }

    /** Bytes of all writes. */
    int bytes() {
        int bytes = 0;
        for (PendingWrite write : writes) {
            bytes += write.entryBytes();
        }
        return bytes;
    }

    /** The entry's bytes. */
    public ByteBuffer encode() {
        ByteBuffer entry = ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + bytes());
        CommandCodec.putEntryHeader(entry, origin, writes.size());
        for (PendingWrite write : writes) {
            write.encode(entry);
        }
        return entry.flip();
    }

    Stage stage() {
        return stage.get();
    }

    /** Goes on from a stage, unless it is in another one meanwhile. */
    public boolean move(Stage from, Stage to) {
        return stage.compareAndSet(from, to);
    }

    /** Goes to a last stage; false if it is in one already. */
    boolean finish(Stage last) {
        return !stage.getAndUpdate(before -> before.isLast() ? before : last).isLast();
    }

    /** Nobody waits for it any more, unless it is in another stage meanwhile. */
    void giveUp(Stage from, ApiError reason) {
        if (move(from, Stage.GIVEN_UP)) {
            fail(reason);
            end();
        }
    }

    /** Another entry may go in its place; false if that has been said before. */
    boolean leaveFlight() {
        return inFlight.getAndSet(false);
    }

    /** Another entry may go in its place, though its end is not known. */
    void release() {
        batcher.released(this);
    }

    /** All writes have their results, or are about to. */
    public void end() {
        batcher.ended(this);
    }

    /** Answers all writes with an error, each on its loop. */
    public void fail(ApiError error) {
        byLoop().forEach((loop, own) -> loop.execute(() -> own.forEach(write -> write.fail(error))));
    }

    private IdentityHashMap<Executor, List<PendingWrite>> byLoop() {
        IdentityHashMap<Executor, List<PendingWrite>> groups = new IdentityHashMap<>();
        for (PendingWrite write : writes) {
            groups.computeIfAbsent(write.loop(), loop -> new ArrayList<>()).add(write);
        }
        return groups;
    }
}
