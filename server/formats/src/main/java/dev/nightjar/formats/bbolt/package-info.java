/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Reads and writes the file format of bbolt, which etcd uses for its backend and its snapshots.
 *
 * <pre>
 *   file      fixed-size pages: two meta pages, then tree pages in any order
 *   meta      the root of the tree of buckets and the page count; the newer valid one is used
 *   bucket    a named B+ tree of key-value pairs
 *   tree      leaves hold pairs; branches hold the first key of each child
 *   page      a 16-byte header, 16 bytes per element, then keys and values; may have overflow pages
 * </pre>
 *
 * <p>Start with {@link dev.nightjar.formats.bbolt.DatabaseEncoder} for writing and
 * {@link dev.nightjar.formats.bbolt.Database} for reading.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.formats.bbolt;
