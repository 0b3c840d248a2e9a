/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static dev.nightjar.integration.javaclient.ClientFixture.TIMEOUT;

import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import dev.nightjar.integration.support.driver.Await;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Flow;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Records each state in which a watch, a subscription or a cache has shown the keys of a {@link WriteLog}. Thread-safe. */
final class StreamCopy implements WatchListener, LocalCache.Listener, Flow.Subscriber<SubscriptionMessage> {
    private static final List<String> TWO_PREFIXES = List.of("a/", "c/");
    private static final Subscription TWO_RANGES =
            Subscription.of(TWO_PREFIXES.stream().map(KeyRange::prefix).toList());

    private record State(long revision, List<KeyValue> entries) {}

    private final String name;
    private final List<String> prefixes;
    private final List<KeyValue> received = new ArrayList<>();
    private final List<State> states = new ArrayList<>();
    private final List<String> violations = new ArrayList<>();
    private long lastEventRevision;
    private @Nullable Throwable failure;

    StreamCopy(String name, List<String> prefixes) {
        this.name = name;
        this.prefixes = prefixes;
    }

    /** Opens a stream of each kind on an empty namespace. They end with the client. */
    static List<StreamCopy> ofEachKind(Store store) {
        return List.of(ofWatch(store), ofSubscription(store), ofCache(store));
    }

    static StreamCopy ofWatch(Store store) {
        var copy = new StreamCopy("watch", List.of("a/", "b/", "c/"));
        var _ = store.watch(Watch.of(KeyRange.between("a", "d")), copy);
        return copy;
    }

    static StreamCopy ofSubscription(Store store) {
        var copy = new StreamCopy("subscription", TWO_PREFIXES);
        store.subscribe(TWO_RANGES).subscribe(copy);
        return copy;
    }

    static StreamCopy ofCache(Store store) {
        var copy = new StreamCopy("cache", TWO_PREFIXES);
        var _ = store.cache(TWO_RANGES).addListener(copy);
        return copy;
    }

    @Override
    public synchronized void onEvents(WatchBatch batch) {
        batch.events().forEach(this::receive);
        commit(batch.revision(), received);
    }

    @Override
    public synchronized void onChange(LocalCache.Snapshot snapshot, List<Event> events) {
        onEvents(new WatchBatch(snapshot.revision(), events));
        commit(snapshot.revision(), snapshot.entries().values());
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
        subscription.request(Long.MAX_VALUE);
    }

    @Override
    public synchronized void onNext(SubscriptionMessage message) {
        switch (message) {
            case SubscriptionMessage.Reset reset -> {
                received.clear();
                if (reset.reason() == SubscriptionMessage.Reset.Reason.DIVERGED) {
                    violations.add(name + " reported another history");
                }
            }
            case SubscriptionMessage.SnapshotChunk chunk -> received.addAll(chunk.entries());
            case SubscriptionMessage.Changes changes -> changes.events().forEach(this::receive);
            case SubscriptionMessage.Synced _, SubscriptionMessage.Bookmark _ -> {}
        }
        message.resumeRevision().ifPresent(revision -> commit(revision, received));
    }

    private void receive(Event event) {
        if (event.revision() < lastEventRevision) {
            violations.add(name + " delivered " + event + " after revision " + lastEventRevision);
        }
        lastEventRevision = event.revision();
        received.add(event.entry());
    }

    private void commit(long revision, Collection<KeyValue> entries) {
        if (revision < revision()) {
            violations.add(name + " went back from revision " + revision() + " to " + revision);
        }
        states.add(new State(revision, List.copyOf(entries)));
    }

    @Override
    public void onError(NightjarException error) {
        onError((Throwable) error);
    }

    @Override
    public synchronized void onError(Throwable error) {
        failure = error;
    }

    @Override
    public void onComplete() {
        onError(new AssertionError("completed"));
    }

    synchronized Optional<Throwable> failure() {
        return Optional.ofNullable(failure);
    }

    private synchronized long revision() {
        return states.isEmpty() ? 0 : states.getLast().revision();
    }

    /** Waits for a write to the ranges. Returns false if the stream has ended. */
    boolean reaches(long revision) {
        BooleanSupplier decided = () -> revision() >= revision || failure().isPresent();
        if (!decided.getAsBoolean()) {
            Await.until("revision " + revision + " in a " + name, TIMEOUT, decided);
        }
        return failure().isEmpty();
    }

    void awaitRevision(long revision) {
        if (!reaches(revision)) {
            throw new AssertionError("a " + name + " has ended", failure().orElseThrow());
        }
    }

    /** Compares each state up to the revision of a read with the entries that existed then. */
    synchronized List<String> violations(Result.Range stored) {
        List<KeyValue> inRanges = stored.entries().stream()
                .filter(entry -> prefixes.stream().anyMatch(entry.key().toString()::startsWith))
                .toList();
        List<String> found = new ArrayList<>(violations);
        for (State state : states) {
            List<KeyValue> expected = inRanges.stream()
                    .filter(entry -> entry.modRevision() <= state.revision())
                    .toList();
            boolean equal = state.entries().size() == expected.size()
                    && Set.copyOf(state.entries()).containsAll(expected);
            if (state.revision() <= stored.revision() && !equal) {
                found.add(name + " had " + state + " instead of " + expected);
                break; // all later states are wrong too
            }
        }
        return found;
    }
}
