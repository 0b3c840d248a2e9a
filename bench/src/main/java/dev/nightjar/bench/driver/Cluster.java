/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.netty.NettyChannelBuilder;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** A cluster that serves requests. Closing it closes its clients and removes what the scenario wrote. Thread-safe. */
public abstract class Cluster implements Closeable {
    private final List<Endpoint> endpoints;
    private final String prefix =
            "/nightjar-bench/%08x/".formatted(ThreadLocalRandom.current().nextInt());
    private final Queue<Client> clients = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean closed = new AtomicBoolean();

    Cluster(List<Endpoint> endpoints) {
        this.endpoints = List.copyOf(endpoints);
    }

    /** Returns the end of the range of all keys that start with {@code prefix}, whose last byte must not be 0xff. */
    public static ByteString prefixEnd(ByteString prefix) {
        byte[] end = prefix.toByteArray();
        end[end.length - 1]++;
        return ByteString.copyFrom(end);
    }

    /** Returns the server processes in the order of the endpoints, or an empty list for a remote cluster. */
    public abstract List<Member> members();

    /** Returns the number of endpoints. */
    public final int size() {
        return endpoints.size();
    }

    /** Returns a key under the prefix of this cluster. Scenarios must not touch other keys. */
    public final ByteString key(String name) {
        return ByteString.copyFromUtf8(prefix + name);
    }

    /** Opens a connection to an endpoint, and waits until it is established. */
    public final Client connect(int endpoint) throws InterruptedException {
        return connect(endpoint, _ -> {});
    }

    /** Opens a connection with options of its own, such as a flow control window. */
    public final Client connect(int endpoint, Consumer<NettyChannelBuilder> options) throws InterruptedException {
        Client client = new Client(endpoints.get(endpoint), options);
        clients.add(client);
        Client.await(client.range(
                RangeRequest.newBuilder().setKey(key("")).setSerializable(true).build()));
        return client;
    }

    /**
     * Returns the index of the leader's endpoint, or 0 if the leader of a remote cluster is not among its endpoints.
     *
     * @throws IllegalStateException if a local cluster has no leader
     */
    public final int leader() throws InterruptedException {
        for (int i = 0; i < size(); i++) {
            try (Client client = new Client(endpoints.get(i))) {
                StatusResponse status = Client.await(client.status());
                if (status.getLeader() == status.getHeader().getMemberId()) {
                    return i;
                }
            }
        }
        if (!members().isEmpty()) {
            throw new IllegalStateException("the cluster has no leader");
        }
        return 0;
    }

    /** Removes the data of this cluster. Must complete even if the thread is interrupted. */
    abstract void cleanUp() throws IOException;

    @Override
    public final void close() throws IOException {
        if (closed.compareAndSet(false, true)) {
            clients.forEach(Client::close);
            cleanUp();
        }
    }
}
