/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Operation;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicReferenceArray;

/**
 * The requests of a Kubernetes API server. Of ten operations, seven update a pod with compare-and-swap, two read a
 * pod, and one grants a lease and creates an event object with it. Each client of the closed loop has its own pods, so
 * every comparison must succeed. Thread-safe.
 */
final class KubernetesWorkload implements Operation {
    static final int CLIENTS = 50;

    private static final int MIN_OBJECT_BYTES = 1 << 10;
    private static final int MAX_OBJECT_BYTES = 4 << 10;
    private static final LeaseGrantRequest EVENT_LEASE = LeaseGrantRequest.newBuilder()
            .setTTL(Duration.ofHours(1).toSeconds())
            .build();

    private final Client client;
    private final WriteTracker pods;
    private final WriteTracker events;

    /** The last acknowledged write of each pod. */
    private final AtomicReferenceArray<KeyValue> current;

    /** @param podCount a multiple of {@link #CLIENTS} */
    KubernetesWorkload(Client client, WriteTracker pods, WriteTracker events, int podCount) {
        this.client = client;
        this.pods = pods;
        this.events = events;
        current = new AtomicReferenceArray<>(
                Collections.nCopies(podCount, KeyValue.getDefaultInstance()).toArray(KeyValue[]::new));
    }

    void createPods() throws InterruptedException {
        Load.closedLoop(CLIENTS, (_, pod) -> update((int) pod)).run(current.length());
    }

    @Override
    public CompletableFuture<?> start(int owner, long sequence) {
        int pod = owner + CLIENTS * ThreadLocalRandom.current().nextInt(current.length() / CLIENTS);
        return switch ((int) (sequence % 10)) {
            case 0 -> createEvent(sequence);
            case 3, 7 -> read(pod);
            default -> update(pod);
        };
    }

    /** Lists all pods in pages. Values are checked unless the pod is updated meanwhile. */
    void listPods(Client lister) throws InterruptedException {
        List<KeyValue> listed = new ArrayList<>();
        pods.list(lister, listed::add);
        Check.equal("number of listed pods", current.length(), listed.size());
        for (int pod = 0; pod < listed.size(); pod++) {
            KeyValue expected = current.get(pod);
            Check.equal("listed key", expected.getKey(), listed.get(pod).getKey());
            if (listed.get(pod).getModRevision() == expected.getModRevision()) {
                Check.equal("listed value", expected.getValue(), listed.get(pod).getValue());
            }
        }
    }

    private CompletableFuture<?> read(int pod) {
        KeyValue expected = current.get(pod);
        return client.get(expected.getKey()).thenAccept(response -> {
            Check.equal("number of keys", 1, response.getKvsCount());
            Check.equal("value", expected.getValue(), response.getKvs(0).getValue());
        });
    }

    private CompletableFuture<?> update(int pod) {
        KeyValue write =
                pods.newValue(pod, ThreadLocalRandom.current().nextInt(MIN_OBJECT_BYTES, MAX_OBJECT_BYTES + 1));
        return swap(current.get(pod), write).thenAccept(event -> {
            current.set(pod, event.getKv());
            pods.acknowledged(pod, event);
        });
    }

    private CompletableFuture<?> createEvent(long number) {
        return client.call(LeaseGrpc.getLeaseGrantMethod(), EVENT_LEASE)
                .thenCompose(lease -> swap(
                        KeyValue.getDefaultInstance(),
                        events.newValue(number).toBuilder()
                                .setLease(lease.getID())
                                .build()))
                .thenAccept(event -> events.acknowledged(number, event));
    }

    /** Replaces a value, or creates the key if {@code previous} is empty, and returns the event that must follow. */
    private CompletableFuture<Event> swap(KeyValue previous, KeyValue write) {
        return client.compareAndSwap(previous.getModRevision(), write).thenApply(response -> {
            Check.that(response.getSucceeded(), "a comparison with the revision of the last write must succeed");
            Event.Builder event = Event.newBuilder()
                    .setKv(write.toBuilder().setModRevision(response.getHeader().getRevision()));
            return (previous.getModRevision() == 0 ? event : event.setPrevKv(previous)).build();
        });
    }
}
