/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ResourceBudget;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import org.junit.jupiter.api.Test;

class PeerProtocolTest {
    @Test
    void descriptors_for_peers_suffice_for_all_channels_of_sixty_members() {
        var connections = ResourceBudget.Connections.of(20_000 - 200);
        ResourcePool pool = ResourcePool.unlimited();

        pool.setLimit(Resource.DESCRIPTORS, connections.peers());
        assertThat(pool.longLivedLimit(Resource.DESCRIPTORS)).isGreaterThan(60L * PeerChannel.values().length);
    }
}
