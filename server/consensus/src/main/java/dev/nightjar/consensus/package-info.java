/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * A replicated log of opaque commands. Every member applies the same commands in the same order, and only after a
 * quorum has them on disk.
 *
 * <p>This package is the API; start reading at {@link dev.nightjar.consensus.Consensus} and
 * {@link dev.nightjar.consensus.StateMachine}. The {@code jraft} package implements it, and {@code log} stores the
 * entries.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.consensus;
