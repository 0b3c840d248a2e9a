/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.ResourceBudget;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;

class PeerProtocolTest {
    @Test
    void descriptors_for_peers_suffice_for_all_channels_of_sixty_members() {
        var connections = ResourceBudget.Connections.of(20_000 - 200);
        ResourcePool pool = ResourcePool.unlimited();

        pool.setLimit(Resource.DESCRIPTORS, connections.peers());
        assertThat(pool.longLivedLimit(Resource.DESCRIPTORS)).isGreaterThan(60L * PeerChannel.values().length);
    }

    @Test
    void stream_that_announces_compression_is_rejected() throws Exception {
        MemberId self = MemberId.parse("2");
        var sender = new PeerProtocol.Sender(7, MemberId.parse("1"));
        Http2Headers headers = new DefaultHttp2Headers();
        PeerProtocol.headers(sender, self, List.of(), ByteBuffer.allocate(0)).forEach(headers::set);
        assertThat(PeerProtocol.readSender(headers)).isEqualTo(sender);

        headers.set("grpc-encoding", "gzip");
        assertThatThrownBy(() -> PeerProtocol.readSender(headers))
                .hasMessage("compression is not supported between members");
    }
}
