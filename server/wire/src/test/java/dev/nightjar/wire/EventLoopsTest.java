/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.socket.nio.NioChannelOption;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import jdk.net.ExtendedSocketOptions;
import org.junit.jupiter.api.Test;

class EventLoopsTest {
    @Test
    void accepted_connection_has_a_short_keepalive_without_the_native_transport() throws Exception {
        var accepted = new CompletableFuture<Channel>();
        try (EventLoops loops = EventLoops.createNio(1);
                Socket client = new Socket()) {
            Channel listener = loops.newServerBootstrap(
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), false)
                    .childHandler(new ChannelInitializer<>() {
                        @Override
                        protected void initChannel(Channel channel) {
                            accepted.complete(channel);
                        }
                    })
                    .bind()
                    .sync()
                    .channel();
            client.connect(listener.localAddress());

            var config = accepted.get(60, TimeUnit.SECONDS).config();
            assertThat(config.getOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE)))
                    .isEqualTo(15);
            assertThat(config.getOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL)))
                    .isEqualTo(15);
        }
    }
}
