/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Where the watch engine reads changes: a shared in-memory ring for recent revisions, and the store for older ones.
 * Start with {@link WatchHistory}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.watch.source;
