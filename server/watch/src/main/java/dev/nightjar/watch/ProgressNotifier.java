/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatcherState;
import java.util.ArrayDeque;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends progress notifications: on request, periodically, and before a compaction. A notification promises that the
 * watcher has received all its events up to that revision, so only synced watchers get one.
 *
 * <p>The {@link ProgressSchedule} times the periodic ones. A stream can have millions of watchers, so each notification
 * is a {@link Task} that visits them in bounded steps.
 *
 * <p>On a stream with a backlog, notifications are interleaved with the events, and report the revision up to which
 * events have been sent.
 */
final class ProgressNotifier {
    /** Beyond this number, the waiting progress requests of a stream share one response. */
    static final int MAX_WAITING_REQUESTS = 16;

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
        private final ProgressSchedule.Period period;
        private @Nullable Task requested;
        private @Nullable Task periodic;
        private @Nullable Task compaction;

        /**
         * For the requests that wait behind {@link #requested}, the published revision at the time of each request,
         * without duplicates. As in etcd, a response is not older than its request.
         */
        private final ArrayDeque<Long> waitingRequests = new ArrayDeque<>(0);

        State(ProgressSchedule.Period period) {
            this.period = period;
        }

        ProgressSchedule.Period period() {
            return period;
        }

        private void addRequest(long revision) {
            if (waitingRequests.size() == MAX_WAITING_REQUESTS) {
                waitingRequests.removeLast();
            }
            if (waitingRequests.isEmpty() || waitingRequests.getLast() < revision) {
                waitingRequests.add(revision);
            }
        }

        private boolean hasTasks() {
            return requested != null || periodic != null || compaction != null;
        }
    }

    private final SyncedGroup synced;
    private final StreamRegistry streams;
    private final EventNotifier notifier;
    private final ResponseWriter writer;
    private final ShardScheduler scheduler;
    private final ProgressSchedule schedule;
    private final int maxResponses;
    private final ArrayDeque<Task> tasks = new ArrayDeque<>();

    /** Requests that wait for the cursor to reach their revision, oldest first. */
    private final ArrayDeque<Task> awaitingCursor = new ArrayDeque<>();

    private long announcedCompaction = -1;

    /** Streams below this index are yet to be told of the compaction. Counting down skips none when a stream closes. */
    private int unannouncedStreams;

    ProgressNotifier(
            SyncedGroup synced,
            StreamRegistry streams,
            EventNotifier notifier,
            ResponseWriter writer,
            ShardScheduler scheduler,
            ProgressSchedule schedule,
            WatchLimits limits) {
        this.synced = synced;
        this.streams = streams;
        this.notifier = notifier;
        this.writer = writer;
        this.scheduler = scheduler;
        this.schedule = schedule;
        maxResponses = limits.dispatch().responses();
    }

    /** Returns the state for a stream that is being opened. */
    State newStream() {
        return new State(schedule.newPeriod());
    }

    /** Starts the periodic notifications of a new watcher's stream, if the watcher has asked for them. */
    void onCreated(Watcher watcher) {
        StreamState stream = watcher.stream;
        if (watcher.options.progressNotify()
                && !stream.isClosed()
                && stream.sink().wantsPeriodicProgress()) {
            schedule.add(stream);
        }
    }

    /** Serves a progress request once the cursor has reached the given revision. */
    void request(StreamState stream, long publishedRevision) {
        notifier.expedite(stream);
        stream.progress().addRequest(publishedRevision);
        startRequest(stream);
        writer.flushAll();
    }

    /** Runs one step of a stream's tasks ahead of the rest of its backlog. */
    void sendAmongEvents(StreamState stream) {
        State state = stream.progress();
        stream.setProgressWaiting(false);
        runAmongEvents(state.requested);
        runAmongEvents(state.periodic);
        runAmongEvents(state.compaction);
        stream.setProgressWaiting(state.hasTasks());
    }

    private void runAmongEvents(@Nullable Task task) {
        if (task != null && task.step(true) == Outcome.DONE) {
            onDone(task);
        }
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
            unannouncedStreams = streams.size();
        }
        while (!awaitingCursor.isEmpty() && awaitingCursor.element().minRevision <= synced.cursor()) {
            tasks.add(awaitingCursor.remove());
        }
        long start = scheduler.nanoTime();
        for (int budget = maxResponses;
                budget > 0 && scheduler.nanoTime() - start < ShardScheduler.TIME_SLICE_NANOS;
                budget--) {
            // Interleave new tasks with the others, or a flood of requests would starve periodic notifications.
            announceToNextStream();
            StreamState due = schedule.pollDue(start);
            if (due != null) {
                startPeriodic(due);
            }
            Task task = tasks.poll();
            if (task != null) {
                run(task);
            } else if (due == null && unannouncedStreams == 0) {
                return false;
            }
        }
        return true;
    }

    private void announceToNextStream() {
        unannouncedStreams = Math.min(unannouncedStreams, streams.size());
        if (unannouncedStreams > 0) {
            StreamState stream = streams.get(--unannouncedStreams);
            if (stream.hasProgressWatchers()) {
                Task task = new Task(stream, Reason.COMPACTION, announcedCompaction);
                stream.progress().compaction = task; // replaces one that is suspended
                tasks.add(task);
            }
        }
    }

    private void startPeriodic(StreamState stream) {
        State state = stream.progress();
        if (stream.hasProgressWatchers() && state.periodic == null) {
            state.periodic = new Task(stream, Reason.PERIOD, 0);
            tasks.add(state.periodic);
        }
    }

    private void startRequest(StreamState stream) {
        State state = stream.progress();
        if (state.waitingRequests.isEmpty() || (state.requested != null && !state.requested.servedInPart)) {
            return;
        }
        Task task = new Task(stream, Reason.REQUEST, state.waitingRequests.remove());
        state.requested = task;
        if (task.minRevision <= synced.cursor()) {
            run(task);
        } else {
            awaitingCursor.add(task);
            scheduler.schedule();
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
        switch (task.step(false)) {
            case MORE -> enqueue(task);
            case SUSPENDED -> {
                task.suspended = true;
                task.stream.setProgressWaiting(true);
            }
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
            startRequest(task.stream);
        }
        if (!state.hasTasks()) {
            task.stream.setProgressWaiting(false);
        }
    }

    /** One notification of the watchers of a stream. Watchers that are added while it runs may be skipped. */
    private final class Task {
        private final StreamState stream;
        private final Reason reason;
        private final long minRevision;
        private boolean suspended;
        private boolean checkedFutureStarts;

        /**
         * Whether this request has been served for only some watchers, because the stream has a backlog. The stream's
         * next request then replaces this task.
         */
        private boolean servedInPart;

        /** The watchers below this position in the stream's table are yet to be visited. */
        private int position;

        Task(StreamState stream, Reason reason, long minRevision) {
            this.stream = stream;
            this.reason = reason;
            this.minRevision = minRevision;
            rewind();
        }

        /** @param amongEvents whether the task may overtake the stream's backlog */
        Outcome step(boolean amongEvents) {
            State state = stream.progress();
            boolean current = this == state.requested || this == state.periodic || this == state.compaction;
            if (!current || stream.isClosed() || !stream.hasWatchers()) {
                return Outcome.DONE;
            }
            if (!notifier.drain(stream)) {
                return Outcome.MORE;
            }
            long revision = stream.sentRevision(synced.cursor());
            BooleanSupplier canWrite = () -> canWrite(amongEvents);
            if (revision < minRevision || !canWrite.getAsBoolean()) {
                return Outcome.SUSPENDED;
            }
            return switch (reason) {
                case REQUEST -> serveRequest(revision, canWrite);
                case PERIOD -> visitWatchers(canWrite, watcher -> notifyIfIdle(watcher, revision));
                case COMPACTION -> visitWatchers(canWrite, watcher -> notifyBeforeCompaction(watcher, revision));
            };
        }

        private boolean canWrite(boolean amongEvents) {
            if (amongEvents) {
                return stream.isWritableAmongEvents();
            }
            return reason == Reason.COMPACTION ? stream.isWritable() : stream.isWritableForProgress();
        }

        private Outcome serveRequest(long revision, BooleanSupplier canWrite) {
            if (stream.hasFutureWatchers() && !checkedFutureStarts) {
                if (visitWatchers(() -> true, watcher -> watcher.startIfReached(revision)) == Outcome.MORE) {
                    return Outcome.MORE;
                }
                checkedFutureStarts = true;
                rewind();
            }
            if (stream.canBroadcast(revision)) {
                writer.broadcastProgress(stream, revision);
                return Outcome.DONE;
            }
            boolean behind = !stream.isWritableForProgress();
            if (behind && servedInPart) {
                return Outcome.SUSPENDED;
            }
            Outcome outcome = visitWatchers(canWrite, watcher -> notifyIfSynced(watcher, revision));
            if (behind
                    && outcome == Outcome.DONE
                    && stream.progress().waitingRequests.isEmpty()) {
                servedInPart = true; // the others get their response when the backlog is gone
                rewind();
                return Outcome.SUSPENDED;
            }
            return outcome;
        }

        private Outcome visitWatchers(BooleanSupplier canContinue, Consumer<Watcher> visitor) {
            position = Math.min(position, stream.watchers().size());
            for (int budget = maxResponses; budget > 0 && position > 0; budget--) {
                if (!canContinue.getAsBoolean()) {
                    return Outcome.SUSPENDED;
                }
                visitor.accept(stream.watchers().element(--position));
            }
            return position == 0 ? Outcome.DONE : Outcome.MORE;
        }

        private void rewind() {
            position = stream.watchers().size();
        }

        /**
         * Queued events already show a watcher its progress, so a watcher that has some is notified only if etcd would
         * notify it too.
         */
        private void notifyIfSynced(Watcher watcher, long revision) {
            if (watcher.canReportProgress(revision) && (!watcher.hasQueuedResponses() || stream.isSynced())) {
                writer.writeProgress(watcher, revision);
            }
        }

        private void notifyIfIdle(Watcher watcher, long revision) {
            if (watcher.options.progressNotify() && watcher.checkAndResetIdle()) {
                notifyIfSynced(watcher, revision);
            }
        }

        /**
         * A watcher with queued responses needs no notification, because the revisions of those responses are later
         * than the compaction.
         */
        private void notifyBeforeCompaction(Watcher watcher, long revision) {
            if (!watcher.options.progressNotify()) {
                return;
            }
            if (watcher.state() != WatcherState.SYNCED) {
                watcher.deferProgress();
            } else if (!stream.hasBroadcast(minRevision)
                    && !watcher.hasQueuedResponses()
                    && watcher.resumesAtOrBelow(minRevision)
                    && (watcher.canReportProgress(revision) || !watcher.hasFutureStart())) {
                watcher.advanceTo(revision + 1);
                writer.writeProgress(watcher, watcher.nextRevision() - 1);
            }
        }
    }
}
