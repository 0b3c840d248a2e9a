/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/** A watcher of a prefix that keeps its events until they are taken. It ends with its connection. Thread-safe. */
final class Watcher extends ClientCall.Listener<WatchResponse> {
    private final ClientCall<WatchRequest, WatchResponse> call;
    private final Queue<Event> events = new ArrayDeque<>();
    private long lastRevision;
    private long compactRevision;
    private @Nullable Status end;

    private Watcher(Client client) {
        call = client.channel().newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
    }

    static Watcher reading(Client client, ByteString prefix, long startRevision) {
        Watcher watcher = stalled(client, prefix, startRevision);
        watcher.call.request(Integer.MAX_VALUE);
        return watcher;
    }

    /** Returns a watcher that reads nothing until {@link #checkAfterStall}. */
    static Watcher stalled(Client client, ByteString prefix, long startRevision) {
        Watcher watcher = new Watcher(client);
        watcher.call.start(watcher, new Metadata());
        watcher.call.sendMessage(WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder()
                        .setKey(prefix)
                        .setRangeEnd(Cluster.prefixEnd(prefix))
                        .setStartRevision(startRevision))
                .build());
        return watcher;
    }

    /** Waits for the event of a revision, and removes and returns the events up to it. */
    synchronized List<Event> take(long revision) throws InterruptedException {
        boolean reached = await(revision);
        Check.that(reached, "a watcher must reach revision " + revision + ", but ended with " + end);
        List<Event> taken = new ArrayList<>();
        while (!events.isEmpty() && events.element().getKv().getModRevision() <= revision) {
            taken.add(events.remove());
        }
        return taken;
    }

    /** Resumes a watcher of all keys. It must receive every revision, until it is compacted or evicted. */
    void checkAfterStall(long startRevision, long revision) throws InterruptedException {
        call.request(Integer.MAX_VALUE);
        synchronized (this) {
            Check.that(
                    await(revision)
                            || compactRevision > lastRevision
                            || (end != null && end.getCode() == Status.Code.RESOURCE_EXHAUSTED),
                    "the stalled watcher must not end with " + end);
            long expected = startRevision;
            for (Event event : events) {
                Check.equal(
                        "next revision of the stalled watcher",
                        expected++,
                        event.getKv().getModRevision());
            }
        }
    }

    /** Returns false if the watcher has ended before the revision. */
    private synchronized boolean await(long revision) throws InterruptedException {
        while (lastRevision < revision && end == null) {
            long start = System.nanoTime();
            wait(Client.TIMEOUT.toMillis());
            if (System.nanoTime() - start >= Client.TIMEOUT.toNanos()) {
                throw new Check.FailedException("a watcher is stuck at revision " + lastRevision + " of " + revision);
            }
        }
        return lastRevision >= revision;
    }

    @Override
    public synchronized void onMessage(WatchResponse response) {
        for (Event event : response.getEventsList()) {
            events.add(event);
            lastRevision = event.getKv().getModRevision();
        }
        if (response.getCanceled()) {
            compactRevision = response.getCompactRevision();
            end = Status.CANCELLED.withDescription(compactRevision > 0 ? "compacted" : response.getCancelReason());
        }
        notifyAll();
    }

    @Override
    public synchronized void onClose(Status status, Metadata trailers) {
        end = status;
        notifyAll();
    }
}
