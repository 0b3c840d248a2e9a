/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.state.lease.Lessor;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The body of a command that grants or expires a lease, or advances the lease clock.
 *
 * @param id the lease ID, or 0 in a clock command
 * @param ttlSeconds set only in a grant
 * @param millis {@link Lessor#NO_TIME} until the leader stamps the command, see {@link LeaseEntry}; in an expiry,
 *     the recorded timestamp that the lease must still have
 */
public record LeaseCommand(long id, long ttlSeconds, long millis) {

    /** Returns the body of the command. */
    public byte[] encode() {
        return ByteBuffer.allocate(3 * Long.BYTES)
                .putLong(id)
                .putLong(ttlSeconds)
                .putLong(millis)
                .array();
    }

    static LeaseCommand decode(byte[] body) {
        ByteBuffer in = ByteBuffer.wrap(body);
        return new LeaseCommand(in.getLong(), in.getLong(), in.getLong());
    }

    /**
     * The body of a command that renews leases. With a single lease it is encoded like a {@link LeaseCommand}.
     *
     * <pre>
     *   lease (8 bytes) | 0 (8) | time on the lease clock (8) | further leases (8 each)
     * </pre>
     *
     * @param leases at least one ID
     * @param millis {@link Lessor#NO_TIME} until the leader stamps the command, see {@link LeaseEntry}
     */
    public record LeaseRenewals(long[] leases, long millis) {

        /** Returns the body of the command. */
        public byte[] encode() {
            ByteBuffer out = ByteBuffer.allocate((2 + leases.length) * Long.BYTES);
            out.putLong(leases[0]).putLong(0).putLong(millis);
            out.asLongBuffer().put(leases, 1, leases.length - 1);
            return out.array();
        }

        static LeaseRenewals decode(byte[] body) {
            long[] numbers = new long[body.length / Long.BYTES];
            ByteBuffer.wrap(body).asLongBuffer().get(numbers);
            long[] leases = Arrays.copyOfRange(numbers, 2, numbers.length);
            leases[0] = numbers[0];
            return new LeaseRenewals(leases, numbers[2]);
        }
    }
}
