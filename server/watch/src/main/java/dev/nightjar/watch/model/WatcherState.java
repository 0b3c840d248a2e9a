/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.model;

/** The group that a watcher belongs to. {@code WatcherStateMachine} defines the transitions. */
public enum WatcherState {
    /** Up to date with its shard; receives new changes as they are published. */
    SYNCED,
    /** Behind its shard; catches up from history. */
    UNSYNCED,
    /** Has pending events, but its stream is not writable. */
    VICTIM,
    /** Not registered yet, canceled, or closed with its stream. */
    CLOSED
}
