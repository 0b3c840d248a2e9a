/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Small building blocks that several modules share. Nothing here knows about keys, Raft or the network. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.common;
