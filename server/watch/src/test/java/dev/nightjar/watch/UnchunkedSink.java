/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.EventBatch;

/** A sink that does not expect chunked responses. */
interface UnchunkedSink extends WatchSink {
    @Override
    default void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
        throw new AssertionError("unexpected chunked response");
    }

    @Override
    default boolean acceptsChunk() {
        throw new AssertionError("unexpected chunked response");
    }

    @Override
    default void chunk(EventBatch batch, boolean last) {
        throw new AssertionError("unexpected chunked response");
    }
}
