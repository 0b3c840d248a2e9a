/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.recipes.Leadership;

/**
 * Published when this instance becomes the leader of the election {@code nightjar.election.name}. A listener may do the
 * leader's work until its thread is interrupted. If it throws, the term ends.
 *
 * @param leadership the term that has begun
 */
public record LeaderElectedEvent(Leadership leadership) {
    /** Returns the fencing token, which is greater in each later term. */
    public long token() {
        return leadership.token();
    }
}
