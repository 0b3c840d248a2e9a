/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Coordination on any {@link dev.nightjar.Store}: {@link Session}, {@link Lock}, {@link ReadWriteLock},
 * {@link Semaphore}, {@link LeaderElection}, {@link PartitionGroup}, {@link WorkQueue}, {@link TypedMap},
 * {@link Counter}, {@link AtomicUpdate} and {@link ServiceRegistry}.
 *
 * <p>The connection is <i>suspended</i> while no member with a leader responds. A session is <i>lost</i> if that lasts
 * for most of its time to live. Each class describes its behavior in both cases; start with {@link Session}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.recipes;
