/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The watch engine: turns the store's history into responses on watch streams. It follows etcd's
 * {@code watchableStore}, with one shard per event loop instead of one lock.
 *
 * <pre>
 *   etcd                    here                                 difference
 *   watchableStore          WatchableStore, WatchShard           the apply thread never touches a watcher
 *   watchStream, watcher    WatchStream, StreamState, Watcher    the sink encodes each response at once
 *   watchStream.ch          ResponseQueue                        holds revisions instead of events
 *   synced, unsynced        SyncedGroup, UnsyncedGroup           synced with the shard's cursor, not with the store
 *   victims                 VictimGroup                          a victim holds no events and resumes as unsynced
 *   notify                  EventNotifier                        runs after the write, for several revisions at once
 *   syncWatchersLoop        SyncWatchersLoop                     driven by events, not by a 100 ms timer
 *   its 100 ms period       RetryThrottle                        delays only what a client may retry in a loop
 *   syncVictimsLoop         BacklogSender                        driven by the stream's writability
 *   progress, progressAll   ProgressNotifier                     also notifies before a compaction
 *   (none)                  ChunkedRevision                      streams a revision that is too large for memory
 * </pre>
 *
 * <p>Start with {@link WatchableStore}, {@link WatchShard} and {@link WatcherStateMachine}, then follow the table. The
 * sub-packages do not depend on this one. These terms are used throughout:
 *
 * <ul>
 *   <li>A <em>shard</em> owns the streams of one event loop. Its <em>cursor</em> is the revision up to which its synced
 *       watchers have been notified.
 *   <li>A <em>step</em> is a bounded amount of work in one event loop task.
 *   <li>A <em>dispatch round</em> advances the cursor and serves the synced watchers. A <em>catch-up pass</em> reads
 *       history for unsynced watchers. Each may take several steps.
 *   <li>A watcher is <em>lagging</em> if it is unsynced or a victim.
 * </ul>
 *
 * <p>Unless documented otherwise, a class is confined to the event loop of its shard and needs no locks. The apply
 * thread only appends to the shared history and wakes the shards. Disk reads run on <em>history reader</em> threads.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.watch;
