/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tests of the Raft log, including crashes and I/O faults injected by
 * {@link dev.nightjar.fs.testing.FaultyFileSystem}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.consensus.log;
