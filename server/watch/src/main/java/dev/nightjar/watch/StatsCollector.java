/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.LagHistogram;
import dev.nightjar.watch.stats.WatchStats.ShardStats;
import dev.nightjar.watch.stats.WatchStats.StreamInfo;
import dev.nightjar.watch.stats.WatchStats.Totals;
import dev.nightjar.watch.stats.WatchStats.WatcherInfo;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Collects the stats of one shard, one request at a time, in short tasks on the event loop. Callers limit how many
 * requests are outstanding.
 *
 * <p>It visits all lagging watchers and all streams, and fills the list of the slowest watchers with arbitrary synced
 * ones. Watchers that change state during the collection may be missed, but none is listed twice.
 */
final class StatsCollector {
    static final int MAX_VISITS_PER_STEP = 1000;

    /** The cost of reading a send queue. */
    private static final int QUEUE_VISITS = 100;

    private enum Phase {
        LAGGING_WATCHERS,
        STREAMS,
        SLOWEST_WATCHERS,
        DONE
    }

    private record Candidate(Watcher watcher, long lag) {}

    private final SyncedGroup synced;
    private final WatcherStateMachine watchers;
    private final StreamRegistry streams;
    private final Executor eventLoop;
    private final ArrayDeque<Request> requests = new ArrayDeque<>();

    StatsCollector(SyncedGroup synced, WatcherStateMachine watchers, StreamRegistry streams, Executor eventLoop) {
        this.synced = synced;
        this.watchers = watchers;
        this.streams = streams;
        this.eventLoop = eventLoop;
    }

    /** Queues a request that lists up to {@code limit} watchers. Thread-safe. */
    CompletableFuture<ShardStats> collect(long publishedRevision, int limit) {
        Request request = new Request(publishedRevision, limit);
        eventLoop.execute(() -> {
            requests.add(request);
            if (requests.size() == 1) {
                watchers.rewindLagging();
                step();
            }
        });
        return request.result;
    }

    private void step() {
        Request request = requests.element();
        boolean done = true;
        try {
            done = request.step();
        } catch (RuntimeException e) {
            request.result.completeExceptionally(e);
        }
        if (done) {
            requests.remove();
            if (requests.isEmpty()) {
                return;
            }
            watchers.rewindLagging();
        }
        eventLoop.execute(this::step);
    }

    private final class Request {
        private final long publishedRevision;
        private final int limit;
        private final CompletableFuture<ShardStats> result = new CompletableFuture<>();
        private final LagHistogram lags = new LagHistogram();
        private final PriorityQueue<Candidate> slowest = new PriorityQueue<>(Comparator.comparingLong(Candidate::lag));
        private final Map<StreamState, StreamInfo> streamInfos = new HashMap<>();
        private final Map<Watcher, WatcherInfo> watcherInfos = new LinkedHashMap<>();
        private Phase phase = Phase.LAGGING_WATCHERS;
        private @Nullable StreamState currentStream;
        private int visits;
        private int streamIndex;
        private int position;
        private long streamCount;
        private long watcherCount;
        private long victimCount;
        private long queuedBytes;

        Request(long publishedRevision, int limit) {
            this.publishedRevision = publishedRevision;
            this.limit = limit;
        }

        /** Returns whether the request is complete. */
        boolean step() {
            for (visits = 0; visits < MAX_VISITS_PER_STEP && phase != Phase.DONE; visits++) {
                phase = switch (phase) {
                    case LAGGING_WATCHERS -> visitLagging();
                    case STREAMS -> visitStream();
                    case SLOWEST_WATCHERS -> describeSlowest();
                    case DONE -> Phase.DONE;
                };
            }
            if (phase == Phase.DONE) {
                Totals totals =
                        new Totals(streamCount, watcherCount, lags.total() - victimCount, victimCount, queuedBytes);
                result.complete(new ShardStats(totals, lags, List.copyOf(watcherInfos.values())));
            }
            return phase == Phase.DONE;
        }

        private Phase visitLagging() {
            Watcher watcher = watchers.nextLagging();
            if (watcher == null) {
                return Phase.STREAMS;
            }
            if (watcher.state() != WatcherState.CLOSED) {
                addLagging(watcher, lag(watcher));
            }
            return Phase.LAGGING_WATCHERS;
        }

        private void addLagging(Watcher watcher, long lag) {
            lags.add(lag);
            victimCount += watcher.reportedState() == WatcherState.VICTIM ? 1 : 0;
            if (slowest.size() < limit) {
                slowest.add(new Candidate(watcher, lag));
            } else if (limit > 0 && slowest.element().lag() < lag) {
                slowest.remove();
                slowest.add(new Candidate(watcher, lag));
            }
        }

        private Phase visitStream() {
            if (streamIndex >= streams.size()) {
                return Phase.SLOWEST_WATCHERS;
            }
            StreamState stream = streams.get(streamIndex);
            if (stream != currentStream) {
                currentStream = stream;
                position = 0;
                streamCount++;
                watcherCount += stream.watchers().size();
                queuedBytes += stream.sink().queuedBytes();
                if (!stream.sendQueue().isEmpty()) {
                    visits += QUEUE_VISITS;
                    stream.sendQueue()
                            .syncedWatchers()
                            .forEach((watcher, revision) ->
                                    addLagging(watcher, Math.max(0, publishedRevision + 1 - revision)));
                }
            }
            if (slowest.size() < limit && position < stream.watchers().size()) {
                Watcher watcher = stream.watchers().element(position++);
                if (watcher.reportedState() == WatcherState.SYNCED) {
                    slowest.add(new Candidate(watcher, lag(watcher)));
                }
            } else {
                streamIndex++;
            }
            return Phase.STREAMS;
        }

        private Phase describeSlowest() {
            Candidate candidate = slowest.poll();
            if (candidate == null) {
                return Phase.DONE;
            }
            if (candidate.watcher().state() != WatcherState.CLOSED) {
                watcherInfos.computeIfAbsent(candidate.watcher(), this::describe);
            }
            return Phase.SLOWEST_WATCHERS;
        }

        private WatcherInfo describe(Watcher watcher) {
            WatchCreate resume =
                    new WatchCreate(watcher.range().keys(), nextRevision(watcher), watcher.id, watcher.options);
            return new WatcherInfo(
                    streamInfos.computeIfAbsent(watcher.stream, StreamState::info),
                    resume,
                    watcher.reportedState(),
                    lag(watcher));
        }

        private long lag(Watcher watcher) {
            return Math.max(0, publishedRevision + 1 - nextRevision(watcher));
        }

        /** A synced watcher has everything up to the cursor, even if its own next revision is lower. */
        private long nextRevision(Watcher watcher) {
            long queued = watcher.firstQueuedRevision();
            if (queued != 0) {
                return queued;
            }
            long next = watcher.nextRevision();
            return watcher.state() == WatcherState.SYNCED ? Math.max(next, synced.cursor() + 1) : next;
        }
    }
}
