/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ResourceBudgetTest {
    @ParameterizedTest
    @ValueSource(longs = {40, 53, 184, 256, 952, 65_536})
    void clients_get_most_of_the_heap_and_the_cluster_its_reserve(long mib) {
        var budget = new ResourceBudget(mib << 20, mib << 20);
        long clientBytes = budget.newClientPool(0).limit(Resource.HEAP);
        long reservedBytes = budget.newPeerPool().limit(Resource.HEAP) + 2 * budget.backlogBytes();

        assertThat(clientBytes).isGreaterThan(((mib - 20) / 4 * 3) << 20);
        assertThat(clientBytes + reservedBytes).isLessThan((mib / 8 * 7) << 20);
    }

    @Test
    void clients_get_nine_tenths_of_many_descriptors_and_files_and_peers_their_reserve() {
        int free = 20_000 - 200;
        var connections = ResourceBudget.Connections.of(free);
        ResourcePool pool = ResourcePool.unlimited();

        pool.setLimit(Resource.DESCRIPTORS, connections.clients());
        assertThat(pool.longLivedLimit(Resource.DESCRIPTORS)).isBetween(18_000L, connections.clients() - 256L);
        assertThat(free - connections.clients() - 2 * connections.peers()).isEqualTo(512);
    }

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

    private static ResourceBudget configured(long bytes) throws ConfigException {
        return ServerConfig.of(Map.of("memory-budget-bytes", Long.toString(bytes)))
                .budget();
    }
}
