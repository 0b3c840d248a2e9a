/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Numbers;

/**
 * A change to one key, with the fields of {@code nightjar.v1.LogEntry}.
 *
 * @param millis 0 if it was written by etcd
 * @param version 0 for a delete
 */
public record KeyChange(long revision, long millis, Author author, ByteString key, long version) {
    /** The fields of {@code nightjar.v1.Author}. */
    public record Author(int kind, String name) {
        static final int UNKNOWN = 0;
        static final int ADDRESS = 3;
        static final int LEASE = 4;
        static final int STANDBY = 5;

        /** A lease ID is signed, as in the {@code lease} commands. */
        String displayName() {
            return kind == LEASE ? Numbers.leaseId(Long.parseUnsignedLong(name, 16)) : name;
        }
    }

    boolean isDelete() {
        return version == 0;
    }
}
