/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ResourceBudgetTest {
    @Test
    void flag_also_limits_the_memory_outside_the_heap() throws ConfigException {
        assertThat(configured(64 << 20)).isEqualTo(new ResourceBudget(64 << 20, 64 << 20));
        assertThat(configured(0).heapBytes()).isEqualTo(Runtime.getRuntime().maxMemory());
    }

    @ParameterizedTest
    @ValueSource(longs = {1, ResourceBudget.MIN_HEAP_BYTES - 1, 1L << 50})
    void size_that_cannot_work_is_rejected(long bytes) {
        assertThatThrownBy(() -> configured(bytes))
                .isInstanceOf(ConfigException.class)
                .hasMessageStartingWith("--memory-budget-bytes must be from 41943040 to the maximum heap size");
    }

    @ParameterizedTest
    @CsvSource({
        "1, 4096, 1",
        "2, 4096, 1",
        "16, 40, 8",
        "128, 184, 8",
        "128, 1024, 16",
        "128, 65536, 64",
        "4096, 1000000, 1024"
    })
    void event_loops_follow_the_processors_as_far_as_the_memory_allows(int processors, long mib, int loops) {
        assertThat(new ResourceBudget(mib << 20, mib << 20).eventLoops(processors))
                .isEqualTo(loops);
    }

    @Test
    void flag_overrides_the_number_of_event_loops() throws ConfigException {
        ServerConfig defaults = ServerConfig.of(Map.of());
        assertThat(defaults.eventLoops())
                .isEqualTo(defaults.budget().eventLoops(Runtime.getRuntime().availableProcessors()));
        assertThat(ServerConfig.of(Map.of("event-loops", "1024")).eventLoops()).isEqualTo(1024);
        assertThatThrownBy(() -> ServerConfig.of(Map.of("event-loops", "1025")))
                .isInstanceOf(ConfigException.class)
                .hasMessage("--event-loops must be at most 1024 (set to 1025)");
    }

    private static ResourceBudget configured(long bytes) throws ConfigException {
        return ServerConfig.of(Map.of("memory-budget-bytes", Long.toString(bytes)))
                .budget();
    }
}
