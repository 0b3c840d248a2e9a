/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.lease.Lessor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** The lease commands in one encoded entry, which the leader tracks and stamps as it appends it. */
public final class LeaseEntry {
    /** The same offset in {@link LeaseCommand} and {@link LeaseRenewals}. */
    private static final int OFFSET_IN_BODY = 2 * Long.BYTES;

    private final ByteBuffer entry;
    private final List<Integer> positions = new ArrayList<>();
    private final Lessor.Changes changes = new Lessor.Changes(new ArrayList<>(), new ArrayList<>());

    /** @param entry has passed {@link CommandCodec#check} or was encoded by this member; is not modified */
    public LeaseEntry(ByteBuffer entry) {
        this.entry = entry.slice();
        ByteBuffer in = entry.slice();
        for (int count = CommandCodec.readEntryHeader(in); count > 0; count--) {
            CommandCodec.skipCommand(in, this::add);
        }
    }

    private void add(CommandType type, int bodyPosition) {
        switch (type) {
            case LEASE_GRANT -> {
                positions.add(bodyPosition + OFFSET_IN_BODY);
                changes.granted().add(entry.getLong(bodyPosition));
            }
            case LEASE_RENEW, LEASE_CLOCK -> positions.add(bodyPosition + OFFSET_IN_BODY);
            case LEASE_EXPIRE -> changes.removed().add(entry.getLong(bodyPosition));
            case LEASE_REVOKE -> changes.removed().add(revokedId(bodyPosition));
            default -> {}
        }
    }

    private long revokedId(int bodyPosition) {
        byte[] body = new byte[entry.getInt(bodyPosition - Integer.BYTES)];
        entry.get(bodyPosition, body);
        try {
            return ProtoParser.parse(LeaseRevokeRequest.parser(), body).getID();
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("malformed revocation", e);
        }
    }

    /** Returns whether the entry has no lease commands. */
    public boolean isEmpty() {
        return positions.isEmpty() && changes.removed().isEmpty();
    }

    public Lessor.Changes changes() {
        return changes;
    }

    /** Returns a copy of the entry in which grants, renewals and clock commands have the given timestamp. */
    public ByteBuffer stamp(long millis) {
        ByteBuffer copy =
                ByteBuffer.allocate(entry.remaining()).put(entry.duplicate()).flip();
        for (int position : positions) {
            copy.putLong(position, millis);
        }
        return copy;
    }
}
