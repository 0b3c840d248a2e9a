/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.InvokeContext;
import com.alipay.sofa.jraft.rpc.RaftRpcFactory;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.SPI;
import com.google.protobuf.Message;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Replaces JRaft's Bolt RPC client with one that delegates to the member's {@link RequestSender}. Loaded through
 * JRaft's SPI and shared by all members in the process, so each client finds its sender in the node's options.
 */
@SPI(name = "nightjar", priority = 100)
public final class PeerRpcFactory implements RaftRpcFactory {
    /** Implemented by the options of every node. */
    public interface Options {
        RequestSender sender();
    }

    @Override
    public void registerProtobufSerializer(String className, Object... args) {
        // PeerMessages has a fixed list of types.
    }

    @Override
    public RpcClient createRpcClient(@Nullable ConfigHelper<RpcClient> helper) {
        RpcClient client = new Client();
        if (helper != null) {
            helper.config(client);
        }
        return client;
    }

    @Override
    public RpcServer createRpcServer(Endpoint endpoint, @Nullable ConfigHelper<RpcServer> helper) {
        throw new UnsupportedOperationException("requests are received through the transport");
    }

    private static final class Client implements RpcClient {
        private volatile @Nullable RequestSender sender;

        @Override
        public boolean init(RpcOptions options) {
            sender = ((Options) options).sender();
            return true;
        }

        @Override
        public void shutdown() {
            Objects.requireNonNull(sender).shutdown();
        }

        /**
         * Always returns true, or JRaft would wait for a ping while holding its node lock. Sends to an unreachable peer
         * fail instead.
         */
        @Override
        public boolean checkConnection(Endpoint endpoint) {
            return true;
        }

        @Override
        public boolean checkConnection(Endpoint endpoint, boolean createIfAbsent) {
            return true;
        }

        @Override
        public void closeConnection(Endpoint endpoint) {}

        @Override
        public void registerConnectEventListener(ReplicatorGroup replicatorGroup) {}

        @Override
        public Object invokeSync(Endpoint endpoint, Object request, @Nullable InvokeContext context, long timeoutMillis)
                throws RemotingException {
            throw new RemotingException("synchronous calls are not supported");
        }

        @Override
        public void invokeAsync(
                Endpoint endpoint,
                Object request,
                @Nullable InvokeContext context,
                InvokeCallback callback,
                long timeoutMillis) {
            Objects.requireNonNull(sender)
                    .invoke(PeerIds.memberOf(endpoint), (Message) request, callback, timeoutMillis);
        }
    }
}
