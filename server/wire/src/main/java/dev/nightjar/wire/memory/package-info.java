/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Accounting of memory and file descriptors; see {@link dev.nightjar.wire.memory.ResourcePool}. */
@NullMarked
package dev.nightjar.wire.memory;

import org.jspecify.annotations.NullMarked;
