/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.lease.Lessor;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class LeaseEntryTest {
    private static final Caller USER = new Caller("user", 3);

    private static ByteBuffer entry(long millis, long expiryMillis) {
        ByteBuffer out = ByteBuffer.allocate(1000).putLong(0); // a forwarded entry starts at a non-zero position
        CommandCodec.writeEntryHeader(out, new EntryOrigin(1, 2), 5);
        CommandCodec.writeCommand(out, CommandType.PUT, USER, new byte[40]);
        CommandCodec.writeCommand(out, CommandType.LEASE_GRANT, USER, new LeaseCommand(7, 60, millis).encode());
        byte[] renewals = new LeaseRenewals(new long[] {1, 2, 3}, millis).encode();
        CommandCodec.writeCommand(out, CommandType.LEASE_RENEW, Caller.ANONYMOUS, renewals);
        CommandCodec.writeCommand(
                out, CommandType.LEASE_CLOCK, Caller.ANONYMOUS, new LeaseCommand(0, 0, millis).encode());
        byte[] expiry = new LeaseCommand(8, 0, expiryMillis).encode();
        CommandCodec.writeCommand(out, CommandType.LEASE_EXPIRE, Caller.ANONYMOUS, expiry);
        return out.flip().position(Long.BYTES);
    }

    @Test
    void stamping_leaves_the_original_unchanged() {
        ByteBuffer entry = entry(Lessor.NO_TIME, 100);
        assertThat(new LeaseEntry(entry).stamp(5000)).isEqualTo(entry(5000, 100));
        assertThat(entry).isEqualTo(entry(Lessor.NO_TIME, 100));
    }

    @Test
    void timestamps_of_the_sender_are_overwritten() {
        assertThat(new LeaseEntry(entry(90_000, 100)).stamp(5000)).isEqualTo(entry(5000, 100));
    }
}
