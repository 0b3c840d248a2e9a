/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.watch;

import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.core.watch.WatcherQuota;
import dev.nightjar.core.watch.WatcherReservation;
import dev.nightjar.server.node.WatchShards;
import dev.nightjar.server.rpc.Authorization;
import dev.nightjar.server.rpc.HeaderWriter;
import dev.nightjar.server.rpc.RequestObserver;
import dev.nightjar.server.rpc.ServiceRegistry;
import dev.nightjar.server.rpc.watch.WatchEncoder.ResponseBuffer;
import dev.nightjar.wire.CallConnection;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.util.AttributeKey;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.FastThreadLocal;
import java.net.InetSocketAddress;
import java.net.SocketAddress;

/** The Watch service. Opens a {@link ServerWatchStream} for each call, on the watch shard of the call's event loop. */
public final class WatchServer implements ServiceRegistry.Service {
    /** Clients resume a watch after this code. */
    public static final Status EVICTED = Status.UNAVAILABLE.withDescription(WatcherReservation.EVICTED);

    /** The watcher quota that all streams of a connection share. */
    private static final AttributeKey<WatcherQuota> WATCHERS = AttributeKey.valueOf(WatchServer.class, "watchers");

    private final WatchShards shards;
    private final WatchEncoder encoder;
    private final RequestObserver observer;

    private final FastThreadLocal<ResponseBuffer.Pool> buffers = new FastThreadLocal<>() {
        @Override
        protected ResponseBuffer.Pool initialValue() {
            return new ResponseBuffer.Pool();
        }
    };

    public WatchServer(WatchShards shards, HeaderWriter headers, RequestObserver observer) {
        this.shards = shards;
        this.encoder = new WatchEncoder(headers);
        this.observer = observer;
    }

    @Override
    public void register(ServiceRegistry registry) {
        registry.bidirectional(WatchGrpc.getWatchMethod(), this::watch);
    }

    RawCall.Listener watch(RawCall call, Authorization authorization) {
        WatcherQuota quota = quota(call, shards);
        return new ServerWatchStream(
                call, encoder, buffers.get(), shards.get(call.eventLoop()), quota, observer, authorization);
    }

    /** Returns the watcher quota of a connection, which its watch streams and subscriptions share. */
    public static WatcherQuota quota(CallConnection connection, WatchShards shards) {
        return connection.connectionAttribute(WATCHERS, () -> new WatcherQuota(shards.watchersPerConnection()));
    }

    /** Returns the address of a call's client, as logs and the watcher listing show it. */
    public static String clientAddress(RawCall call) {
        SocketAddress address = call.remoteAddress();
        return address instanceof InetSocketAddress inet ? NetUtil.toSocketAddressString(inet) : address.toString();
    }
}
