/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.NightjarException;

/** The guard of a write does not hold, typically because its lock, term, partition or job was lost. Nothing was written. */
public final class FencedException extends NightjarException {
    /** Creates an exception with a message. */
    public FencedException(String message) {
        super(message, null);
    }
}
