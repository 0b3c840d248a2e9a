/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.watch.WatcherQuota;
import dev.nightjar.server.node.Node;
import dev.nightjar.wire.RawCall;
import io.netty.util.AttributeKey;
import io.netty.util.concurrent.FastThreadLocal;

/**
 * The Watch service: opens a {@link ServerWatchStream} on the shard of the call's loop for each call. Any loop.
 */
public final class WatchServer {
    /** The watchers of a connection, over all its streams. */
    private static final AttributeKey<WatcherQuota> WATCHERS = AttributeKey.valueOf(WatchServer.class, "watchers");

    private final Node node;
    private final WatchEncoder encoder;
    private final RequestObserver observer;

    /** Of each loop. */
    private final FastThreadLocal<ResponseBuffer.Pool> buffers = new FastThreadLocal<>() {
        @Override
        protected ResponseBuffer.Pool initialValue() {
            return new ResponseBuffer.Pool();
        }
    };

    public WatchServer(Node node, HeaderWriter headers, RequestObserver observer) {
        this.node = node;
        this.encoder = new WatchEncoder(headers);
        this.observer = observer;
    }

    RawCall.Listener watch(RawCall call, Authorization authorization) {
        WatcherQuota quota = call.ofConnection(WATCHERS, () -> new WatcherQuota(node.watchersPerConnection()));
        return new ServerWatchStream(
                call,
                encoder,
                buffers.get(),
                node.shardOf(call.loop()),
                quota,
                new ServerWatchStream.Outside(observer, authorization));
    }
}
