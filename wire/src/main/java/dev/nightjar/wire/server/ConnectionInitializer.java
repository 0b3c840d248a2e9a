/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import dev.nightjar.wire.PendingHandshakes;
import dev.nightjar.wire.PortConfig;
import dev.nightjar.wire.server.WireServer.Encryption;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;

/** Sets new connections up; called on their loops. */
final class ConnectionInitializer extends ChannelInitializer<Channel> {

    /** Estimated memory of a channel with its pipeline, before it speaks a protocol. */
    private static final int CHANNEL_BYTES = 4 << 10;

    private final PortConfig config;
    private final Encryption encryption;
    private final Connections connections;

    ConnectionInitializer(PortConfig config, Encryption encryption, Connections connections) {
        this.config = config;
        this.encryption = encryption;
        this.connections = connections;
    }

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // close cannot fail
    protected void initChannel(Channel channel) {
        if (!connections.admit(channel) || !config.account(channel).chargeConnection(CHANNEL_BYTES)) {
            channel.close();
            return;
        }
        PendingHandshakes newcomers = connections.newcomers(channel.eventLoop());
        newcomers.add(channel);
        channel.pipeline().addLast(new ProtocolSniffer(config, encryption, newcomers));
    }
}
