/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RangeScanner;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Copies the source range to the destination and then applies its changes. Only {@link #stop} is thread-safe. */
final class Mirror {

    /*
     * The checkpoint is a local file, so that the destination holds nothing but the mirrored keys. It is saved before
     * each transaction, so a crash repeats at most the last transaction or source revision, which is idempotent. A
     * start and a reconnect take the same path. The markers in the checkpoint are looked up on both sides. If they are
     * found, the watch resumes after the last applied event. Otherwise the range is copied first: both sides are read
     * in key order and only the differences are written. That one procedure serves as the initial copy, resumes an
     * interrupted copy, and recovers from a compacted source or a wiped destination. The destination range can contain
     * keys of other writers. A copy therefore deletes a key only if its last modification is one of the mirror's own
     * transactions, whose revisions the checkpoint lists.
     */

    private static final Duration RETRY_DELAY = Duration.ofMillis(500);

    /** Time without events after which the mirror saves its checkpoint and polls both sides. */
    private static final Duration IDLE_INTERVAL = Duration.ofMillis(250);

    /** Time to wait for further events before committing a batch that is not full. */
    private static final Duration BATCH_DELAY = Duration.ofMillis(1);

    private static final String PRUNE_HINT = "--prune to make the destination equal to the source";

    private final ClusterClient source;
    private final ClusterClient destination;
    private final MirrorOptions options;
    private final CheckpointStore store;
    private final MirrorStatus status;
    private final MirrorCheckpoint checkpoint;
    private final CountDownLatch stopped = new CountDownLatch(1);

    Mirror(
            ClusterClient source,
            ClusterClient destination,
            MirrorOptions options,
            CheckpointStore store,
            MirrorStatus status) {
        this.source = source;
        this.destination = destination;
        this.options = options;
        this.store = store;
        this.status = status;
        this.checkpoint = store.load();
        if (options.prune()) {
            checkpoint.startAt(0);
        }
    }

    /**
     * Mirrors until {@link #stop} is called.
     *
     * @throws CtlException on a failure that reconnecting cannot fix
     */
    void run() {
        try {
            boolean failed = false;
            do {
                try {
                    resume();
                } catch (ClusterException e) {
                    handle(e);
                    failed = e.kind() == ClusterException.Kind.TRANSIENT;
                }
                store.save(checkpoint);
            } while (!stopped.await(failed ? RETRY_DELAY.toNanos() : 0, TimeUnit.NANOSECONDS));
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        }
    }

    /** Makes {@link #run} return. */
    void stop() {
        stopped.countDown();
        source.close();
        destination.close();
    }

    /** Throws unless resuming can recover from the failure. */
    private void handle(ClusterException failure) {
        if (stopped.getCount() == 0) {
            return; // caused by stop()
        }
        switch (failure.kind()) {
            case TRANSIENT -> status.setFailure(failure.text());
            case COMPACTED -> {
                if (!options.copies()) {
                    throw new CtlException(
                            ExitCode.ERROR,
                            Errors.COMPACTED + "\nTo copy the current keys, replace --rev with " + PRUNE_HINT + ".",
                            failure);
                }
            }
            case TOO_LARGE, FATAL -> throw new CtlException(ExitCode.ERROR, failure.text(), failure);
        }
    }

    private void resume() throws InterruptedException {
        boolean destinationVerified = verifyDestination();
        recoverPendingWrite();
        boolean sourceVerified = verifySource();
        DestinationWriter writer = new DestinationWriter(destination, options, checkpoint, store, status);
        if (!options.copies()) {
            checkpoint.progress(options.startRevision() - 1);
        } else if (!destinationVerified || !sourceVerified || source.isCompacted(checkpoint.sourceRevision())) {
            copy(writer);
        }
        // A marker confirms the history up to its own revision, but not up to that of a later progress response.
        Marker lastEvent = checkpoint.lastEvent();
        long revision = lastEvent != null && !source.isCompacted(lastEvent.revision())
                ? lastEvent.revision()
                : checkpoint.sourceRevision();
        status.startWatch(checkpoint.sourceRevision());
        try (SourceWatch watch = new SourceWatch(source, revision + 1)) {
            follow(watch, writer);
        }
    }

    /** Returns whether the destination still has what the mirror wrote, and corrects the checkpoint if it may not. */
    private boolean verifyDestination() {
        Marker lastPut = checkpoint.lastPut();
        long written = checkpoint.destinationRevision();
        Marker.Lookup lookup = Marker.Lookup.MISSING;
        if (destination.revision() >= written) {
            lookup = lastPut == null ? Marker.Lookup.UNKNOWN : lastPut.lookUp(destination);
        }
        if (lookup == Marker.Lookup.FOUND) {
            // Fewer keys than after the last write mean that another client has deleted some.
            return !destination.isCompacted(written) && destination.count(0) >= destination.count(written);
        }
        checkpoint.forgetDestination();
        if (lookup == Marker.Lookup.MISSING) {
            status.log("The destination was wiped or restored. Starting over.");
            checkpoint.startAt(0);
        }
        return false;
    }

    /** Records the revision of a transaction that was applied although its response was lost. */
    private void recoverPendingWrite() {
        Marker pending = checkpoint.pendingPut();
        if (pending != null) {
            destination
                    .get(pending.key(), 0)
                    .filter(kv -> kv.getModRevision() > checkpoint.destinationRevision() && pending.hasValueOf(kv))
                    .ifPresent(kv -> checkpoint.endWrite(kv.getModRevision(), true));
        }
    }

    /**
     * Returns whether the source has the history that was mirrored.
     *
     * @throws ClusterException if it has another history, because following it could delete the only copy of the data
     */
    private boolean verifySource() {
        Marker lastEvent = checkpoint.lastEvent();
        long mirrored = checkpoint.sourceRevision();
        Marker.Lookup lookup = Marker.Lookup.MISSING;
        if (source.revision() >= mirrored || mirrored < options.startRevision()) {
            lookup = lastEvent == null ? Marker.Lookup.UNKNOWN : lastEvent.lookUp(source);
        }
        if (lookup == Marker.Lookup.MISSING) {
            if (checkpoint.lastPut() != null && !options.prune()) {
                throw source.failure(
                        ClusterException.Kind.FATAL,
                        "the cluster was wiped or restored, so the destination may have newer data. "
                                + (options.copies() ? "Run with " : "Replace --rev with ") + PRUNE_HINT + ".");
            }
            checkpoint.startAt(0);
        }
        return lookup == Marker.Lookup.FOUND;
    }

    /** Copies the source range as of the checkpoint's revision or, if that is compacted, the current revision. */
    private void copy(DestinationWriter writer) {
        long revision = checkpoint.sourceRevision();
        if (revision > 0 && source.isCompacted(revision)) {
            status.log("The source has compacted revision " + revision + ". Skipping to its current state.");
            revision = 0;
        }
        checkpoint.startAt(revision == 0 ? source.revision() : revision);
        status.startCopy(
                checkpoint.sourceRevision(), source.count(checkpoint.sourceRevision()), checkpoint.lastPut() == null);
        long kept = writeDifferences(writer);
        if (kept > 0) {
            status.log("Warning: keeping " + kept
                    + " destination key(s) that the source does not have, because the mirror has no"
                    + " record of writing them. Run with " + PRUNE_HINT + ".");
        }
    }

    /**
     * Merges the two ranges and returns the number of destination keys that were kept although the source lacks them.
     */
    private long writeDifferences(DestinationWriter writer) {
        RangeScanner sourceKeys = new RangeScanner(source::range, source.range(), checkpoint.sourceRevision());
        RangeScanner destinationKeys = new RangeScanner(destination::range, destination.range(), 0);
        long kept = 0;
        Event lastEvent = null;
        KeyValue wanted = sourceKeys.next();
        KeyValue actual = destinationKeys.next();
        while (wanted != null || actual != null) {
            if (actual != null
                    && (wanted == null || precedes(actual.getKey(), options.destinationKey(wanted.getKey())))) {
                if (options.prune() || checkpoint.owns(actual.getModRevision())) {
                    writer.delete(actual.getKey());
                    writer.endGroup(null);
                } else {
                    kept++;
                }
                actual = destinationKeys.next();
            } else if (wanted != null) {
                boolean upToDate = false;
                if (actual != null && actual.getKey().equals(options.destinationKey(wanted.getKey()))) {
                    // An equal value from another writer is overwritten, so that a later copy may delete the key.
                    upToDate = checkpoint.owns(actual.getModRevision())
                            && actual.getValue().equals(wanted.getValue());
                    actual = destinationKeys.next();
                }
                if (!upToDate) {
                    writer.put(wanted);
                    writer.endGroup(null);
                }
                if (wanted.getModRevision() == checkpoint.sourceRevision()) {
                    lastEvent = Event.newBuilder().setKv(wanted).build();
                }
                status.addCopiedKey();
                wanted = sourceKeys.next();
            }
        }
        writer.endGroup(lastEvent);
        writer.flush();
        return kept;
    }

    private static boolean precedes(ByteString first, ByteString second) {
        return ByteString.unsignedLexicographicalComparator().compare(first, second) < 0;
    }

    /** Applies events until a call fails. */
    private void follow(SourceWatch watch, DestinationWriter writer) throws InterruptedException {
        Event previous = null; // the last event, if its revision may have more
        while (true) {
            WatchResponse response =
                    watch.poll(writer.hasBatch() ? BATCH_DELAY : IDLE_INTERVAL).orElse(null);
            if (response == null && writer.hasBatch()) {
                writer.flush();
            } else if (response == null) {
                store.save(checkpoint);
                watch.requestProgress();
                destination.checkRevision(destination.revision(), checkpoint.destinationRevision());
            } else if (response.getEventsCount() > 0) {
                previous = addEvents(response, previous, writer);
            } else if (previous == null) {
                writer.flush();
                checkpoint.progress(response.getHeader().getRevision());
                status.setRevision(checkpoint.sourceRevision());
            }
        }
    }

    /** Adds the events of a response, one group per revision. Returns the last event if another fragment follows. */
    private @Nullable Event addEvents(
            WatchResponse response, @Nullable Event lastOfFragment, DestinationWriter writer) {
        Event previous = lastOfFragment;
        for (Event event : response.getEventsList()) {
            if (previous != null
                    && previous.getKv().getModRevision() != event.getKv().getModRevision()) {
                writer.endGroup(previous);
            }
            if (event.getType() == Event.EventType.DELETE) {
                writer.delete(options.destinationKey(event.getKv().getKey()));
            } else {
                writer.put(event.getKv());
            }
            previous = event;
        }
        if (response.getFragment()) {
            return previous;
        }
        writer.endGroup(previous);
        return null;
    }
}
