/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

/** The cluster sizes that a test class runs on. */
public enum ClusterSize {
    /**
     * A single member only: for tests of a process, its flags, files or memory, and tests that build their own cluster.
     */
    ONE,

    /** A single member, and three members if {@value ServerKind#KINDS_PROPERTY} selects them. */
    ANY,

    /** A single member and three members in every build: for features with a separate code path on followers. */
    ONE_AND_THREE;

    /** Returns whether tests run on {@code kind} when the build does not select kinds explicitly. */
    boolean includesByDefault(ServerKind kind) {
        return !kind.isCluster() || (this == ONE_AND_THREE && kind != ServerKind.SECURE_CLUSTER);
    }
}
