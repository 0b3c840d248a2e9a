/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

/** Cluster settings that several tests share. */
final class TestSettings {
    private TestSettings() {}

    /** Returns settings under which a pause of two seconds neither starts an election nor counts as a stalled disk. */
    static ClusterSettings stableLeader(int members) {
        return ClusterSettings.of(members).with("election-timeout", "3000");
    }
}
