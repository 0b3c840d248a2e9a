/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A model of the store's revision history. Replaying the clients' writes yields every expected event, including its
 * previous key-value. Not thread-safe.
 *
 * <p>An empty store is at revision 1, so the first transaction creates revision 2:
 *
 * <pre>
 * history.apply(2, put("a", "x"));               PUT a=x     create 2, version 1
 * history.apply(3, put("a", "y"), delete("b"));  PUT a=y     create 2, version 2, previous a=x; b does not exist: no event
 * history.apply(4, delete("a"));                 DELETE a    previous a=y
 * </pre>
 */
public final class History {
    private final NavigableMap<Long, List<Event>> revisions = new TreeMap<>();
    private final SortedMap<ByteString, KeyValue> live = new TreeMap<>(ByteString.unsignedLexicographicalComparator());
    private final Map<Long, Map<ByteString, List<Event>>> byKey = new HashMap<>();
    private long compactedRevision;

    /** Returns the history of a store without keys that is at this revision, as after a bump. */
    public static History startingAt(long revision) {
        History history = new History();
        history.revisions.put(revision, List.of());
        return history;
    }

    /** Returns the current revision. */
    public long revision() {
        return revisions.isEmpty() ? 1 : revisions.lastKey();
    }

    /** Returns the highest compacted revision, or 0 if there has been no compaction. */
    public long compactedRevision() {
        return compactedRevision;
    }

    /** Records a successful compaction, after which the server may discard events below {@code revision}. */
    public void recordCompaction(long revision) {
        compactedRevision = Math.max(compactedRevision, revision);
    }

    public void apply(long revision, Operation... operations) {
        apply(revision, Arrays.asList(operations));
    }

    /**
     * Applies the transaction that created {@code revision}.
     *
     * @throws IllegalArgumentException if {@code revision} is not the next revision, or the transaction changes nothing
     */
    public void apply(long revision, List<Operation> operations) {
        if (revision != revision() + 1) {
            throw new IllegalArgumentException("revision " + revision + " after " + revision());
        }
        List<Event> events = preview(operations);
        if (events.isEmpty()) {
            throw new IllegalArgumentException("revision " + revision + ": the transaction changes nothing");
        }
        for (Event event : events) {
            KeyValue kv = event.getKv();
            if (event.getType() == Event.EventType.PUT) {
                live.put(kv.getKey(), kv);
            } else {
                live.remove(kv.getKey());
            }
        }
        revisions.put(revision, events);
    }

    /** Returns the events that a transaction would produce at the next revision, without applying it. */
    public List<Event> preview(List<Operation> operations) {
        long revision = revision() + 1;
        List<Event> events = new ArrayList<>();
        Map<ByteString, @Nullable KeyValue> changed = new HashMap<>();
        for (Operation operation : operations) {
            switch (operation) {
                case Operation.Put(ByteString key, ByteString value) -> {
                    Event event = put(revision, current(key, changed), key, value);
                    changed.put(key, event.getKv());
                    events.add(event);
                }
                case Operation.Delete(KeyRange range) -> {
                    SortedMap<ByteString, KeyValue> visible = new TreeMap<>(live);
                    changed.forEach((key, kv) -> {
                        if (kv == null) {
                            visible.remove(key);
                        } else {
                            visible.put(key, kv);
                        }
                    });
                    visible.values().stream()
                            .filter(kv -> range.contains(kv.getKey()))
                            .forEach(kv -> {
                                changed.put(kv.getKey(), null);
                                events.add(delete(revision, kv));
                            });
                }
            }
        }
        return events;
    }

    private @Nullable KeyValue current(ByteString key, Map<ByteString, @Nullable KeyValue> changed) {
        return changed.containsKey(key) ? changed.get(key) : live.get(key);
    }

    private static Event put(long revision, @Nullable KeyValue previous, ByteString key, ByteString value) {
        KeyValue kv = KeyValue.newBuilder()
                .setKey(key)
                .setValue(value)
                .setCreateRevision(previous == null ? revision : previous.getCreateRevision())
                .setModRevision(revision)
                .setVersion(previous == null ? 1 : previous.getVersion() + 1)
                .build();
        Event.Builder event = Event.newBuilder().setKv(kv);
        return previous == null ? event.build() : event.setPrevKv(previous).build();
    }

    private static Event delete(long revision, KeyValue previous) {
        return Event.newBuilder()
                .setType(Event.EventType.DELETE)
                .setKv(KeyValue.newBuilder().setKey(previous.getKey()).setModRevision(revision))
                .setPrevKv(previous)
                .build();
    }

    /**
     * Discards the events of all revisions but the current one. Live keys are retained, so further transactions can be
     * applied.
     */
    public void trim() {
        revisions.headMap(revision()).clear();
        byKey.clear();
    }

    /** Returns the events of a revision in order, with their previous key-values. */
    public List<Event> at(long revision) {
        return revisions.getOrDefault(revision, List.of());
    }

    /** Returns the events of a revision for one key. Uses an index, because a revision can have very many events. */
    List<Event> at(long revision, ByteString key) {
        return byKey.computeIfAbsent(
                        revision,
                        _ -> at(revision).stream()
                                .collect(Collectors.groupingBy(
                                        event -> event.getKv().getKey())))
                .getOrDefault(key, List.of());
    }

    /** Returns the matching events of revisions {@code from} to {@code to}, inclusive. */
    public List<Event> between(long from, long to, Predicate<Event> filter) {
        if (from > to) {
            return List.of();
        }
        return revisions.subMap(from, true, to, true).values().stream()
                .flatMap(List::stream)
                .filter(filter)
                .toList();
    }

    /** Returns a copy of the key-values at the current revision. */
    public SortedMap<ByteString, KeyValue> live() {
        return new TreeMap<>(live);
    }
}
