/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.load.Operation;

/** An operation with a check of its cumulative effect. */
interface Workload extends Operation {
    /** Checks the state of the server. No operation may be in flight. */
    default void verify() throws InterruptedException {}
}
