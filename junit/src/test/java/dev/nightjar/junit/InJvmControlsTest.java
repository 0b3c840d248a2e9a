/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Store;

class InJvmControlsTest extends ControlsContract {
    @Override
    NightjarCluster.Builder builder() {
        return NightjarCluster.builder();
    }

    @Test
    void theStoreActsAsRootAndSurvivesARestart() {
        try (NightjarCluster cluster = builder().auth().start()) {
            Store store = cluster.store();
            store.put("key", "1");
            cluster.member(0).restart();
            store.put("key", "2");

            assertThat(cluster.get("key")).contains("2");
        }
    }

    @Test
    void closeDeletesTheFiles() {
        Path directory;
        try (NightjarCluster cluster = builder().tls().start()) {
            directory = cluster.caFile().getParent();
            cluster.member(0).pause();
        }
        assertThat(directory).doesNotExist();
    }
}
