/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.apply.CommandCodec.EntryOrigin;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.lease.Lessor;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class LeaseTimestampsTest {
    private static final Caller USER = new Caller("user", 3);

    private static ByteBuffer entry(long millis, long expiryMillis) {
        ByteBuffer out = ByteBuffer.allocate(1000).putLong(0); // a forwarded entry does not start its buffer
        CommandCodec.putEntryHeader(out, new EntryOrigin(1, 2), 5);
        CommandCodec.putCommand(out, CommandType.PUT, USER, new byte[40]);
        CommandCodec.putCommand(out, CommandType.LEASE_GRANT, USER, new LeaseCommand(7, 60, millis).encode());
        byte[] renewals = new LeaseRenewals(new long[] {1, 2, 3}, millis).encode();
        CommandCodec.putCommand(out, CommandType.LEASE_RENEW, Caller.ANONYMOUS, renewals);
        CommandCodec.putCommand(
                out, CommandType.LEASE_CLOCK, Caller.ANONYMOUS, new LeaseCommand(0, 0, millis).encode());
        byte[] expiry = new LeaseCommand(8, 0, expiryMillis).encode();
        CommandCodec.putCommand(out, CommandType.LEASE_EXPIRE, Caller.ANONYMOUS, expiry);
        return out.flip().position(Long.BYTES);
    }

    @Test
    void a_copy_gets_the_timestamp_and_the_original_stays_as_it_is() {
        ByteBuffer entry = entry(Lessor.NO_TIME, 100);
        assertThat(new LeaseTimestamps(entry).stamp(5000, true)).isEqualTo(entry(5000, 100));
        assertThat(entry).isEqualTo(entry(Lessor.NO_TIME, 100));
    }

    @Test
    void what_a_deposed_leader_forwards_is_stamped_again_and_expires_nothing() {
        assertThat(new LeaseTimestamps(entry(90_000, 100)).stamp(5000, false)).isEqualTo(entry(5000, Lessor.NO_TIME));
    }
}
