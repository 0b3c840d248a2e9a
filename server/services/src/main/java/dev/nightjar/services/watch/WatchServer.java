/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.watch;

import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.watch.WatchEncoder.ResponseBuffer;
import dev.nightjar.wire.RawCall;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.FastThreadLocal;
import java.net.InetSocketAddress;
import java.net.SocketAddress;

/** The Watch service. Opens a {@link ServerWatchStream} for each call, on the watch shard of the call's event loop. */
public final class WatchServer implements MethodRegistry.Service {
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
    public void register(MethodRegistry registry) {
        registry.bidirectional(WatchGrpc.getWatchMethod(), this::watch);
    }

    RawCall.Listener watch(RawCall call, Authorization authorization) {
        return new ServerWatchStream(
                call, encoder, buffers.get(), shards.get(call.eventLoop()), observer, authorization);
    }

    /** Returns the address of a call's client, as logs and the watcher listing show it. */
    public static String clientAddress(RawCall call) {
        SocketAddress address = call.remoteAddress();
        return address instanceof InetSocketAddress inet ? NetUtil.toSocketAddressString(inet) : address.toString();
    }
}
