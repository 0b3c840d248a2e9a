/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/**
 * The responses of one shard that are too long to be in memory as a whole; owned by its loop. A stream has one of them
 * at a time, which is all that it sends from its first part to its last; one part is read at a time, by a history
 * reader, when the stream takes it.
 *
 * <pre>
 *   unsynced or synced watcher, long revision    waits in its stream
 *   its turn                                     measured, read, sent part by part
 *   last part sent, or nothing for this watcher  unsynced or synced again, next revision
 * </pre>
 */
final class LongResponses {
    static final long MOST_BYTES = Integer.MAX_VALUE - 1024;

    private final WatchShard shard;
    private final ArrayDeque<WatchStream> due = new ArrayDeque<>();
    private boolean reading;

    /** What one stream has of them. */
    static final class OfStream {
        private final WatcherQueue waiting = new WatcherQueue();
        private @Nullable LongResponse current;
        private @Nullable LongResponse beingRead;
        private boolean due;

        /** The stream has taken nothing since its response was found to wait. */
        private boolean waits;

        void clear() {
            waiting.clear();
            endCurrent();
        }

        /** Drops the current response. If it is being read, it is closed when the history reader returns it. */
        private void endCurrent() {
            if (current != null && current != beingRead) {
                current.close();
            }
            current = null;
        }

        /** Whose response is being made, null if there is none. */
        @Nullable
        Watcher watcher() {
            return current == null ? null : current.watcher();
        }
    }

    LongResponses(WatchShard shard) {
        this.shard = shard;
    }

    /** Takes up an unsynced watcher whose next revision is long. */
    void add(Watcher watcher) {
        watcher.stream.longResponses.waiting.add(watcher);
        due(watcher.stream);
    }

    /** The sink of the stream takes bytes again. */
    void writable(WatchStream stream) {
        OfStream of = stream.longResponses;
        of.waits = false;
        if (of.current != null || !of.waiting.isEmpty()) {
            due(stream);
            shard.schedule();
        }
    }

    /** The client has taken nothing for long: what is kept for it holds the files of a snapshot, and is let go. */
    void giveUp(WatchStream stream) {
        LongResponse response = stream.longResponses.current;
        if (response != null && response.hasBegun()) {
            stream.fail(new StalledClientException());
        } else if (response != null) {
            stream.longResponses.endCurrent();
            add(response.watcher()); // to be looked for again when there is room
            shard.schedule();
        }
    }

    private void due(WatchStream stream) {
        if (!stream.longResponses.due) {
            stream.longResponses.due = true;
            due.add(stream);
        }
    }

    /**
     * Does one bounded piece of work.
     *
     * @return whether there is more to do now
     */
    boolean step() {
        if (!reading) {
            WatchStream stream = due.poll();
            if (stream != null) {
                stream.longResponses.due = false;
                advance(stream);
            }
        }
        return !reading && !due.isEmpty();
    }

    private void advance(WatchStream stream) {
        LongResponse response = current(stream);
        if (response == null) {
            return;
        }
        if (!isWanted(response)) {
            stream.longResponses.endCurrent();
            due(stream);
        } else if (!response.hasPart()) {
            if (!stream.writer().takes(response)) {
                waitFor(stream); // not read before it can be sent, as nobody knows when that will be
                return;
            }
            reading = true;
            stream.longResponses.beingRead = response;
            shard.read(response::read, () -> arrived(stream, response));
        } else {
            write(stream, response);
        }
    }

    /** How long a stream has taken nothing counts from the first time: a response may be given up and come up again. */
    private void waitFor(WatchStream stream) {
        if (!stream.longResponses.waits) {
            stream.longResponses.waits = true;
            shard.full(stream);
        }
    }

    private void write(WatchStream stream, LongResponse response) {
        if (stream.writer().write(response)) {
            goOn(stream, response);
        } else if (!stream.isClosed()) {
            shard.full(stream);
        }
    }

    private @Nullable LongResponse current(WatchStream stream) {
        OfStream of = stream.longResponses;
        while (!stream.isClosed() && of.current == null) {
            Watcher watcher = of.waiting.poll();
            if (watcher == null) {
                break;
            }
            if (watcher.state() == WatcherState.UNSYNCED) {
                of.current = new LongResponse(watcher, shard);
            }
        }
        return of.current;
    }

    private void arrived(WatchStream stream, LongResponse response) {
        reading = false;
        stream.longResponses.beingRead = null;
        if (stream.longResponses.current != response) { // given up meanwhile, or the stream is closed
            response.close();
            if (!stream.isClosed()) {
                due(stream);
            }
            return;
        }
        Throwable failure = response.failure();
        if (failure != null) {
            stream.fail(failure);
        } else if (response.isGone()) {
            stream.longResponses.endCurrent();
            if (response.watcher().state() == WatcherState.UNSYNCED) {
                stream.cancelCompacted(response.watcher(), shard.source().compactedRevision());
            }
            due(stream);
        } else if (response.eventBytes() > MOST_BYTES) {
            stream.fail(new IllegalStateException("the events of revision " + response.lastRevision()
                    + " are longer than a message may be; a watch that allows fragments gets them"));
        } else if (response.hasPart() && isWanted(response)) {
            write(stream, response); // at once: were it to wait for its turn, every stream would hold a part
        } else {
            goOn(stream, response);
        }
    }

    /** A watcher that was canceled before its response was begun gets none of it. */
    private static boolean isWanted(LongResponse response) {
        return response.hasBegun() || response.watcher().state() != WatcherState.CLOSED;
    }

    private void goOn(WatchStream stream, LongResponse response) {
        if (response.isDone() && !response.hasPart()) {
            stream.longResponses.endCurrent();
            Watcher watcher = response.watcher();
            if (watcher.state() == WatcherState.UNSYNCED) {
                long next = response.lastRevision() + 1;
                if (response.hasBegun()) {
                    watcher.toldBelow(next);
                }
                watcher.moveTo(next);
                shard.states().caughtUp(watcher);
            }
            stream.writable();
        } else {
            shard.full(stream); // the rest waits from now on
        }
        due(stream);
    }
}
