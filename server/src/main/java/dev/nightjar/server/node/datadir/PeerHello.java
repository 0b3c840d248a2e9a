/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The handshake message that members exchange when they connect. Later versions may append fields.
 *
 * @param joined whether the sender has ever had a leader
 * @param hasLeader whether it has one now
 * @param runs by member ID, the sender's current run and the last recorded run of each other member
 * @param terms the starts of the most recent terms that the sender has applied
 */
public record PeerHello(boolean joined, boolean hasLeader, Map<Long, Run> runs, List<TermStart> terms) {
    private static final int FIXED_BYTES = 2 + 2 * Integer.BYTES;
    private static final int RUN_BYTES = 4 * Long.BYTES;
    private static final int TERM_BYTES = 2 * Long.BYTES + Integer.BYTES;

    /**
     * One start of a member.
     *
     * @param incarnation identifies the data directory, see {@link Ownership}
     * @param number counts the starts on that directory from 1; 0 if the start could not be recorded
     * @param id a random number, so that starts on two copies of a directory differ
     */
    public record Run(long incarnation, long number, long id) {
        /** The placeholder for a member that has served according to the registry but has no recorded run. */
        public static final Run UNKNOWN = new Run(0, 0, 0);
    }

    /**
     * The first committed command of a term. If a member has lost its vote, a term can have two leaders whose entries
     * Raft cannot distinguish.
     *
     * @param checksum the command's CRC32C; the command includes a random number of its proposer
     */
    public record TermStart(long term, long index, int checksum) {}

    /** Returns the start of a term that differs between the two members, or null if there is none. */
    public @Nullable TermStart conflictWith(PeerHello other) {
        for (TermStart own : terms) {
            for (TermStart theirs : other.terms) {
                if (own.term == theirs.term && (own.index != theirs.index || own.checksum != theirs.checksum)) {
                    return own;
                }
            }
        }
        return null;
    }

    public ByteBuffer encode() {
        ByteBuffer bytes = ByteBuffer.allocate(FIXED_BYTES + runs.size() * RUN_BYTES + terms.size() * TERM_BYTES)
                .put((byte) (joined ? 1 : 0))
                .put((byte) (hasLeader ? 1 : 0))
                .putInt(runs.size());
        runs.forEach((member, run) -> bytes.putLong(member)
                .putLong(run.incarnation)
                .putLong(run.number)
                .putLong(run.id));
        bytes.putInt(terms.size());
        terms.forEach(start -> bytes.putLong(start.term).putLong(start.index).putInt(start.checksum));
        return bytes.flip();
    }

    /** @throws BufferUnderflowException if the bytes are truncated */
    public static PeerHello decode(ByteBuffer bytes) {
        PeerHello hello = new PeerHello(bytes.get() != 0, bytes.get() != 0, new HashMap<>(), new ArrayList<>());
        for (int left = bytes.getInt(); left > 0; left--) {
            hello.runs.put(bytes.getLong(), new Run(bytes.getLong(), bytes.getLong(), bytes.getLong()));
        }
        for (int left = bytes.getInt(); left > 0; left--) {
            hello.terms.add(new TermStart(bytes.getLong(), bytes.getLong(), bytes.getInt()));
        }
        return hello;
    }
}
