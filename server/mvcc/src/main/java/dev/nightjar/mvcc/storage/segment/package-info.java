/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Segment files and their memory mappings: appending frames, checksummed reads, and unmapping once the last reader is
 * done.
 *
 * <p>Start with {@link dev.nightjar.mvcc.storage.segment.Segment}, then
 * {@link dev.nightjar.mvcc.storage.segment.SegmentSet}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.storage.segment;
