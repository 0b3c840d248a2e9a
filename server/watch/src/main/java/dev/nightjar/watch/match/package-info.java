/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Matches changes to watched key ranges. Start with {@link RangeIndex}, which finds the ranges that contain a key, then
 * {@link MatchCollector}, which groups the changes by range. The classes are generic in the member type, because synced
 * watchers and catch-up passes use separate indexes. None of them is thread-safe.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.watch.match;
