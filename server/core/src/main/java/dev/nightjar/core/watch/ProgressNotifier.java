/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.watch.model.WatchLimits;
import dev.nightjar.core.watch.model.WatcherState;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Sends progress notifications: on request, periodically, and before a compaction. A notification promises that the
 * watcher has received all its events up to that revision, so only synced watchers get one.
 *
 * <p>Each stream has its own period, the configured interval plus up to 10% jitter. One timer per shard checks all
 * streams twenty times per interval. A stream can have millions of watchers, so each notification is a {@link Task}
 * that visits them in bounded steps.
 */
final class ProgressNotifier {
    private static final int CHECKS_PER_INTERVAL = 20;
    private static final int JITTER_DIVISOR = 10;

    private enum Reason {
        /**
         * The client asked: one response if all watchers are synced. Otherwise each synced watcher gets its own,
         * whereas etcd sends none.
         */
        REQUEST,
        /** For {@code progress_notify} watchers that had no events for a period. */
        PERIOD,
        /** For {@code progress_notify} watchers whose client would resume at a revision that is being compacted. */
        COMPACTION
    }

    private enum Outcome {
        MORE,
        /** Waiting for the stream to become writable, or for its blocked watchers to be served. */
        SUSPENDED,
        DONE
    }

    /** The progress notifications of one stream. */
    static final class State {
        private final long periodNanos;
        private long dueNanos;
        private @Nullable Task requested;
        private @Nullable Task periodic;
        private @Nullable Task compaction;

        /** The published revision at the latest request. As in etcd, the response is not older. */
        private long requestedRevision;

        /** Requests that arrive while one is being served are merged into one more. */
        private boolean requestedAgain;

        State(long periodNanos, long nowNanos) {
            this.periodNanos = periodNanos;
            dueNanos = nowNanos + periodNanos;
        }
    }

    private final SyncedGroup synced;
    private final StreamRegistry streams;
    private final EventNotifier notifier;
    private final ResponseWriter writer;
    private final ShardScheduler scheduler;
    private final RandomGenerator random;
    private final long intervalNanos;
    private final int maxResponses;
    private final ArrayDeque<Task> tasks = new ArrayDeque<>();

    /** Requests that wait for the cursor to reach their revision, oldest first. */
    private final ArrayDeque<Task> awaitingCursor = new ArrayDeque<>();

    private long announcedCompaction = -1;
    private boolean timerScheduled;

    /** Streams below this index are yet to be checked. Counting down skips none when a stream closes. */
    private int uncheckedStreams;

    /** Whether the current check of the streams also announces a compaction. */
    private boolean announcing;

    ProgressNotifier(
            SyncedGroup synced,
            StreamRegistry streams,
            EventNotifier notifier,
            ResponseWriter writer,
            ShardScheduler scheduler,
            WatchLimits limits,
            RandomGenerator random) {
        this.synced = synced;
        this.streams = streams;
        this.notifier = notifier;
        this.writer = writer;
        this.scheduler = scheduler;
        this.random = random;
        intervalNanos = limits.progressInterval().toNanos();
        maxResponses = limits.dispatch().responses();
    }

    /** Returns the state for a stream that is being opened, and starts the timer. */
    State newStream() {
        scheduleTimer();
        return new State(
                intervalNanos + random.nextLong(Math.max(1, intervalNanos / JITTER_DIVISOR)), scheduler.nanoTime());
    }

    /** Serves a progress request once the cursor has reached the given revision. */
    void request(StreamState stream, long publishedRevision) {
        stream.progress().requestedRevision = publishedRevision;
        notifier.expedite(stream);
        startRequest(stream);
        writer.flushAll();
    }

    /** Writes the progress response that has waited for its place among the queued responses. */
    void sendAmongEvents(StreamState stream) {
        if (stream.hasWatchers()) {
            writer.broadcastProgress(stream, stream.queuedProgress());
        }
        onDone(Objects.requireNonNull(stream.progress().requested));
    }

    /** Resumes the suspended tasks of a stream. */
    void resume(StreamState stream) {
        resume(stream.progress().requested);
        resume(stream.progress().periodic);
        resume(stream.progress().compaction);
    }

    boolean isUnannounced(long compactionRevision) {
        return compactionRevision > announcedCompaction;
    }

    /**
     * Does a bounded amount of work and returns whether more can be done immediately.
     *
     * @param compactionRevision the highest revision for which a compaction has begun
     */
    boolean sendProgress(long compactionRevision) {
        if (isUnannounced(compactionRevision) && synced.cursor() >= compactionRevision) {
            announcedCompaction = compactionRevision;
            announcing = true;
            uncheckedStreams = streams.size();
        }
        while (!awaitingCursor.isEmpty() && awaitingCursor.element().minRevision <= synced.cursor()) {
            tasks.add(awaitingCursor.remove());
        }
        long start = scheduler.nanoTime();
        for (int budget = maxResponses;
                budget > 0 && scheduler.nanoTime() - start < ShardScheduler.TIME_SLICE_NANOS;
                budget--) {
            // Interleave the checks with the tasks, or a flood of requests would starve periodic notifications.
            checkNextStream(start);
            Task task = tasks.poll();
            if (task != null) {
                run(task);
            } else if (uncheckedStreams == 0) {
                return false;
            }
        }
        return true;
    }

    private void scheduleTimer() {
        if (!timerScheduled) {
            timerScheduled = true;
            scheduler.runAfter(Math.max(1, intervalNanos / CHECKS_PER_INTERVAL), this::onTimer);
        }
    }

    private void onTimer() {
        timerScheduled = false;
        if (streams.size() > 0) {
            // Restarting an unfinished check would skip the same streams every time.
            if (uncheckedStreams == 0) {
                uncheckedStreams = streams.size();
            }
            scheduler.schedule();
            scheduleTimer();
        }
    }

    private void checkNextStream(long nowNanos) {
        uncheckedStreams = Math.min(uncheckedStreams, streams.size());
        if (uncheckedStreams > 0) {
            StreamState stream = streams.get(--uncheckedStreams);
            State state = stream.progress();
            boolean due = nowNanos - state.dueNanos >= 0 && stream.sink().wantsPeriodicProgress();
            if (due) {
                state.dueNanos = nowNanos + state.periodNanos;
            }
            if (announcing && stream.hasProgressWatchers()) {
                state.compaction = new Task(stream, Reason.COMPACTION); // replaces one that is suspended
                tasks.add(state.compaction);
            }
            if (due && stream.hasProgressWatchers() && state.periodic == null) {
                state.periodic = new Task(stream, Reason.PERIOD);
                tasks.add(state.periodic);
            }
        }
        if (uncheckedStreams == 0) {
            announcing = false;
        }
    }

    private void startRequest(StreamState stream) {
        State state = stream.progress();
        if (state.requested != null) {
            state.requestedAgain = true;
        } else {
            state.requested = new Task(stream, Reason.REQUEST);
            if (state.requestedRevision <= synced.cursor()) {
                run(state.requested);
            } else {
                awaitingCursor.add(state.requested);
                scheduler.schedule();
            }
        }
    }

    private void resume(@Nullable Task task) {
        if (task != null && task.suspended) {
            task.suspended = false;
            enqueue(task);
        }
    }

    private void enqueue(Task task) {
        tasks.add(task);
        scheduler.schedule();
    }

    private void run(Task task) {
        switch (task.step()) {
            case MORE -> enqueue(task);
            case SUSPENDED -> task.suspended = true;
            case DONE -> onDone(task);
        }
    }

    private void onDone(Task task) {
        State state = task.stream.progress();
        if (task == state.periodic) {
            state.periodic = null;
        } else if (task == state.compaction) {
            state.compaction = null;
        } else if (task == state.requested) {
            state.requested = null;
            task.stream.setQueuedProgress(0);
            if (state.requestedAgain) {
                state.requestedAgain = false;
                startRequest(task.stream);
            }
        }
    }

    /** One notification of the watchers of a stream. Watchers that are added while it runs may be skipped. */
    private final class Task {
        private final StreamState stream;
        private final Reason reason;
        private final long compactionRevision = announcedCompaction;
        private final long minRevision;
        private boolean suspended;
        private boolean checkedFutureStarts;

        /**
         * Slots below this are yet to be visited. Counting down skips none when a removal shifts watchers to lower
         * slots.
         */
        private int slot;

        private int capacity;

        Task(StreamState stream, Reason reason) {
            this.stream = stream;
            this.reason = reason;
            minRevision = stream.progress().requestedRevision;
            rewind();
        }

        Outcome step() {
            boolean answered = reason == Reason.REQUEST && this != stream.progress().requested;
            if (answered || stream.isClosed() || !stream.hasWatchers()) {
                return Outcome.DONE;
            }
            if (!notifier.drain(stream)) {
                return Outcome.MORE;
            }
            return switch (reason) {
                case REQUEST -> serveRequest();
                case PERIOD -> visitWatchers(stream::isWritableForProgress, this::notifyIfIdle);
                case COMPACTION -> visitWatchers(stream::isWritable, this::notifyBeforeCompaction);
            };
        }

        private Outcome serveRequest() {
            if (!stream.isWritableForProgress() && stream.sendQueue().isEmpty()) {
                return Outcome.SUSPENDED;
            }
            if (stream.hasFutureWatchers() && !checkedFutureStarts) {
                if (visitWatchers(() -> true, watcher -> watcher.startIfReached(synced.cursor())) == Outcome.MORE) {
                    return Outcome.MORE;
                }
                checkedFutureStarts = true;
                rewind();
            }
            if (stream.canBroadcast(synced.cursor())) {
                if (!stream.sendQueue().isEmpty()) {
                    if (stream.queuedProgress() == 0) {
                        stream.setQueuedProgress(synced.cursor());
                    }
                    return Outcome.SUSPENDED; // continues if the queue drains first, or a watcher is added
                }
                writer.broadcastProgress(stream, synced.cursor());
                return Outcome.DONE;
            }
            return visitWatchers(stream::isWritableForProgress, this::notifyIfSynced);
        }

        private Outcome visitWatchers(BooleanSupplier canContinue, Consumer<Watcher> visitor) {
            int newCapacity = stream.watchers().capacity();
            if (capacity != newCapacity) {
                // Resizing keeps each watcher at about the same relative position.
                slot = (int) Math.min(newCapacity, (long) slot * newCapacity / capacity + 1);
                capacity = newCapacity;
            }
            for (int budget = maxResponses; budget > 0 && slot > 0; budget--) {
                if (!canContinue.getAsBoolean()) {
                    return Outcome.SUSPENDED;
                }
                Watcher watcher = stream.watchers().elementAt(--slot);
                if (watcher != null) {
                    visitor.accept(watcher);
                }
            }
            return slot == 0 ? Outcome.DONE : Outcome.MORE;
        }

        private void rewind() {
            capacity = stream.watchers().capacity();
            slot = capacity;
        }

        private void notifyIfSynced(Watcher watcher) {
            if (watcher.canReportProgress(synced.cursor())) {
                writer.writeProgress(watcher, synced.cursor());
            }
        }

        private void notifyIfIdle(Watcher watcher) {
            if (watcher.options.progressNotify() && watcher.checkAndResetIdle()) {
                notifyIfSynced(watcher);
            }
        }

        private void notifyBeforeCompaction(Watcher watcher) {
            if (!watcher.options.progressNotify()) {
                return;
            }
            if (watcher.state() != WatcherState.SYNCED) {
                watcher.deferProgress();
            } else if (!stream.hasBroadcast(compactionRevision)
                    && watcher.resumesAtOrBelow(compactionRevision)
                    && (watcher.canReportProgress(synced.cursor()) || !watcher.hasFutureStart())) {
                watcher.advanceTo(synced.cursor() + 1);
                writer.writeProgress(watcher, watcher.nextRevision() - 1);
            }
        }
    }
}
