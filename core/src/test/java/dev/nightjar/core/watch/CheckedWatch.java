/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.watch.match.KeyRange;
import dev.nightjar.core.watch.model.EventBatch;
import dev.nightjar.core.watch.model.WatchCreate;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What a client was told of one interest, held against the full history of the store: first by one watcher, then by
 * those that take its place when the server starts anew. Nothing is lost or doubled between them.
 */
final class CheckedWatch {
    private final MemoryStore store;
    private final @Nullable KeyRange range;
    private WatchCreate request;
    private long id;
    private long createdRevision;
    private long firstRevision;
    private long compactedAtStart;
    private int seen; // changes of the log that are delivered or not wanted
    private long lastRevision;
    private long lastProgress;
    private long lastHeader;
    private long header; // of the response that is in progress
    private boolean inResponse;
    private int seenBefore;
    private long revisionBefore;

    CheckedWatch(MemoryStore store, WatchCreate request) {
        this.store = store;
        this.request = request;
        range = KeyRange.of(request.key(), request.rangeEnd());
    }

    /** What the client asked for last. */
    WatchCreate request() {
        return request;
    }

    /** What the client asks a new server for: to go on where it was told last. */
    WatchCreate resume() {
        if (inResponse) { // the parts of a response that stays unfinished count for nothing
            inResponse = false;
            seen = seenBefore;
            lastRevision = revisionBefore;
        }
        lastHeader = 0; // a new watcher starts after the last event, which may be below the last header
        request = new WatchCreate(request.key(), request.rangeEnd(), nextRevision(), 0, request.options());
        return request;
    }

    boolean isValid() {
        return range != null && request.startRevision() >= 0 && request.watchId() != WatchStream.NO_WATCHER;
    }

    void created(long watchId) {
        id = watchId;
        createdRevision = store.publishedRevision();
        compactedAtStart = store.compactedRevision();
        if (firstRevision == 0) {
            firstRevision = request.startRevision() == 0 ? store.publishedRevision() + 1 : request.startRevision();
        }
    }

    /** Whether the start is reached, so that there is progress to tell. */
    boolean hasStarted() {
        return request.startRevision() <= store.publishedRevision();
    }

    private long nextRevision() {
        return Math.max(firstRevision, Math.max(lastRevision, lastProgress) + 1);
    }

    /** After a compaction, a client that was to be told where it is can go on elsewhere. */
    void assertResumable() {
        boolean toldNothing = Math.max(lastRevision, lastProgress) == 0;
        // Clients that were told nothing begin anew at the revision of the created response.
        long next = toldNothing && request.startRevision() == 0 ? createdRevision : nextRevision();
        if (request.options().progressNotify() && hasStarted()) {
            assertThat(next).as("where %s resumes", this).isGreaterThanOrEqualTo(store.compactedRevision());
        }
    }

    void compacted(long compactRevision) {
        assertThat(nextRevision()).as("%s is really overtaken", this).isLessThan(compactRevision);
    }

    void progress(long revision) {
        assertThat(revision).isGreaterThanOrEqualTo(lastProgress).isGreaterThanOrEqualTo(lastRevision);
        assertThat(revision).isGreaterThanOrEqualTo(lastHeader).isGreaterThanOrEqualTo(request.startRevision());
        assertThat(revision).isGreaterThanOrEqualTo(firstRevision - 1);
        lastProgress = revision;
        Change owed = nextOwed();
        if (owed != null && owed.revision() <= revision) {
            throw new AssertionError("progress %d, but %s is owed %s".formatted(revision, this, text(owed)));
        }
    }

    void responseBegins(EventBatch batch, long headerRevision) {
        assertThat(headerRevision).as("header revisions of %s rise", this).isGreaterThan(lastHeader);
        header = headerRevision;
        assertThat(batch.change(0).revision())
                .as("%s does not get the same again", this)
                .isGreaterThan(lastRevision);
        assertThat(batch.change(0).revision())
                .as("%s gets events above its progress", this)
                .isGreaterThan(lastProgress);
        inResponse = true;
        seenBefore = seen;
        revisionBefore = lastRevision;
    }

    /** Takes the events of a response or of a part of it. */
    void events(EventBatch batch, long headerRevision) {
        assertThat(inResponse).isTrue();
        assertThat(headerRevision).as("all fragments have the same header").isEqualTo(header);
        for (int i = 0; i < batch.size(); i++) {
            event(batch.change(i), batch.previous(i));
        }
    }

    void responseEnds() {
        inResponse = false;
        Change owed = nextOwed();
        if (owed != null && owed.revision() <= lastRevision) {
            throw new AssertionError("revision %d of %s is split before %s".formatted(lastRevision, this, text(owed)));
        }
        if (owed != null && owed.revision() <= header) {
            throw new AssertionError("header revision %d, but %s is owed %s".formatted(header, this, text(owed)));
        }
        lastHeader = header;
    }

    /** Everything that is published was delivered. */
    void assertComplete() {
        Change owed = nextOwed();
        if (owed != null) {
            throw new AssertionError("in the end %s is owed %s".formatted(this, text(owed)));
        }
    }

    private void event(Change change, byte @Nullable [] previous) {
        Change owed = nextOwed();
        if (owed == null || owed.revision() != change.revision() || !Arrays.equals(owed.key(), change.key())) {
            throw new AssertionError("%s is owed %s, got %s".formatted(this, text(owed), text(change)));
        }
        assertThat(change.revision()).isLessThanOrEqualTo(store.publishedRevision());
        assertThat(change.keyValue()).isEqualTo(owed.keyValue());
        assertThat(change.delete()).isEqualTo(owed.delete());
        seen++;
        lastRevision = change.revision();
        byte[] truth = store.valueAt(change.key(), change.revision() - 1);
        if (previous != null) {
            assertThat(request.options().previous()).isTrue();
            assertThat(change.revision() - 1).isGreaterThanOrEqualTo(compactedAtStart);
            assertThat(previous).isEqualTo(truth);
        } else if (request.options().previous() && truth != null) {
            assertThat(change.revision() - 1)
                    .as("a previous value may be missing only if it is compacted")
                    .isLessThan(store.compactedRevision());
        }
    }

    /** The next change that the client is to get, null if it has all that is published. */
    private @Nullable Change nextOwed() {
        while (seen < store.log().size()) {
            Change change = store.log().get(seen);
            if (change.revision() > store.publishedRevision()) {
                return null;
            }
            if (wants(change)) {
                return change;
            }
            seen++;
        }
        return null;
    }

    private boolean wants(Change change) {
        return change.revision() >= firstRevision
                && Objects.requireNonNull(range).contains(change.key())
                && !(change.delete()
                        ? request.options().noDelete()
                        : request.options().noPut());
    }

    private static String text(@Nullable Change change) {
        return change == null
                ? "nothing"
                : (change.delete() ? "DELETE " : "PUT ") + MemoryStore.text(ByteString.copyFrom(change.key())) + " at "
                        + change.revision();
    }

    @Override
    public String toString() {
        return "watcher " + id + " from " + request.startRevision();
    }
}
