/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.mvcc.ChangeSource;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The watch streams of one event loop; owned by that loop, on which all methods are to be called but those that say
 * otherwise.
 *
 * <p>The shard has a cursor: everything up to it has been handed to its synced watchers. Turns, at most one of them
 * queued on the loop, move the cursor towards the published revision ({@link LiveTurn}), catch up the watchers that lag
 * behind ({@link CatchUp}) and send progress ({@link Progress}); each does a bounded piece and the turn queues itself
 * again if something is left, so that the connections of the loop get their turn as well.
 *
 * <p>Responses. A watcher gets one response for each turn, with all its events of the turn in whole revisions and the
 * revision of the last of them in the header. While turns hold one revision this is exactly what etcd sends; when
 * writers are faster, fewer and larger responses go out, as a client gets them from catch-up anyway, and what a client
 * sees in a header does not depend on where a turn ended. A caught-up response carries the published revision.
 */
public final class WatchShard {
    /**
     * Responses are written for so long, and as long as one stream takes, before other work of the loop gets its turn.
     */
    static final long PIECE_NANOS = 500_000;

    private final WatchEnvironment environment;
    private final ChangeSource source;
    private final EventHistory history;
    private final KeyBudget keys;
    private final WatchLimits limits;
    private final WatchObserver observer;
    private final Matches.Source batchSource;
    private final Runnable turn = this::turn;
    private final KeyHash keyHash;
    private final List<WatchStream> streams = new ArrayList<>();
    private final List<StreamWriter> toFlush = new ArrayList<>();
    private final LiveTurn live;
    private final CatchUp catchUp;
    private final WatcherStates states;
    private final LongResponses longResponses;
    private final Progress progress;
    private final StalledStreams stalled;
    private final Surveys surveys;
    private final AtomicLong streamNumbers;
    private final ClosedStreams leaving = new ClosedStreams();
    private final long tableMix;
    private boolean closed;

    /** A turn is queued on the loop. */
    private final AtomicBoolean scheduled = new AtomicBoolean();

    /** Greatest compaction of which the interested watchers are to be told. */
    private final AtomicLong compacting = new AtomicLong(-1);

    private final PastHistory past;

    /** Whether there are watchers; the apply thread does not wake a shard without. */
    private volatile boolean active;

    WatchShard(
            WatchEnvironment environment,
            ChangeSource source,
            EventHistory history,
            KeyBudget keys,
            WatchLimits limits,
            WatchObserver observer,
            AtomicLong streamNumbers) {
        this.environment = environment;
        this.source = source;
        this.history = history;
        this.keys = keys;
        this.limits = limits;
        this.observer = observer;
        batchSource = new Matches.Source(
                source, limits.stream().responseBytes(), limits.revision().responseBytes());
        tableMix = environment.random().nextLong();
        keyHash = new KeyHash(tableMix);
        RangeIndex<Watcher> synced = new RangeIndex<>(keyHash);
        live = new LiveTurn(this, synced);
        catchUp = new CatchUp(this);
        states = new WatcherStates(this, synced, live, catchUp);
        longResponses = new LongResponses(this);
        progress = new Progress(this, environment);
        stalled = new StalledStreams(this, environment);
        surveys = new Surveys(environment);
        past = new PastHistory(this, source, environment.timer());
        this.streamNumbers = streamNumbers;
    }

    /**
     * Opens a stream.
     *
     * @param sink takes the responses
     * @param quota of the connection
     */
    public WatchStream openStream(WatchSink sink, WatcherQuota quota) {
        if (closed) {
            throw new IllegalStateException("shard is closed");
        }
        WatchStream stream =
                new WatchStream(this, sink, quota, progress.periodNanos(), streamNumbers.incrementAndGet());
        stream.position = streams.size();
        streams.add(stream);
        observer.streamOpened();
        progress.arm();
        return stream;
    }

    /** Returns whether the synced watchers have been handed all events up to a revision. */
    public boolean hasDispatched(long revision) {
        return !active || (live.cursor() >= revision && live.isBetweenTurns());
    }

    /** Cancels every watcher as if the last compaction had overtaken it. For fault injection. */
    public void cancelAllAsCompacted() {
        List<Watcher> watchers = new ArrayList<>();
        streams.forEach(stream -> stream.watchers().forEach(watchers::add));
        for (Watcher watcher : watchers) {
            if (!watcher.stream.isClosed()) {
                watcher.stream.cancelCompacted(watcher, source.compactedRevision());
            }
        }
        endTask();
    }

    /** Stops for good without a word to any stream. */
    public void close() {
        closed = true;
        List.copyOf(streams).forEach(WatchStream::close);
        while (leaving.step()) {
            // the loop ends and has nothing else to do
        }
        past.clear();
    }

    /** Looks at the watchers, a bounded number in each task of the loop; any thread. */
    CompletableFuture<SurveyPart> survey(long published, int most) {
        ShardSurvey survey = new ShardSurvey(this, published, most);
        environment.loop().execute(() -> surveys.add(survey));
        return survey.result();
    }

    // -- called by the apply thread

    /** Has the shard look at what was published, if anybody watches. */
    void wake() {
        // The revision was published before; together with the fence in activate() one of both sides sees the other.
        VarHandle.fullFence();
        if (active) {
            schedule();
        }
    }

    /** A compaction is about to take effect. */
    void compacting(long revision) {
        compacting.accumulateAndGet(revision, Math::max);
        VarHandle.fullFence();
        if (active) {
            past.add();
            schedule();
        }
    }

    // -- turns

    void schedule() {
        if (scheduled.compareAndSet(false, true)) {
            environment.loop().execute(turn);
        }
    }

    private void turn() {
        scheduled.set(false);
        if (closed) {
            return;
        }
        long compaction = compacting.get();
        if (progress.isBehind(compaction)) {
            live.hurry();
        }
        boolean more = live.step();
        more |= catchUp.step();
        more |= longResponses.step();
        more |= progress.step(compaction);
        more |= leaving.step();
        past.letGo(active, live.cursor(), !states.lagging().isEmpty() || !live.isBetweenTurns());
        endTask();
        if (more) {
            schedule();
        }
    }

    /** A client asks where its watchers are: the cursor first moves a bounded piece towards the published revision. */
    void requestProgress(StreamProgress stream) {
        live.hurry();
        if (live.step()) {
            schedule();
        }
        progress.request(stream);
        endTask();
    }

    /** Has a history reader do something, and the loop go on with the result. */
    void read(Runnable work, Runnable then) {
        environment.historyReader().execute(() -> {
            work.run();
            environment.loop().execute(() -> {
                if (!closed) {
                    then.run();
                    endTask();
                    schedule();
                }
            });
        });
    }

    void toFlush(StreamWriter writer) {
        toFlush.add(writer);
    }

    /** Sends on what was written. */
    void endTask() {
        toFlush.forEach(StreamWriter::flush);
        toFlush.clear();
    }

    // -- watchers

    /** From now on the apply thread wakes the shard. */
    void activate() {
        if (!active) {
            active = true;
            VarHandle.fullFence();
            live.leap(source.publishedRevision());
        }
    }

    void deactivateIfIdle() {
        if (states.isEmpty()) {
            active = false;
        }
    }

    // -- what its parts share

    boolean settle(WatchStream stream) {
        return live.settle(stream);
    }

    KeyHash keyHash() {
        return keyHash;
    }

    /** Where ids go in the tables of the streams. */
    long tableMix() {
        return tableMix;
    }

    /** Events wait for a stream that takes no more bytes. */
    void full(WatchStream stream) {
        stalled.add(stream);
    }

    void resume(WatchStream stream) {
        stalled.add(stream);
        catchUp.resume(stream);
        schedule();
    }

    /** Takes a closed stream off the list, whose order does not matter. */
    void removed(WatchStream stream) {
        WatchStream last = streams.removeLast();
        if (last != stream) {
            streams.set(stream.position, last);
            last.position = stream.position;
        }
        stalled.remove(stream);
        observer.streamClosed();
        leaving.add(stream);
        schedule();
    }

    Progress progress() {
        return progress;
    }

    LongResponses longResponses() {
        return longResponses;
    }

    List<WatchStream> streams() {
        return streams;
    }

    WatcherStates states() {
        return states;
    }

    long cursor() {
        return live.cursor();
    }

    long joinRevision() {
        return live.joinRevision();
    }

    ChangeSource source() {
        return source;
    }

    KeyBudget keys() {
        return keys;
    }

    PastHistory past() {
        return past;
    }

    EventHistory history() {
        return history;
    }

    WatchLimits limits() {
        return limits;
    }

    WatchObserver observer() {
        return observer;
    }

    Matches.Source batchSource() {
        return batchSource;
    }

    Alarm alarm() {
        return new Alarm(this, environment.timer());
    }

    long nanoTime() {
        return environment.nanoClock().getAsLong();
    }
}
