/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

/**
 * Published at the end of each term that a {@link LeaderElectedEvent} has begun. In a graceful shutdown, the next leader
 * is elected only after the listeners have returned, or after ten seconds.
 *
 * @param token the fencing token of the term
 */
public record LeaderRevokedEvent(long token) {}
