/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/**
 * The expected keys and events. A watcher of all keys supplies the history, which must agree with the acknowledged
 * writes; other watchers and the members' keys must then agree with that history. Each revision changes one key.
 * Thread-safe.
 */
final class Model {
    private final ByteString watchedPrefix;
    private final Map<Long, Event> acknowledged = new HashMap<>();
    private final Map<ByteString, KeyValue> keys = new TreeMap<>(ByteString.unsignedLexicographicalComparator());
    private final NavigableMap<Long, Event> watched = new TreeMap<>();
    private final Set<Long> releasedLeases = new HashSet<>();
    private long revision = 1;
    private long failedWrites;
    private long unacknowledgedEvents;

    /** @param watchedPrefix the range of the watchers that {@link #checkWatcher} checks */
    Model(ByteString watchedPrefix) {
        this.watchedPrefix = watchedPrefix;
    }

    /** @param write the key, and for a put its value and lease */
    synchronized void acknowledged(Event.EventType type, KeyValue write, long at) {
        Check.atLeast("revision of a write", revision + 1, at);
        Event earlier = acknowledged.put(
                at, Event.newBuilder().setType(type).setKv(write).build());
        Check.that(earlier == null, "two writes must not have the same revision");
    }

    /** Records a write that may or may not take effect. */
    synchronized void failed() {
        failedWrites++;
    }

    /** Allows the deletion of a lease's key from now on. */
    synchronized void released(long lease) {
        releasedLeases.add(lease);
    }

    /** Applies the next events of the watcher of all keys, which must include those of all acknowledged writes. */
    synchronized void advance(List<Event> events) {
        for (Event event : events) {
            KeyValue kv = event.getKv();
            Check.equal("revision of the next event", ++revision, kv.getModRevision());
            boolean endsLease = apply(event);
            Event write = acknowledged.remove(revision);
            if (write != null) {
                Check.equal("type of an event", write.getTypeValue(), event.getTypeValue());
                Check.equal("key of an event", write.getKv().getKey(), kv.getKey());
                Check.equal("value of an event", write.getKv().getValue(), kv.getValue());
                Check.equal("lease of an event", write.getKv().getLease(), kv.getLease());
            } else if (!endsLease) {
                Check.that(++unacknowledgedEvents <= failedWrites, "revision " + revision + " must come from a write");
            }
            if (kv.getKey().startsWith(watchedPrefix)) {
                watched.put(revision, event);
            }
        }
        Check.equal("number of writes without an event", 0, acknowledged.size());
    }

    /** Returns whether the event deletes the key of a released lease. */
    private boolean apply(Event event) {
        KeyValue kv = event.getKv();
        if (event.getType() == Event.EventType.DELETE) {
            KeyValue deleted = keys.remove(kv.getKey());
            return deleted != null && releasedLeases.remove(deleted.getLease());
        }
        KeyValue previous = keys.put(kv.getKey(), kv);
        Check.equal("version", previous == null ? 1 : previous.getVersion() + 1, kv.getVersion());
        Check.equal(
                "create revision", previous == null ? revision : previous.getCreateRevision(), kv.getCreateRevision());
        return false;
    }

    /** Checks all events of a watcher of the watched prefix, up to the model's revision. */
    synchronized void checkWatcher(long startRevision, List<Event> events) {
        Check.that(
                events.equals(List.copyOf(watched.tailMap(startRevision).values())),
                "a watcher must receive the events of revisions " + startRevision + " to " + revision);
    }

    /** Checks all keys of a member at the model's revision. */
    synchronized void checkKeys(int member, List<KeyValue> stored) {
        Check.that(
                stored.equals(List.copyOf(keys.values())),
                "member " + member + " must have the keys of revision " + revision);
    }

    /** Drops the events so far. */
    synchronized void compact() {
        watched.clear();
    }

    synchronized long revision() {
        return revision;
    }

    synchronized long failedWrites() {
        return failedWrites;
    }

    synchronized boolean hasLeasedKeys() {
        return keys.values().stream().anyMatch(kv -> kv.getLease() != 0);
    }
}
