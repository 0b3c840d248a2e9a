/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class ChildProcessControlsTest extends ControlsContract {
    @Override
    NightjarCluster.Builder builder() {
        return NightjarCluster.builder().childProcess();
    }

    @Test
    void in_process_store_is_unsupported() {
        try (NightjarCluster cluster = builder().start()) {
            assertThatThrownBy(cluster::store)
                    .isInstanceOf(UnsupportedOperationException.class)
                    .hasMessageContainingAll("same JVM", "Java 25");
        }
    }
}
