/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

/** The fields of a key-value that the index has in memory. */
public record KeyVersion(long createRevision, long modRevision, long version) {
    public static KeyVersion of(KvView kv) {
        return new KeyVersion(kv.createRevision(), kv.modRevision(), kv.version());
    }
}
