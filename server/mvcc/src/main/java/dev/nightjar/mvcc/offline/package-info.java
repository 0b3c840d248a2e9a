/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tools for a store that no server has open: {@link dev.nightjar.mvcc.offline.StoreCheck} verifies it,
 * {@link dev.nightjar.mvcc.offline.StoreStats} summarizes it, and
 * {@link dev.nightjar.mvcc.offline.HistoryWriter} fills a new one from a backup.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.offline;
