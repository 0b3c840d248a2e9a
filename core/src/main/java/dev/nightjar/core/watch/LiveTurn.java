/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.mvcc.ChangeHistory;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Feeds the synced watchers of one shard; owned by its loop.
 *
 * <p>A turn has two parts. It first walks the history from the cursor on, a bounded number of whole revisions, and
 * collects the matching changes once for each distinct range. Then it hands each stream the responses of its watchers,
 * stream after stream, so that all of a stream goes out in one write; this part may be spread over several tasks. The
 * cursor stands behind the walked revisions already; whoever wants to tell a stream something in between first lets
 * {@link #settle} write what the stream is still to get, so nothing overtakes.
 *
 * <pre>
 *   cursor 7, published 10      walk 8, 9, 10 → range "a": [8, 10], range "b": [9]
 *   stream 1: watchers 0, 1 of "a"               one write: 0 [8, 10], 1 [8, 10]
 *   stream 2: watcher 0 of "a", 1 of "b"         not writable: both are victims, next revisions 8 and 9
 *   cursor 10
 * </pre>
 *
 * <p>If the loop was held up so long that the history has moved on, or the store was replaced, the walk goes on from
 * chunks that the history reader fetches; for the watchers nothing changes. A walk may pause inside a revision of which
 * many ranges want much.
 */
final class LiveTurn {
    /** For each change that a step may look at, so many watchers are told of theirs: that costs a good deal less. */
    private static final int WATCHERS_FOR_CHANGE = 4;

    private final WatchShard shard;
    private final RangeIndex<Watcher> synced;
    private final WatchLimits.Turn limits;
    private final Gathering<Watcher> found;
    private final ArrayDeque<WatchStream> undelivered = new ArrayDeque<>();
    private long cursor;
    private long walked;
    private int changes;

    /** Changes that earlier steps have matched, of those that this one is shown. */
    private int seen;

    /** The revision after the cursor has been matched in part: it has more for the watchers than one step finds. */
    private boolean inside;

    private long bytes;
    private @Nullable Change current;
    private boolean fetching;

    /** Changes that were fetched and are being matched. */
    private @Nullable HistoryChunk chunk;

    /** A revision that has been matched at least in part and is not behind the cursor yet. */
    private long matched;

    /** What was found is being handed to the streams; the cursor moves when all of them know their part. */
    private boolean handing;

    private int handed;
    private @Nullable Watcher next;

    /** The turn under way brings the watchers up to what was published when it began. */
    private boolean foundAll;

    private final Pace pace = new Pace();
    private final Alarm alarm;
    private final ChangeHistory.Visitor visitor = this::visit;
    private final Consumer<RangeSet<Watcher>> collector = this::collect;

    LiveTurn(WatchShard shard, RangeIndex<Watcher> synced) {
        this.shard = shard;
        this.synced = synced;
        limits = shard.limits().turn();
        found = new Gathering<>(shard.limits().revision());
        alarm = shard.alarm();
    }

    /** Synced watchers have got, or will be handed in this turn, everything up to here. */
    long cursor() {
        return cursor;
    }

    /**
     * A watcher that joins the synced ones has to have everything up to here: the cursor, or what has been matched
     * beyond it already.
     */
    long joinRevision() {
        return Math.max(cursor, matched);
    }

    /** Moves the cursor forward; no synced watcher lacks anything up to there, as the caller knows. */
    void leap(long revision) {
        if (revision > cursor) {
            cursor = revision;
            if (inside || chunk != null) {
                abandon();
            }
        }
    }

    /**
     * Does one bounded piece of work.
     *
     * @return whether there is more to do now
     */
    boolean step() {
        long begin = shard.nanoTime();
        if (isBetweenTurns()) {
            boolean isNew = cursor < shard.source().publishedRevision();
            long rest = isNew ? pace.restNanos(begin) : 0;
            if (rest > 0) {
                alarm.ring(rest);
            }
            if (!isNew || rest > 0) {
                return false;
            }
        }
        boolean more = work();
        long end = shard.nanoTime();
        pace.worked(end - begin);
        if (isBetweenTurns()) {
            pace.turnEnded(foundAll, end);
        }
        return more;
    }

    /** Whether everybody has got what was found. */
    boolean isBetweenTurns() {
        return undelivered.isEmpty() && !fetching && !handing && !inside && chunk == null;
    }

    private boolean work() {
        if (fetching) {
            return false;
        }
        if (handing && !hand()) {
            return true;
        }
        if (deliver()) {
            return true;
        }
        long published = shard.source().publishedRevision();
        if (synced.size() == 0) {
            leap(published);
        } else if (cursor < published) {
            walk(published);
        }
        return handing || deliver() || (!fetching && cursor < published);
    }

    /** Has the next step look for changes, even if the shard rests. */
    void hurry() {
        pace.hurry();
    }

    /** Writes some of what a stream is still to get in this turn; returns whether it has all. */
    boolean settle(WatchStream stream) {
        if (!handing && stream.hasTurn()) {
            stream.deliverTurn(limits.responses());
        }
        return !handing && !stream.hasTurn();
    }

    private void walk(long published) {
        found.goOn();
        seen = changes;
        changes = 0;
        bytes = 0;
        walked = cursor;
        if (chunk != null) {
            match(chunk);
            return;
        }
        long end = shard.history().read(cursor + 1, published, visitor);
        if (end == EventHistory.GONE) {
            fetch(published);
        } else if (!pausesInside(end)) {
            foundAll = end > published;
            collected(end);
        }
    }

    /** Notes whether a walk that ends before a revision has begun with it: then the next step goes on from there. */
    private boolean pausesInside(long end) {
        inside = end == cursor + 1 && walked == end;
        if (inside) {
            matched = end;
        }
        return inside;
    }

    /** Forgets what has been matched and not been handed over. */
    private void abandon() {
        inside = false;
        changes = 0;
        if (chunk != null) {
            chunk.close();
            chunk = null;
        }
        found.clear();
    }

    private boolean visit(Change change) {
        boolean isFirst = change.revision() != walked;
        if (isFirst && (changes >= limits.changes() || bytes >= limits.bytes())) {
            return false;
        }
        if (changes >= seen && found.isFull()) {
            return false; // if need be inside a revision
        }
        walked = change.revision();
        bytes += change.keyValueBytes();
        if (changes++ >= seen) {
            current = change;
            synced.match(change.key(), collector);
        }
        return true;
    }

    private void collect(RangeSet<Watcher> set) {
        found.add(set, Objects.requireNonNull(current));
    }

    /** Ends the walk before a revision and gives every stream its part. */
    private void collected(long end) {
        current = null;
        changes = 0;
        matched = end - 1;
        if (walked >= end) {
            found.truncate(end);
        }
        handing = true;
        handed = 0;
        hand();
    }

    /** Tells some streams which of their watchers have events in this turn; returns whether all have been told. */
    private boolean hand() {
        for (int budget = WATCHERS_FOR_CHANGE * limits.changes(); budget > 0; budget--) {
            Watcher watcher = next == null ? firstOfNextSet() : next;
            if (watcher == null) {
                handing = false;
                leap(matched);
                return true;
            }
            next = watcher.nextInSet;
            if (watcher.stream.addToTurn(watcher)) {
                undelivered.add(watcher.stream);
            }
        }
        return false;
    }

    private @Nullable Watcher firstOfNextSet() {
        while (handed < found.touched().size()) {
            RangeSet<Watcher> set = found.touched().get(handed++);
            Matches matches = Objects.requireNonNull(set.matches);
            if (set.first != null && (matches.size() > 0 || matches.cutRevision() != 0)) {
                return set.first;
            }
        }
        return null;
    }

    /** A synced watcher is about to leave the index. */
    void leaving(Watcher watcher) {
        if (watcher == next) {
            next = watcher.nextInSet;
        }
    }

    /** Returns whether some streams are left for the next task. */
    private boolean deliver() {
        if (handing || inside) {
            return handing;
        }
        int budget = limits.responses();
        long begun = shard.nanoTime();
        while (budget > 0 && shard.nanoTime() - begun < WatchShard.PIECE_NANOS) {
            WatchStream stream = undelivered.poll();
            if (stream == null) {
                found.clear();
                return false;
            }
            budget -= Math.max(1, stream.deliverTurn(budget));
            if (stream.hasTurn()) {
                undelivered.addFirst(stream);
            }
        }
        return true;
    }

    /** The next revision is not in the recent history any more: have it read, or admit that it is compacted. */
    private void fetch(long published) {
        abandon();
        ChangeHistory source = shard.past().from(cursor + 1);
        if (source == null) {
            long compacted = shard.source().compactedRevision();
            shard.states().cancelOvertaken(compacted);
            cursor = compacted - 1;
        } else {
            long to = Math.min(published, source.publishedRevision());
            read(new HistoryChunk(source, cursor + 1, to, limits, shard.limits().revision()));
        }
    }

    private void read(HistoryChunk wanted) {
        fetching = true;
        shard.read(wanted::read, () -> arrived(wanted));
    }

    /** What was fetched is matched in the next steps. */
    private void arrived(HistoryChunk fetched) {
        fetching = false;
        chunk = fetched;
        Throwable failure = fetched.failure();
        if (fetched.from() != cursor + 1 || fetched.isGone()) {
            abandon();
        } else if (failure != null) {
            abandon();
            shard.states().failSynced(failure);
            leap(shard.source().publishedRevision());
        }
    }

    private void match(HistoryChunk fetched) {
        long end = fetched.end();
        for (Change change : fetched.changes()) {
            if (!visit(change)) {
                if (pausesInside(change.revision())) {
                    return;
                }
                end = change.revision(); // the rest is read again
                break;
            }
        }
        chunk = null;
        if (fetched.isPartial()) {
            inside = true;
            matched = fetched.from();
            changes = 0;
            read(fetched);
        } else {
            inside = false;
            foundAll = false;
            collected(end);
        }
    }
}
