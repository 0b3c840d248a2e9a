/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** The timestamp fields of the lease commands in one encoded entry, which the leader fills in as it appends it. */
public final class LeaseTimestamps {
    /** The same offset in {@link LeaseCommand} and {@link LeaseRenewals}. */
    private static final int OFFSET_IN_BODY = 2 * Long.BYTES;

    private final ByteBuffer entry;
    private final List<Integer> positions = new ArrayList<>();

    /** @param entry has passed {@link CommandCodec#check} or was encoded by this member; is not modified */
    public LeaseTimestamps(ByteBuffer entry) {
        this.entry = entry.slice();
        ByteBuffer in = entry.slice();
        for (int count = CommandCodec.readEntryHeader(in); count > 0; count--) {
            CommandCodec.skipCommand(in, this::add);
        }
    }

    private void add(CommandType type, int bodyPosition) {
        switch (type) {
            case LEASE_GRANT, LEASE_RENEW, LEASE_CLOCK -> positions.add(bodyPosition + OFFSET_IN_BODY);
            default -> {}
        }
    }

    public boolean isEmpty() {
        return positions.isEmpty();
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
