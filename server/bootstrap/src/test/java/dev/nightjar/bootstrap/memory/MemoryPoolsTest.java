/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ResourceBudget;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MemoryPoolsTest {
    @ParameterizedTest
    @ValueSource(longs = {40, 53, 184, 256, 952, 65_536})
    void clients_get_most_of_the_heap_and_the_cluster_its_reserve(long mib) {
        var budget = new ResourceBudget(mib << 20, mib << 20);
        long clientBytes = new MemoryPools(budget).newClientPool(0).limit(Resource.HEAP);
        long reservedBytes = new MemoryPools(budget).newPeerPool().limit(Resource.HEAP) + 2 * budget.backlogBytes();

        assertThat(clientBytes).isGreaterThan(((mib - 20) / 4 * 3) << 20);
        assertThat(clientBytes + reservedBytes).isLessThan((mib / 8 * 7) << 20);
    }

    @ParameterizedTest
    @ValueSource(longs = {17, 28, 60})
    void native_frame_fits_beside_the_pool_if_the_heap_is_the_larger_part(long offHeapMib) {
        var budget = new ResourceBudget(60 << 20, offHeapMib << 20);

        assertThat(new MemoryPools(budget).newClientPool(0).limit(Resource.OFF_HEAP) + budget.nativeFrameBytes())
                .isLessThanOrEqualTo(budget.offHeapBytes());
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
}
