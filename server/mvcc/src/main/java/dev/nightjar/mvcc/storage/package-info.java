/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The interface of the storage engine and the formats of its records, frames and index snapshots.
 *
 * <p>Durability comes from the Raft log. The store guarantees only that a frame survives a crash entirely or not at
 * all, and that its applied index matches the records up to it.
 *
 * <p>Start with {@link dev.nightjar.mvcc.storage.RecordStore}. It is implemented in {@code storage.engine}, on top of
 * {@code storage.segment}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.storage;
