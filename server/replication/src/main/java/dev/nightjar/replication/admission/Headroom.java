/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import java.nio.ByteBuffer;

/**
 * Whether a member is clear of the limits that raise {@code NOSPACE}, by a margin.
 *
 * @param quota whether the store is below the backend quota, and leases, long keys and the key index are below their
 *     share of memory
 * @param disk whether the disk has free space
 */
record Headroom(boolean quota, boolean disk) {

    private static final int QUOTA = 1;
    private static final int DISK = 2;

    static Headroom decode(ByteBuffer message) {
        int flags = message.get();
        return new Headroom((flags & QUOTA) != 0, (flags & DISK) != 0);
    }

    ByteBuffer encode() {
        return ByteBuffer.wrap(new byte[] {(byte) ((quota ? QUOTA : 0) | (disk ? DISK : 0))});
    }
}
