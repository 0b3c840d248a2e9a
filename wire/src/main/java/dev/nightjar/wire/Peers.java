/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.Attribute;
import io.netty.util.AttributeKey;
import java.net.SocketAddress;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** What a channel tells about its other end, and keeps for it. Stateless. */
public final class Peers {

    /** A unix socket's client has no address. */
    private static final SocketAddress UNNAMED = new DomainSocketAddress("");

    /** The name of the handler that speaks TLS. Without one, its class need not be there either. */
    public static final String TLS = "tls";

    private Peers() {}

    public static SocketAddress remoteAddress(Channel channel) {
        @Nullable SocketAddress address = channel.remoteAddress();
        return address == null ? UNNAMED : address;
    }

    static @Nullable SSLSession tlsSession(Channel channel) {
        ChannelHandler tls = channel.pipeline().get(TLS);
        return tls == null ? null : ((SslHandler) tls).engine().getSession();
    }

    /** See {@link CallConnection#ofConnection}. */
    static <T> T shared(Channel channel, AttributeKey<T> key, Supplier<T> first) {
        Attribute<T> shared = channel.attr(key);
        T value = shared.get();
        if (value == null) {
            value = first.get();
            shared.set(value);
        }
        return value;
    }
}
