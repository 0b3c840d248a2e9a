/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.range.KeyText;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Checks what a client received for one watch against the store's full history, across server restarts: no event may be
 * lost or duplicated.
 */
final class CheckedWatch {
    private final MemoryStore store;
    /** As the client chose them, so that the check does not depend on {@link KeySelector}. */
    private final List<Predicate<byte[]>> ranges;

    private WatchCreate request;
    private long id;
    private long createdRevision;
    private long firstRevision;
    private long compactedAtStart;
    private int seen; // log entries that were delivered or do not match
    private long lastRevision;
    private long lastProgress;
    private long lastHeader;
    private long header; // of the response in progress
    private boolean inResponse;
    private int seenBefore;
    private long revisionBefore;

    CheckedWatch(MemoryStore store, List<Predicate<byte[]>> ranges, WatchCreate request) {
        this.store = store;
        this.ranges = ranges;
        this.request = request;
    }

    /** Returns the latest create request. */
    WatchCreate request() {
        return request;
    }

    /** Returns the request with which the client resumes on a restarted server. */
    WatchCreate resume() {
        if (inResponse) { // a client discards an incomplete response
            inResponse = false;
            seen = seenBefore;
            lastRevision = revisionBefore;
        }
        lastHeader = 0; // the new watcher starts after the last event, which may be below the last header
        request = new WatchCreate(request.keys(), nextRevision(), 0, request.options());
        return request;
    }

    boolean isValid() {
        return !ranges.isEmpty() && request.startRevision() >= 0 && request.watchId() != WatchStream.NO_WATCHER;
    }

    void created(long watchId) {
        id = watchId;
        createdRevision = store.publishedRevision();
        compactedAtStart = store.compactedRevision();
        if (firstRevision == 0) {
            firstRevision = request.startRevision() == 0 ? store.publishedRevision() + 1 : request.startRevision();
        }
    }

    /** Returns whether the start revision is reached, so that progress can be reported. */
    boolean hasStarted() {
        return request.startRevision() <= store.publishedRevision();
    }

    private long nextRevision() {
        return Math.max(firstRevision, Math.max(lastRevision, lastProgress) + 1);
    }

    /** Asserts that a {@code progress_notify} client could resume on another member after the last compaction. */
    void assertResumable() {
        boolean receivedNothing = Math.max(lastRevision, lastProgress) == 0;
        // A client that has received nothing resumes at the revision of the created response.
        long next = receivedNothing && request.startRevision() == 0 ? createdRevision : nextRevision();
        if (request.options().progressNotify() && hasStarted()) {
            assertThat(next).as("where %s resumes", this).isGreaterThanOrEqualTo(store.compactedRevision());
        }
    }

    void compacted(long compactRevision) {
        assertThat(nextRevision()).as("%s is behind the compaction", this).isLessThan(compactRevision);
    }

    void progress(long revision) {
        assertThat(revision).isGreaterThanOrEqualTo(lastProgress).isGreaterThanOrEqualTo(lastRevision);
        assertThat(revision).isGreaterThanOrEqualTo(lastHeader).isGreaterThanOrEqualTo(request.startRevision());
        assertThat(revision).isGreaterThanOrEqualTo(firstRevision - 1);
        lastProgress = revision;
        Change expected = nextExpected();
        if (expected != null && expected.revision() <= revision) {
            throw new AssertionError("progress %d, but %s is missing %s".formatted(revision, this, text(expected)));
        }
    }

    void responseBegins(EventBatch batch, long headerRevision) {
        assertThat(headerRevision).as("header revisions of %s rise", this).isGreaterThan(lastHeader);
        header = headerRevision;
        assertThat(batch.change(0).revision()).as("%s gets no duplicate", this).isGreaterThan(lastRevision);
        assertThat(batch.change(0).revision())
                .as("%s gets events above its progress", this)
                .isGreaterThan(lastProgress);
        inResponse = true;
        seenBefore = seen;
        revisionBefore = lastRevision;
    }

    /** Checks the events of a response, fragment or chunk. */
    void events(EventBatch batch, long headerRevision) {
        assertThat(inResponse).isTrue();
        assertThat(headerRevision).as("all fragments have the same header").isEqualTo(header);
        for (int i = 0; i < batch.size(); i++) {
            event(batch.change(i), batch.prevKv(i));
        }
    }

    void responseEnds() {
        inResponse = false;
        Change expected = nextExpected();
        if (expected != null && expected.revision() <= lastRevision) {
            throw new AssertionError(
                    "revision %d of %s is split before %s".formatted(lastRevision, this, text(expected)));
        }
        if (expected != null && expected.revision() <= header) {
            throw new AssertionError(
                    "header revision %d, but %s is missing %s".formatted(header, this, text(expected)));
        }
        lastHeader = header;
    }

    /** Asserts that all published events were delivered. */
    void assertComplete() {
        Change expected = nextExpected();
        if (expected != null) {
            throw new AssertionError("in the end %s is missing %s".formatted(this, text(expected)));
        }
    }

    private void event(Change change, byte @Nullable [] previous) {
        Change expected = nextExpected();
        if (expected == null
                || expected.revision() != change.revision()
                || !Arrays.equals(expected.key(), change.key())) {
            throw new AssertionError("%s is missing %s, got %s".formatted(this, text(expected), text(change)));
        }
        assertThat(change.revision()).isLessThanOrEqualTo(store.publishedRevision());
        assertThat(change.keyValue()).isEqualTo(expected.keyValue());
        assertThat(change.isDelete()).isEqualTo(expected.isDelete());
        seen++;
        lastRevision = change.revision();
        byte[] expectedPrevious = store.valueAt(change.key(), change.revision() - 1);
        if (previous != null) {
            assertThat(request.options().prevKv()).isTrue();
            assertThat(change.revision() - 1).isGreaterThanOrEqualTo(compactedAtStart);
            assertThat(previous).isEqualTo(expectedPrevious);
        } else if (request.options().prevKv() && expectedPrevious != null) {
            assertThat(change.revision() - 1)
                    .as("a previous value may be missing only if it is compacted")
                    .isLessThan(store.compactedRevision());
        }
    }

    /** Returns the next published change that the client should receive, or null. */
    private @Nullable Change nextExpected() {
        while (seen < store.log().size()) {
            Change change = store.log().get(seen);
            if (change.revision() > store.publishedRevision()) {
                return null;
            }
            if (matches(change)) {
                return change;
            }
            seen++;
        }
        return null;
    }

    private boolean matches(Change change) {
        return change.revision() >= firstRevision
                && ranges.stream().anyMatch(range -> range.test(change.key()))
                && !(change.isDelete()
                        ? request.options().noDelete()
                        : request.options().noPut());
    }

    private static String text(@Nullable Change change) {
        return change == null
                ? "nothing"
                : (change.isDelete() ? "DELETE " : "PUT ") + KeyText.text(ByteString.copyFrom(change.key())) + " at "
                        + change.revision();
    }

    @Override
    public String toString() {
        return "watcher " + id + " from " + request.startRevision();
    }
}
