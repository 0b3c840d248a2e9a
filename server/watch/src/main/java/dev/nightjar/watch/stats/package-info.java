/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Statistics about watchers, for metrics and the Admin service. Start with {@link WatchStats}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.watch.stats;
