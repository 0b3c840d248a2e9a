/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.mvcc.RevisionChanges;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A response of one watcher that is too long to be in memory: made part by part. Handed to and fro between the loop and
 * a history reader, of whom only one has it at a time.
 *
 * <p>Its changes are read twice from one snapshot. The first pass measures what has to be sent before the events: the
 * header revision and the length of the message. A response that is one message has one revision. For a watcher that
 * allows fragments, the revisions that follow come in the same response, up to a limit.
 */
final class LongResponse {
    /** Bytes after which no other revision is begun: clients put the parts together before they look at them. */
    private static final long ENOUGH_BYTES = 16 << 20;

    /** Revisions that one response is about at most, as many as etcd's. */
    private static final int MOST_REVISIONS = 1000;

    private final Watcher watcher;
    private final KeyRange range;
    private final int options;
    private final long bareRevision;
    private final boolean fragmented;
    private final long firstRevision;
    private final long maxRevision;
    private final @Nullable Consumer<EventBatch> meter;
    private final WatchShard shard;
    private final WatchLimits.Revision limits;
    private long lastRevision;
    private @Nullable RevisionChanges changes;
    private boolean measured;
    private long eventBytes;
    private long readBytes;
    private @Nullable Change ahead;
    private List<Change> gathered = new ArrayList<>();
    private List<byte @Nullable []> gatheredPrevious = new ArrayList<>();
    private long gatheredBytes;
    private @Nullable EventBatch part;
    private boolean begun;
    private boolean done;
    private boolean gone;
    private @Nullable Throwable failure;

    /** For the watcher's next revision; on its loop. */
    LongResponse(Watcher watcher, WatchShard shard) {
        this.watcher = watcher;
        this.shard = shard;
        limits = shard.limits().revision();
        range = watcher.set;
        firstRevision = watcher.nextRevision();
        lastRevision = firstRevision;
        options = watcher.options();
        bareRevision = watcher.bareRevision();
        fragmented = watcher.has(Watcher.FRAGMENT);
        maxRevision = fragmented
                ? Math.min(shard.source().publishedRevision(), firstRevision + MOST_REVISIONS - 1)
                : firstRevision;
        meter = fragmented ? null : watcher.stream.writer().newMeter();
    }

    Watcher watcher() {
        return watcher;
    }

    /** Once measured, the revision of the last event; the first revision if the watcher wants nothing of it. */
    long lastRevision() {
        return lastRevision;
    }

    /** Size of all events if they are one message, 0 if they come in fragments. */
    long eventBytes() {
        return fragmented ? 0 : eventBytes;
    }

    /** Whether a part has been taken. */
    boolean hasBegun() {
        return begun;
    }

    /** Whether there is nothing to read any more. */
    boolean isDone() {
        return done;
    }

    /** The revision was compacted before it was begun. */
    boolean isGone() {
        return gone;
    }

    @Nullable
    Throwable failure() {
        return failure;
    }

    boolean hasPart() {
        return part != null;
    }

    EventBatch takePart() {
        EventBatch taken = Objects.requireNonNull(part);
        part = null;
        begun = true;
        return taken;
    }

    /** Releases the files; not while a history reader has the response. */
    void close() {
        if (changes != null) {
            changes.close();
        }
    }

    /** Reads a bounded piece, which may bring a part; on a history reader. */
    void read() {
        try {
            RevisionChanges reader = changes == null ? shard.past().revisions(firstRevision, maxRevision) : changes;
            changes = reader;
            if (reader == null) {
                gone = true;
            } else if (measured) {
                gather(reader);
            } else {
                measure(reader);
            }
        } catch (RuntimeException | Error e) {
            failure = e;
        }
    }

    private void measure(RevisionChanges reader) {
        for (int i = 0; i < limits.stepChanges() && gatheredBytes < limits.partBytes(); i++) {
            Change change = reader.next();
            if (change == null
                    || (change.revision() > lastRevision && (eventBytes == 0 || eventBytes >= ENOUGH_BYTES))) {
                measured = true;
                done = eventBytes == 0;
                reader.restart();
                break;
            }
            if (isWanted(change)) {
                lastRevision = change.revision();
                eventBytes += sizeOf(change, reader);
                if (meter != null) {
                    add(change, reader);
                }
            }
        }
        if (meter != null && !gathered.isEmpty()) {
            meter.accept(takeGathered());
        }
    }

    private long sizeOf(Change change, RevisionChanges reader) {
        int before = withPrevious(change) ? reader.previousLength(change) : -1;
        return ResponseSize.event(change.delete(), change.keyValueBytes(), before);
    }

    private void gather(RevisionChanges reader) {
        for (int i = 0; i < limits.stepChanges(); i++) {
            Change change = ahead == null ? reader.next() : ahead;
            ahead = null;
            if (change == null || change.revision() > lastRevision) {
                end();
                return;
            }
            if (isWanted(change)) {
                if (gatheredBytes > 0 && gatheredBytes + sizeOf(change, reader) > limits.partBytes()) {
                    ahead = change; // its previous value is read when the next part is made, which may never be
                    makePart();
                    return;
                }
                add(change, reader);
            }
        }
    }

    private void add(Change change, RevisionChanges reader) {
        byte[] previous = withPrevious(change) ? reader.previous(change) : null;
        change.load();
        gathered.add(change);
        gatheredPrevious.add(previous);
        gatheredBytes +=
                ResponseSize.event(change.delete(), change.keyValueBytes(), previous == null ? -1 : previous.length);
    }

    private void end() {
        done = true;
        makePart();
        if (!fragmented && readBytes != eventBytes) {
            // A previous value was compacted in between: the length that the client was told is not right any more.
            throw new IllegalStateException("revision " + lastRevision + " is being compacted");
        }
    }

    private void makePart() {
        readBytes += gatheredBytes;
        part = takeGathered();
    }

    private EventBatch takeGathered() {
        boolean asksPrevious = (options & Watcher.PREVIOUS) != 0;
        byte @Nullable [] @Nullable [] previous = asksPrevious ? gatheredPrevious.toArray(new byte[0][]) : null;
        EventBatch batch = new EventBatch(gathered.toArray(new Change[0]), previous, 0, gathered.size());
        gathered = new ArrayList<>();
        gatheredPrevious = new ArrayList<>();
        gatheredBytes = 0;
        return batch;
    }

    private boolean withPrevious(Change change) {
        return (options & Watcher.PREVIOUS) != 0 && change.revision() != bareRevision;
    }

    private boolean isWanted(Change change) {
        return Matches.wanted(change, options) && range.contains(change.key());
    }
}
