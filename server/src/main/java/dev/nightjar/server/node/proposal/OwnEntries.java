/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.CommandCodec.EntryOrigin;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The log entries of this member that somebody waits for, wherever they are. Any thread. */
public final class OwnEntries {
    private final long member;
    private final AtomicLong lastNumber;
    private final ConcurrentHashMap<Long, ProposalBatch> batches = new ConcurrentHashMap<>();

    /** @param lastNumber a random one, as entries of an earlier run may still come out of the log */
    public OwnEntries(MemberId self, long lastNumber) {
        this.member = self.value();
        this.lastNumber = new AtomicLong(lastNumber);
    }

    /** The origin of an entry that is about to be made. */
    EntryOrigin next() {
        return new EntryOrigin(member, lastNumber.incrementAndGet());
    }

    void add(ProposalBatch batch) {
        batches.put(batch.origin().number(), batch);
    }

    public void remove(ProposalBatch batch) {
        batches.remove(batch.origin().number());
    }

    /** All of them; a view. */
    public Collection<ProposalBatch> all() {
        return batches.values();
    }

    /**
     * A snapshot has taken the state past entries that were not handed over here. Nobody can tell whether one of these
     * was among them, so none may be sent again.
     */
    public void passedOver() {
        for (ProposalBatch batch : batches.values()) {
            for (ProposalBatch.Stage stage = batch.stage(); stage.mayBeInLog(); stage = batch.stage()) {
                batch.giveUp(stage, ApiError.TIMEOUT_LEADER_FAILED);
            }
        }
    }

    /** The log has an entry applied here: who waits for it, null if nobody does. */
    public @Nullable ProposalBatch applied(ByteBuffer entry) {
        EntryOrigin origin = CommandCodec.originOf(entry);
        ProposalBatch batch = origin.member() == member ? batches.get(origin.number()) : null;
        return batch != null && batch.finish(ProposalBatch.Stage.APPLIED) ? batch : null;
    }
}
