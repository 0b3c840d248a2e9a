/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The watch scenarios, and the clients that check every event. A {@link dev.nightjar.bench.watch.WriteTracker}
 * summarizes the acknowledged writes, and {@link dev.nightjar.bench.watch.Watchers} must receive exactly those.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.watch;
