/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;

/** etcd's side of a Watch RPC, for prefixes. */
final class FakeWatchStream {
    private static final int MAX_BATCH_REVISIONS = 4;
    private static final int MAX_FRAGMENT_EVENTS = 3;

    private record Watcher(ByteString prefix, long nextRevision, boolean fragment) {}

    private final Map<Long, Watcher> watchers = new LinkedHashMap<>();
    private final FakeHistory history;
    private final Consumer<WatchResponse> output;
    private final boolean earlyProgress;

    /** @param earlyProgress whether progress overtakes events, as before etcd 3.5.8 */
    FakeWatchStream(FakeHistory history, boolean earlyProgress, Consumer<WatchResponse> output) {
        this.history = history;
        this.earlyProgress = earlyProgress;
        this.output = output;
    }

    int size() {
        return watchers.size();
    }

    boolean hasFragmentingWatcher() {
        return watchers.values().stream().anyMatch(Watcher::fragment);
    }

    void handle(WatchRequest request, ResponseHeader header) {
        var response = WatchResponse.newBuilder().setHeader(header).setWatchId(-1);
        long next = header.getRevision() + 1;
        if (request.hasCreateRequest()) {
            WatchCreateRequest create = request.getCreateRequest();
            if (create.getKey().equals(create.getRangeEnd())) {
                response.setCanceled(true).setCancelReason("mvcc: watcher range is empty");
            } else {
                long start = create.getStartRevision() == 0 ? next : create.getStartRevision();
                watchers.put(create.getWatchId(), new Watcher(create.getKey(), start, create.getFragment()));
                response.setWatchId(create.getWatchId());
            }
            output.accept(response.setCreated(true).build());
        } else if (request.hasCancelRequest()) {
            long id = request.getCancelRequest().getWatchId();
            watchers.remove(id);
            output.accept(response.setWatchId(id).setCanceled(true).build());
        } else if (earlyProgress
                || (size() > 0 && watchers.values().stream().allMatch(watcher -> watcher.nextRevision() == next))) {
            output.accept(response.build());
        }
    }

    /** Sends one batch to each watcher that is behind. Its header may be ahead of its events. */
    void sendEvents(ResponseHeader header) {
        new LinkedHashMap<>(watchers).forEach((id, watcher) -> {
            var response = WatchResponse.newBuilder().setHeader(header).setWatchId(id);
            long first = watcher.nextRevision();
            if (first < history.compactedRevision) {
                watchers.remove(id);
                response.setCanceled(true).setCompactRevision(history.compactedRevision);
                output.accept(response.build());
            } else if (first <= header.getRevision()) {
                long last = Math.min(first + MAX_BATCH_REVISIONS - 1, header.getRevision());
                watchers.put(id, new Watcher(watcher.prefix(), last + 1, watcher.fragment()));
                for (var puts = history.between(watcher.prefix(), first, last).iterator(); puts.hasNext(); ) {
                    response.addEvents(Event.newBuilder().setKv(puts.next()));
                    if ((watcher.fragment() && response.getEventsCount() == MAX_FRAGMENT_EVENTS) || !puts.hasNext()) {
                        output.accept(response.setFragment(puts.hasNext()).build());
                        response.clearEvents();
                    }
                }
            }
        });
    }
}
