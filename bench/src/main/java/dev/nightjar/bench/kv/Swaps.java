/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Compare-and-swap transactions, as Kubernetes updates objects. Each client has its own key, so all must succeed. */
final class Swaps implements Workload {
    private final Connections connections;
    private final Dataset data;

    /** The last acknowledged write of each client. */
    private final Map<Integer, Write> writes = new ConcurrentHashMap<>();

    private record Write(long revision, long version, ByteString value) {
        static final Write NONE = new Write(0, 0, ByteString.EMPTY);
    }

    Swaps(Connections connections, Dataset data) {
        this.connections = connections;
        this.data = data;
    }

    @Override
    public CompletableFuture<?> start(int client, long sequence) {
        Write previous = writes.getOrDefault(client, Write.NONE);
        ByteString value = data.value(sequence);
        KeyValue write =
                KeyValue.newBuilder().setKey(data.key(client)).setValue(value).build();
        return connections.of(client).compareAndSwap(previous.revision(), write).thenAccept(response -> {
            long revision = response.getHeader().getRevision();
            Check.that(response.getSucceeded(), "a comparison with the revision of the last write must succeed");
            Check.atLeast("revision of a transaction", previous.revision() + 1, revision);
            writes.put(client, new Write(revision, previous.version() + 1, value));
        });
    }

    @Override
    public void verify() throws InterruptedException {
        for (Map.Entry<Integer, Write> entry : writes.entrySet()) {
            RangeResponse response = Client.await(connections.of(0).get(data.key(entry.getKey())));
            Check.equal("number of keys", 1, response.getKvsCount());
            Check.equal(
                    "version", entry.getValue().version(), response.getKvs(0).getVersion());
            Check.equal("value", entry.getValue().value(), response.getKvs(0).getValue());
        }
    }
}
