/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.core.lease.Lessor;
import java.nio.ByteBuffer;

/**
 * What a member says of a lease in the log.
 *
 * @param id the lease, 0 for a command that is about the time alone
 * @param ttlSeconds what a renewal gives; only for a new lease
 * @param millis {@link Lessor#NO_TIME} until the leader stamps the command, see {@link LeaseTimestamps}; in an expiry, the
 *     recorded timestamp that the lease must still have
 */
public record LeaseCommand(long id, long ttlSeconds, long millis) {

    /** The command's body. */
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
}
