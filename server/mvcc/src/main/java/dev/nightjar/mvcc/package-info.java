/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The multi-version key-value store, modeled on etcd's {@code mvcc} package. Every write transaction creates a
 * revision, and any revision that has not been compacted can be read. Records are kept in the log of
 * {@code mvcc.storage} and found through the in-memory {@code mvcc.index}. Start reading at
 * {@link dev.nightjar.mvcc.MvccStore}.
 *
 * <ul>
 *   <li>Writes, on the apply thread: {@code WriteTxn} and {@code WriteBatch}.
 *   <li>Reads, on any thread: {@code ReadView}, {@code RangeReader} and {@code RangeCursor}. {@code PublishedState}
 *       defines what they see, and a {@code ReadScope} keeps it alive.
 *   <li>History for watchers: {@code ChangeSource} and {@code Change}.
 *   <li>Compaction, on the maintenance thread: {@code Compaction}.
 *   <li>Hashes and backups, in etcd's format: {@code KvHash}, {@code PinnedHistory} and {@code EtcdRecord}.
 *   <li>The times of revisions: {@code RevisionTimes}.
 *   <li>The changes of a key range, for {@code mvcc.scan}: {@code ChangeScan}.
 * </ul>
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc;
