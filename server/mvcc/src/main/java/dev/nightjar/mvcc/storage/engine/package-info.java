/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The storage engine: an append-only log of segments, with fsync, crash recovery, segment merges, checkpoints and
 * offline verification.
 *
 * <p>Start with {@link dev.nightjar.mvcc.storage.engine.SegmentLog}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.storage.engine;
