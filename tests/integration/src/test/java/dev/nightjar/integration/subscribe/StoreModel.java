/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.KeyRange;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.SubscribeRequest;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The expected state of the store at every revision, derived from acknowledged writes alone. The events of a revision
 * are the difference between two states. Not thread-safe.
 */
final class StoreModel {
    /** Tests for equality first, which is much faster for long keys. */
    static final Comparator<ByteString> KEY_ORDER = (a, b) ->
            a.equals(b) ? 0 : ByteString.unsignedLexicographicalComparator().compare(a, b);

    private record Revision(SortedMap<ByteString, KeyValue> state, List<Event> events) {}

    private final NavigableMap<Long, Revision> revisions = new TreeMap<>();
    private final SortedMap<ByteString, KeyValue> staged = new TreeMap<>(KEY_ORDER);
    private long compactedRevision;

    /** Requests that divide the same keys into different ranges receive the same text. */
    private record Token(String text, SubscribeRequest subscribed) {}

    /** The revisions of the tokens that describe a prefix of this history. */
    private final Map<Token, Long> tokens = new HashMap<>();

    /** Creates the model of a store that is empty at {@code revision}, and compacted up to it. */
    StoreModel(long revision) {
        revisions.put(revision, new Revision(new TreeMap<>(KEY_ORDER), List.of()));
        compactedRevision = revision;
    }

    long revision() {
        return revisions.lastKey();
    }

    long compactedRevision() {
        return compactedRevision;
    }

    void compact(long revision) {
        compactedRevision = revision;
    }

    void addToken(String token, SubscribeRequest subscribed, long revision) {
        tokens.put(new Token(token, subscribed), revision);
    }

    /** Returns 0 unless this request has received the token in this history. */
    long revisionOf(String token, SubscribeRequest subscribed) {
        return tokens.getOrDefault(new Token(token, subscribed), 0L);
    }

    void forgetTokens() {
        tokens.clear();
    }

    /** Returns an action that rolls the model back to its current state. */
    Runnable checkpoint() {
        NavigableMap<Long, Revision> saved = new TreeMap<>(revisions);
        Set<Token> savedTokens = Set.copyOf(tokens.keySet());
        long compacted = compactedRevision;
        return () -> {
            revisions.clear();
            revisions.putAll(saved);
            staged.clear();
            staged.putAll(stateAt(revision()));
            tokens.keySet().retainAll(savedTokens);
            compactedRevision = compacted;
        };
    }

    /** Discards the history, and continues with the staged entries at the given revision. */
    void restartAt(long revision) {
        revisions.clear();
        revisions.put(revision, new Revision(new TreeMap<>(staged), List.of()));
        compactedRevision = revision;
    }

    /** Stages a put for the next {@link #commit}. */
    void put(ByteString key, ByteString value, long lease) {
        KeyValue previous = staged.get(key);
        long next = revision() + 1;
        staged.put(
                key,
                KeyValue.newBuilder()
                        .setKey(key)
                        .setValue(value)
                        .setLease(lease)
                        .setModRevision(next)
                        .setCreateRevision(previous == null ? next : previous.getCreateRevision())
                        .setVersion(previous == null ? 1 : previous.getVersion() + 1)
                        .build());
    }

    /** Stages a range delete for the next {@link #commit}. */
    void delete(KeyRange range) {
        staged.keySet().removeIf(range::contains);
    }

    /** Stages the end of a lease for the next {@link #commit}. */
    void revoke(long lease) {
        staged.values().removeIf(kv -> kv.getLease() == lease);
    }

    /** Creates a revision from the staged operations, unless they changed nothing. */
    void commit() {
        long next = revision() + 1;
        SortedMap<ByteString, KeyValue> before = stateAt(revision());
        SortedSet<ByteString> keys = new TreeSet<>(KEY_ORDER);
        keys.addAll(before.keySet());
        keys.addAll(staged.keySet());
        List<Event> events = keys.stream()
                .filter(key -> !Objects.equals(before.get(key), staged.get(key)))
                .map(key -> event(key, before.get(key), staged.get(key), next))
                .toList();
        if (!events.isEmpty()) {
            revisions.put(next, new Revision(new TreeMap<>(staged), events));
        }
    }

    private static Event event(ByteString key, @Nullable KeyValue before, @Nullable KeyValue after, long revision) {
        Event.Builder event = after == null
                ? Event.newBuilder()
                        .setType(Event.Type.DELETE)
                        .setKv(KeyValue.newBuilder().setKey(key).setModRevision(revision))
                : Event.newBuilder().setKv(after);
        return before == null ? event.build() : event.setPrevKv(before).build();
    }

    /** Returns the entries at a revision, and fails if the store never had that revision. */
    SortedMap<ByteString, KeyValue> stateAt(long revision) {
        Revision found = revisions.get(revision);
        if (found == null) {
            throw new AssertionError(
                    "revision %d is outside %d..%d".formatted(revision, revisions.firstKey(), revision()));
        }
        return Collections.unmodifiableSortedMap(found.state());
    }

    /** Returns the events above revision {@code after} and up to {@code last}, by revision and key. */
    Stream<Event> events(long after, long last) {
        return revisions.subMap(after, false, last, true).values().stream()
                .flatMap(revision -> revision.events().stream());
    }
}
