/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.CommandCodec.EntryOrigin;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Predicate;

/**
 * Proposes commands that are valid only in the term in which the leader decided them. They are appended in that term or
 * fail; they are never forwarded or sent again, and do not queue behind clients' writes. Thread-safe.
 *
 * <p>There is no timeout: a write completes when it is applied or when this member stops leading. Callers limit how
 * many they have in flight.
 */
public final class LeaderProposals {
    private final Consensus consensus;
    private final Predicate<PendingWrite> noSpaceFor;

    /** The writes of one entry, which the log hands back when it applies that entry on this member. */
    public record Entry(List<PendingWrite> writes) implements Proposal {
        @Override
        public boolean isUrgent() {
            return true;
        }

        @Override
        public void failed(ProposalFailure failure) {
            fail(
                    switch (failure) {
                        case NOT_LEADER -> ApiError.NOT_LEADER;
                        case OVERLOADED -> ApiError.TOO_MANY_REQUESTS;
                        case LEADERSHIP_LOST -> ApiError.TIMEOUT_LEADER_FAILED;
                        case STOPPED -> ApiError.STOPPED;
                    });
        }

        private void fail(ApiError error) {
            writes.forEach(write -> write.loop().execute(() -> write.fail(error)));
        }
    }

    /** @param noSpaceFor whether a write has to be refused because the disk is full */
    public LeaderProposals(Consensus consensus, Predicate<PendingWrite> noSpaceFor) {
        this.consensus = consensus;
        this.noSpaceFor = noSpaceFor;
    }

    /** Proposes one or more writes as one entry of the given term. */
    public void propose(long term, List<PendingWrite> writes) {
        Entry entry = new Entry(writes);
        if (writes.stream().anyMatch(noSpaceFor)) {
            entry.fail(ApiError.NO_SPACE);
            return;
        }
        int bytes = writes.stream().mapToInt(PendingWrite::entryBytes).sum();
        ByteBuffer command = ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + bytes);
        CommandCodec.putEntryHeader(command, EntryOrigin.NONE, writes.size());
        writes.forEach(write -> write.encode(command));
        consensus.propose(command.flip(), term, entry);
    }
}
