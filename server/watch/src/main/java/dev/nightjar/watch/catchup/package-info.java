/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Bounded reads of history for watchers that are behind. Each is created on an event loop, runs on a history reader,
 * and is handed back, so only one thread uses it at a time. They work on copies of a watcher's range and revision,
 * never on the watcher itself. Start with {@link CatchUpPass}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.watch.catchup;
