/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Range reads, on any thread. Start at {@link dev.nightjar.mvcc.read.RangeQuery} and {@link dev.nightjar.mvcc.read.RangeCursor}.
 * {@code PublishedState} defines what a read sees, a {@code ReadScope} keeps that alive, and {@code RangeReader} searches the
 * index; these three are internal to {@code mvcc}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.read;
