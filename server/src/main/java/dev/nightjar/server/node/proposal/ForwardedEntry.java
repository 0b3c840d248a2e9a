/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.core.apply.CommandCodec;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * An entry of another member that this one, as its leader, puts into the log.
 *
 * <pre>
 *   request   the term in which this member has to lead (8 bytes) | entry
 *   answer    0 committed, 1 not written, 2 nobody can tell
 * </pre>
 *
 * The results of its writes are not in the answer: the other member has them from its own state.
 */
public final class ForwardedEntry implements Proposal {
    private static final byte COMMITTED = 0;
    private static final byte NOT_WRITTEN = 1;
    private static final byte OPEN = 2;

    private final CompletableFuture<ByteBuffer> answer = new CompletableFuture<>();
    private final boolean urgent;

    public ForwardedEntry(boolean urgent) {
        this.urgent = urgent;
    }

    /** What the sender asks for. */
    static ByteBuffer request(long term, ByteBuffer entry) {
        return ByteBuffer.allocate(Long.BYTES + entry.remaining())
                .putLong(term)
                .put(entry)
                .flip();
    }

    /** The term of a request, whose entry is left; it is one that this version can read. */
    static long takeTerm(MemberId from, ByteBuffer request) {
        long term = request.getLong();
        if (CommandCodec.originOf(request).member() != from.value()) {
            throw new IllegalArgumentException("member " + from + " has sent an entry that is not its own");
        }
        CommandCodec.check(request);
        return term;
    }

    /** What an answer says, null if the entry is committed. */
    public static @Nullable ProposalFailure failure(ByteBuffer answer) {
        return switch (answer.get(answer.position())) {
            case COMMITTED -> null;
            case NOT_WRITTEN -> ProposalFailure.NOT_LEADER;
            default -> ProposalFailure.LEADERSHIP_LOST;
        };
    }

    /** The answer, when there is one. */
    public CompletableFuture<ByteBuffer> answer() {
        return answer;
    }

    /** The log hands it over here. */
    public void committed() {
        answer(COMMITTED);
    }

    @Override
    public boolean isUrgent() {
        return urgent;
    }

    @Override
    public void failed(ProposalFailure failure) {
        answer(
                switch (failure) {
                    case NOT_LEADER, OVERLOADED -> NOT_WRITTEN;
                    case LEADERSHIP_LOST, STOPPED -> OPEN;
                });
    }

    private void answer(byte what) {
        answer.complete(ByteBuffer.wrap(new byte[] {what}));
    }
}
