/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.proto.mvccpb.KeyValue;
import org.jspecify.annotations.Nullable;

/** Keys that are read once. Not thread-safe. */
public interface KeySource {
    /** Returns null at the end. */
    @Nullable
    KeyValue next();
}
