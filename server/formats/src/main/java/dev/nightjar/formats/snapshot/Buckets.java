/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import dev.nightjar.formats.bbolt.MalformedDatabaseException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;

/** The names of etcd's buckets and of well-known keys in them. */
final class Buckets {

    static final String ALARM = "alarm";
    static final String AUTH = "auth";
    static final String AUTH_ROLES = "authRoles";
    static final String AUTH_USERS = "authUsers";
    static final String CLUSTER = "cluster";
    static final String KEY = "key";
    static final String LEASE = "lease";
    static final String MEMBERS = "members";
    static final String MEMBERS_REMOVED = "members_removed";
    static final String META = "meta";

    /** Our own bucket, which etcd ignores; see {@link StampBucket}. */
    static final String STAMPS = "nightjar_stamps";

    static final String AUTH_ENABLED = "authEnabled";
    static final String AUTH_REVISION = "authRevision";
    static final String CLUSTER_VERSION = "clusterVersion";
    static final String CONFIGURATION = "confState";
    static final String APPLIED_INDEX = "consistent_index";
    static final String FINISHED_COMPACTION = "finishedCompactRev";
    static final String SCHEDULED_COMPACTION = "scheduledCompactRev";
    static final String STORAGE_VERSION = "storageVersion";
    static final String APPLIED_TERM = "term";

    /** The value stored for each removed member. */
    static final String REMOVED = "removed";

    /** Larger than a role with 100,000 permissions. */
    private static final int MAX_VALUE_BYTES = 64 << 20;

    private Buckets() {}

    static byte[] bytes(String name) {
        return name.getBytes(StandardCharsets.UTF_8);
    }

    /** Copies a value from a bucket whose values are small. */
    static byte[] copyValue(String bucket, MemorySegment value) throws MalformedDatabaseException {
        if (value.byteSize() > MAX_VALUE_BYTES) {
            throw new MalformedDatabaseException(
                    "the file is damaged: bucket \"" + bucket + "\" has a value of " + value.byteSize() + " bytes");
        }
        return value.toArray(ValueLayout.JAVA_BYTE);
    }
}
