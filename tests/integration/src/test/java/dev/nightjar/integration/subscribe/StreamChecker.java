/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.nightjar.integration.support.check.KeyRange;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Checks the responses of one Subscribe call against {@code subscription.proto} and a {@link StoreModel}. Not
 * thread-safe.
 */
final class StreamChecker {
    private static final int MAX_ENTRY_BYTES = 1 << 20;
    private static final Comparator<Event> EVENT_ORDER = Comparator.comparingLong(StreamChecker::revisionOf)
            .thenComparing(event -> event.getKv().getKey(), StoreModel.KEY_ORDER);

    /** The position in the grammar after the latest response. */
    enum Phase {
        START,
        /** After a reset or a chunk. */
        SNAPSHOT,
        /** After a response with a resume revision. */
        CONSISTENT,
        /** After a part of a transaction other than its last. */
        TRANSACTION
    }

    private final SubscribeRequest request;
    private final List<KeyRange> ranges;
    private final List<Predicate<ByteString>> patterns;
    private final StoreModel model;
    private final Set<Situation> situations;
    private final boolean diverged;
    private final long revisionAtRequest;
    private final List<KeyValue> snapshot = new ArrayList<>();
    private final List<Event> pendingEvents = new ArrayList<>();
    private Phase phase = Phase.START;

    /** The latest resume revision. In a snapshot, a lower bound of the snapshot's revision. */
    private long revision;

    /** @param situations receives the cases that occur */
    StreamChecker(SubscribeRequest request, StoreModel model, Set<Situation> situations) {
        this.request =
                request.toBuilder().clearResumeToken().clearBookmarkIntervalMs().build();
        this.ranges = request.getRangesList().stream()
                .filter(range -> range.getPattern().isEmpty())
                .map(range -> new KeyRange(range.getKey(), range.getRangeEnd()))
                .toList();
        this.patterns = request.getRangesList().stream()
                .filter(range -> !range.getPattern().isEmpty())
                .map(range -> range.getPattern())
                .map(RandomKeys::matcher)
                .toList();
        this.model = model;
        this.situations = situations;
        this.revision = model.revisionOf(request.getResumeToken(), this.request);
        this.revisionAtRequest = model.revision();
        this.diverged = revision == 0 && !request.getResumeToken().isEmpty();
    }

    Phase phase() {
        return phase;
    }

    /** Fails unless the response may follow the previous ones. */
    void accept(SubscribeResponse response) {
        long resumeRevision = response.getResumeRevision();
        assertThat(response.getResumeToken().isEmpty())
                .as("resume_token is absent")
                .isEqualTo(resumeRevision == 0);
        if (resumeRevision != 0) {
            model.addToken(response.getResumeToken(), request, resumeRevision);
        }
        switch (response.getKindCase()) {
            case RESET -> onReset(response.getReset().getReason(), resumeRevision);
            case SNAPSHOT -> onChunk(response.getSnapshot().getKvsList(), resumeRevision);
            case SYNCED -> onSynced(resumeRevision);
            case CHANGES -> onChanges(response.getChanges().getEventsList(), resumeRevision);
            case BOOKMARK -> onBookmark(resumeRevision);
            case KIND_NOT_SET -> throw new AssertionError("a response without a kind");
        }
    }

    /** Fails unless {@code entries} are the subscribed part of the store at {@code atRevision}, in key order. */
    void assertState(Collection<KeyValue> entries, long atRevision) {
        List<KeyValue> expected = model.stateAt(atRevision).values().stream()
                .filter(this::isSubscribed)
                .map(this::project)
                .toList();
        assertSame("entries at revision " + atRevision, List.copyOf(entries), expected, StreamChecker::describe);
    }

    private void onReset(Reset.Reason reason, long resumeRevision) {
        assertThat(resumeRevision).as("resume_revision of a reset").isZero();
        if (phase == Phase.START && revision == 0 && !diverged) {
            assertThat(reason).isEqualTo(Reset.Reason.INITIAL);
        } else if (phase == Phase.START && diverged) {
            assertThat(reason).isEqualTo(Reset.Reason.DIVERGED);
            situations.add(Situation.RESET_AFTER_DIVERGENCE);
        } else {
            assertThat(reason).isEqualTo(Reset.Reason.COMPACTED);
            if (phase == Phase.START || phase == Phase.CONSISTENT) { // elsewhere, a stalled client is reason enough
                assertThat(model.compactedRevision())
                        .as("the compacted revision that explains a reset")
                        .isGreaterThan(revision);
            }
            situations.add(
                    switch (phase) {
                        case START -> Situation.RESET_AT_RESUME;
                        case SNAPSHOT -> Situation.RESET_IN_SNAPSHOT;
                        case CONSISTENT, TRANSACTION -> Situation.RESET_OF_SLOW_READER;
                    });
        }
        noteIf(phase == Phase.SNAPSHOT, Situation.COMPACTION_DURING_SNAPSHOT);
        snapshot.clear();
        pendingEvents.clear();
        revision = reason == Reset.Reason.INITIAL ? revisionAtRequest : 0; // the first snapshot is linearizable
        phase = Phase.SNAPSHOT;
    }

    private void onChunk(List<KeyValue> entries, long resumeRevision) {
        assertThat(phase).as("phase before a chunk").isEqualTo(Phase.SNAPSHOT);
        assertThat(resumeRevision).as("resume_revision of a chunk").isZero();
        assertSize(entries);
        noteIf(!snapshot.isEmpty(), Situation.SNAPSHOT_IN_CHUNKS);
        snapshot.addAll(entries);
        entries.forEach(kv -> revision = Math.max(revision, kv.getModRevision()));
    }

    private void onSynced(long resumeRevision) {
        assertThat(phase).as("phase before a synced marker").isEqualTo(Phase.SNAPSHOT);
        assertThat(resumeRevision).as("revision of the snapshot").isGreaterThanOrEqualTo(revision);
        assertState(snapshot, resumeRevision);
        noteIf(resumeRevision < model.compactedRevision(), Situation.COMPACTION_DURING_SNAPSHOT);
        snapshot.clear();
        revision = resumeRevision;
        phase = Phase.CONSISTENT;
    }

    private void onBookmark(long resumeRevision) {
        if (phase == Phase.START) {
            assertThat(revision > 0 && !diverged)
                    .as("the request can be resumed")
                    .isTrue();
            assertThat(resumeRevision).as("the first bookmark").isEqualTo(revision);
            noteIf(revision == model.compactedRevision(), Situation.RESUMED_AT_COMPACTED_REVISION);
        } else {
            assertThat(phase).as("phase before a bookmark").isEqualTo(Phase.CONSISTENT);
        }
        advance(resumeRevision);
    }

    private void onChanges(List<Event> events, long resumeRevision) {
        assertThat(phase).as("phase before changes").isIn(Phase.CONSISTENT, Phase.TRANSACTION);
        assertSize(events);
        pendingEvents.addAll(events);
        List<Long> revisions =
                pendingEvents.stream().map(StreamChecker::revisionOf).toList();
        assertThat(revisions).as("revisions of the events").isSorted();
        if (resumeRevision == 0 || phase == Phase.TRANSACTION) {
            assertThat(revisions.getLast())
                    .as("revision of a transaction in parts")
                    .isEqualTo(revisions.getFirst());
            situations.add(Situation.TRANSACTION_IN_PARTS);
        }
        if (resumeRevision == 0) {
            phase = Phase.TRANSACTION;
        } else {
            noteOverlaps();
            advance(resumeRevision);
        }
    }

    private void advance(long resumeRevision) {
        assertThat(resumeRevision).as("resume_revision").isBetween(revision, model.revision());
        List<Event> expected = model.events(revision, resumeRevision)
                .filter(event -> isSubscribed(event.getKv()))
                .map(this::project)
                .toList();
        pendingEvents.sort(EVENT_ORDER); // the order within a transaction is unspecified
        assertSame(
                "events of revisions %d to %d".formatted(revision + 1, resumeRevision),
                pendingEvents,
                expected,
                StreamChecker::describe);
        pendingEvents.clear();
        revision = resumeRevision;
        phase = Phase.CONSISTENT;
    }

    private void assertSize(List<? extends Message> entries) {
        int bytes = entries.stream().mapToInt(Message::getSerializedSize).sum();
        if (patterns.isEmpty() || phase != Phase.SNAPSHOT) {
            assertThat(entries.size()).as("entries in a response").isPositive();
        }
        if (entries.size() > 1) {
            assertThat(bytes).as("bytes of %d entries", entries.size()).isLessThanOrEqualTo(MAX_ENTRY_BYTES);
        }
        noteIf(bytes > MAX_ENTRY_BYTES, Situation.ENTRY_LARGER_THAN_A_RESPONSE);
    }

    private void noteOverlaps() {
        Event first = pendingEvents.getFirst();
        Event last = pendingEvents.getLast();
        List<KeyRange> rangesOfFirst = ranges.stream()
                .filter(range -> range.contains(first.getKv().getKey()))
                .toList();
        noteIf(rangesOfFirst.size() > 1, Situation.KEY_IN_SEVERAL_RANGES);
        noteIf(
                revisionOf(first) == revisionOf(last)
                        && rangesOfFirst.stream()
                                .noneMatch(range -> range.contains(last.getKv().getKey())),
                Situation.TRANSACTION_ACROSS_RANGES);
    }

    private void noteIf(boolean occurred, Situation situation) {
        if (occurred) {
            situations.add(situation);
        }
    }

    private boolean isSubscribed(KeyValue kv) {
        return ranges.stream().anyMatch(range -> range.contains(kv.getKey()))
                || patterns.stream().anyMatch(pattern -> pattern.test(kv.getKey()));
    }

    private KeyValue project(KeyValue kv) {
        return request.getKeysOnly() ? kv.toBuilder().clearValue().build() : kv;
    }

    private Event project(Event event) {
        Event.Builder projected =
                event.toBuilder().setKv(project(event.getKv())).clearPrevKv();
        return request.getPrevKv() && event.hasPrevKv()
                ? projected.setPrevKv(project(event.getPrevKv())).build()
                : projected.build();
    }

    private static long revisionOf(Event event) {
        return event.getKv().getModRevision();
    }

    /** Reports only the first difference, because the lists can take megabytes. */
    private static <T> void assertSame(String what, List<T> actual, List<T> expected, Function<T, String> describe) {
        for (int i = 0; i < Math.max(actual.size(), expected.size()); i++) {
            Optional<T> found = i < actual.size() ? Optional.of(actual.get(i)) : Optional.empty();
            Optional<T> wanted = i < expected.size() ? Optional.of(expected.get(i)) : Optional.empty();
            if (!found.equals(wanted)) {
                throw new AssertionError("%s differ at index %d: expected %s, got %s"
                        .formatted(
                                what,
                                i,
                                wanted.map(describe).orElse("none"),
                                found.map(describe).orElse("none")));
            }
        }
    }

    private static String describe(Event event) {
        return event.getType() + " " + describe(event.getKv())
                + (event.hasPrevKv() ? " replacing " + describe(event.getPrevKv()) : "");
    }

    private static String describe(KeyValue kv) {
        ByteString key = kv.getKey().substring(0, Math.min(kv.getKey().size(), 16));
        return "'%s' (create %d, mod %d, version %d, lease %x, %d value bytes)"
                .formatted(
                        TextFormat.escapeBytes(key),
                        kv.getCreateRevision(),
                        kv.getModRevision(),
                        kv.getVersion(),
                        kv.getLease(),
                        kv.getValue().size());
    }
}
