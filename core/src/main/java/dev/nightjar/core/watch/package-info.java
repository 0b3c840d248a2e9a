/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The watch engine: turns the store's history into responses on watch streams. It follows etcd's
 * {@code watchableStore}, with one shard per event loop instead of one lock.
 *
 * <p>A <em>watcher</em> is one key range with a start revision and options. A <em>stream</em> carries any number of
 * watchers to one client. A <em>shard</em> owns the streams of one event loop. Its <em>cursor</em> is the revision up
 * to which its synced watchers have been notified.
 *
 * <p>Read the classes in this order:
 *
 * <ol>
 *   <li>{@link WatchableStore}: the entry point for the apply thread.
 *   <li>{@link WatchShard}: wires the parts of a shard and runs its loops.
 *   <li>{@link WatchStream}: create, cancel and progress requests.
 *   <li>{@link WatcherStateMachine}: moves a {@link Watcher} between the {@link SyncedGroup}, the {@link UnsyncedGroup}
 *       and the {@link VictimGroup}.
 *   <li>{@link EventNotifier}: etcd's {@code notify}.
 *   <li>{@link SyncWatchersLoop} and {@link SyncVictimsLoop}: etcd's loops of the same names.
 * </ol>
 *
 * <p>Unless a class says otherwise, it is confined to the event loop of its shard and needs no locks. The apply thread
 * only appends to the shared history and wakes the shards. Disk reads run on history reader threads.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.core.watch;
