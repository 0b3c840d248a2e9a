/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.wire.UpgradeHandler;
import dev.nightjar.wire.transport.Connection;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;

/** Hands a connection whose HTTP handlers have been removed to the handler of its new protocol. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class ProtocolSwitch {
    private ProtocolSwitch() {}

    /** Must be called on the connection's current event loop. */
    static void start(Connection connection, String protocol, UpgradeHandler.Accept target) {
        connection.account().markAuthenticated("");
        connection.account().admit();
        Channel channel = connection.channel();
        channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, false);
        if (target.eventLoop().inEventLoop()) { // registering with the same NIO selector again would make it spin
            target.eventLoop().execute(() -> finish(channel, protocol, target));
            return;
        }
        channel.deregister().addListener(_ -> {
            if (channel.isOpen()) {
                connection.account().moveTo(target.eventLoop());
                target.eventLoop().register(channel).addListener(registered -> {
                    if (registered.isSuccess()) {
                        finish(channel, protocol, target);
                    } else {
                        discard(channel.pipeline());
                    }
                });
            }
        });
    }

    /** The response is written only now, so that the client sends nothing while the connection moves. */
    private static void finish(Channel channel, String protocol, UpgradeHandler.Accept target) {
        channel.writeAndFlush(ByteBufUtil.writeAscii(
                channel.alloc(),
                "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + protocol + "\r\n\r\n"));
        if (channel.isActive()) {
            channel.pipeline().addLast(target.handler());
            channel.config().setAutoRead(true);
        }
    }

    /** Netty does not remove the handlers of a channel that closes between two event loops, and TLS holds native memory. */
    private static void discard(ChannelPipeline pipeline) {
        while (pipeline.last() != null) {
            pipeline.removeLast();
        }
    }
}
