/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The multi-version key-value store, modeled on etcd's {@code mvcc} package. Every write transaction creates a
 * revision, and any revision that has not been compacted can be read. Records are kept in the log of
 * {@code mvcc.storage} and found through the in-memory {@code mvcc.index}.
 *
 * <p>This package has the store and the handles that it gives out. Start at {@link dev.nightjar.mvcc.MvccStore}. The apply
 * thread writes through {@code StoreWriter} and {@code WriteTxn}, and any thread reads through {@code StoreReader} and
 * {@code ReadView}. They build on {@code mvcc.read}, {@code mvcc.changes}, {@code mvcc.hash} and {@code mvcc.compaction}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc;
