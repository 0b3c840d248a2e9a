/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The key index: a counted B+-tree that maps each key to the revisions and record addresses of its changes. Start
 * reading at {@link dev.nightjar.mvcc.index.KeyIndex}. {@code IndexScan} iterates over it, {@code IndexCompaction}
 * drops old changes, and {@code IndexSnapshot} persists it.
 *
 * <p>Internal to {@code mvcc}. The off-heap layout of pages and history lists is private to this package.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.index;
