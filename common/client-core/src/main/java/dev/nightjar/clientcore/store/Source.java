/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import org.jspecify.annotations.Nullable;

/** The items of an open stream. One thread at a time reads it; any thread may close it. */
interface Source<T> {
    /** Sets the listener to call when {@link #poll} may have a new result. It must not block. */
    void onChange(Runnable listener);

    /**
     * Removes and returns the next item, or returns null if there is none yet. May block to make requests.
     *
     * @throws dev.nightjar.NightjarException if the stream has ended
     */
    @Nullable
    T poll();

    /** Throws like {@link #poll} if the stream has ended for good, even though items may be left. */
    void checkOpen();

    /** See {@link dev.nightjar.clientcore.Call#setPaused}. */
    default void setPaused(boolean paused) {}

    void close();
}
