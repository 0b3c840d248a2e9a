/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch.model;

/**
 * A request to create a watcher. The watcher retains the arrays, so they must not be modified.
 *
 * @param rangeEnd exclusive; empty for a single key, one zero byte for all keys from {@code key} on
 * @param startRevision inclusive; 0 for the next write
 * @param watchId 0 to assign an ID automatically
 */
public record WatchCreate(byte[] key, byte[] rangeEnd, long startRevision, long watchId, WatchOptions options) {}
