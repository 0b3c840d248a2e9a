/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.NightjarException;

/**
 * Follows a value, such as a leader or the instances of a service. Calls do not overlap, and may block and use the
 * store. A value that is soon replaced may be skipped. There are no calls while the connection is suspended.
 *
 * @param <T> the type of the value
 */
@FunctionalInterface
public interface Observer<T> {
    /** Receives the current value, and then each different one. If this throws, {@link #onError} is called. */
    void onChange(T value);

    /**
     * Called at most once, as the last call, if the store is closed, permission is revoked or {@link #onChange} throws.
     * Does nothing by default; the error is also logged, unless the store was closed.
     */
    default void onError(NightjarException error) {}
}
