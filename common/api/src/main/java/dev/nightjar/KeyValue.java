/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * A key as it was at one revision.
 *
 * @param key the key
 * @param value the value; empty in a read of keys only and in a delete event
 * @param createRevision the revision that created the key
 * @param modRevision the revision of the last change
 * @param version the number of puts since the key was created, starting at 1
 * @param leaseId the lease that the key is attached to; 0 for none
 */
public record KeyValue(Bytes key, Bytes value, long createRevision, long modRevision, long version, long leaseId) {}
