/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.mvccpb.Event;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * A guarantee that holds for every watch. {@link Ordered}, {@link Unique}, {@link Atomic}, {@link Reliable},
 * {@link Resumable} and {@link Bookmarkable} are named as in etcd's API guarantees. Implementations are stateless.
 */
interface WatchRule {
    List<WatchRule> ALL = List.of(
            new Lifecycle(),
            new Ordered(),
            new Unique(),
            new Atomic(),
            new Reliable(),
            new Resumable(),
            new Bookmarkable(),
            new HeaderRevision(),
            new Filtered(),
            new Content(),
            new PreviousValue(true));

    /** Describes each violation of this rule by {@code log}, given the writes in {@code history}. */
    List<String> violations(WatchLog log, History history);

    /**
     * The created response comes first and exactly once. A watch is canceled at most once, and nothing is delivered
     * afterwards. A compaction may cancel it only if it removed revisions that had not been delivered yet.
     */
    final class Lifecycle implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            List<Delivery> deliveries = log.deliveries();
            boolean canceled = false;
            for (int i = 0; i < deliveries.size(); i++) {
                Delivery delivery = deliveries.get(i);
                if ((i == 0) != (delivery instanceof Delivery.Created)) {
                    violations.add("the created response must come first and only once, but delivery " + i + " is "
                            + delivery);
                }
                if (canceled) {
                    violations.add("delivery after cancellation: " + delivery);
                }
                if (delivery instanceof Delivery.Canceled(long compactRevision)) {
                    canceled = true;
                    if (compactRevision != 0) {
                        violations.addAll(compactionViolations(log, history, compactRevision));
                    }
                }
            }
            return violations;
        }

        private static List<String> compactionViolations(WatchLog log, History history, long compactRevision) {
            List<String> violations = new ArrayList<>();
            if (compactRevision > history.compactedRevision()) {
                violations.add("canceled by a nonexistent compaction at " + compactRevision);
            }
            if (log.lastKnownRevision() + 1 >= compactRevision) {
                violations.add("canceled by the compaction at %d although it had reached revision %d"
                        .formatted(compactRevision, log.lastKnownRevision()));
            }
            return violations;
        }
    }

    /** Event revisions never decrease. */
    final class Ordered implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            long lastRevision = 0;
            for (Event event : log.events()) {
                long revision = event.getKv().getModRevision();
                if (revision < lastRevision) {
                    violations.add("revision " + revision + " after " + lastRevision);
                }
                lastRevision = revision;
            }
            return violations;
        }
    }

    /** No event is delivered twice. */
    final class Unique implements WatchRule {
        private record Identity(long revision, ByteString key) {}

        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            Set<Identity> seen = new HashSet<>();
            for (Event event : log.events()) {
                if (!seen.add(new Identity(
                        event.getKv().getModRevision(), event.getKv().getKey()))) {
                    violations.add("duplicate event: " + WireText.of(event));
                }
            }
            return violations;
        }
    }

    /** All events of one revision are delivered in one response. */
    final class Atomic implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            long lastRevision = 0;
            for (Delivery.Events batch : log.batches()) {
                if (batch.firstRevision() == lastRevision) {
                    violations.add("revision " + lastRevision + " is split across two responses");
                }
                lastRevision = batch.lastRevision();
            }
            return violations;
        }
    }

    /** The delivered events are exactly the matching events from the start revision to the last known revision. */
    final class Reliable implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<Event> actual = log.events();
            long start = log.startRevision();
            List<Event> expected =
                    history.between(start, Math.max(start - 1, log.lastDeliveredRevision()), log.eventFilter());
            for (int i = 0; i < Math.max(expected.size(), actual.size()); i++) {
                if (i >= actual.size()) {
                    return List.of("missing at the end: " + WireText.of(expected.get(i)));
                }
                if (i >= expected.size()) {
                    return List.of("unexpected event: " + WireText.of(actual.get(i)));
                }
                if (!isSameChange(expected.get(i), actual.get(i))) {
                    return List.of("event %d is %s, expected %s"
                            .formatted(i, WireText.of(actual.get(i)), WireText.of(expected.get(i))));
                }
            }
            return List.of();
        }

        private static boolean isSameChange(Event a, Event b) {
            return a.getType() == b.getType()
                    && a.getKv().getModRevision() == b.getKv().getModRevision()
                    && a.getKv().getKey().equals(b.getKv().getKey());
        }
    }

    /** The first event of a watch with a start revision is the first matching event at or after that revision. */
    final class Resumable implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<Event> events = log.events();
            if (log.request().getStartRevision() <= 0 || events.isEmpty()) {
                return List.of();
            }
            List<Event> expected =
                    history.between(log.request().getStartRevision(), history.revision(), log.eventFilter());
            Event first = events.getFirst();
            if (expected.isEmpty()
                    || expected.getFirst().getKv().getModRevision()
                            != first.getKv().getModRevision()) {
                return List.of("first event is " + WireText.of(first) + ", expected "
                        + (expected.isEmpty() ? "none" : WireText.of(expected.getFirst())));
            }
            return List.of();
        }
    }

    /**
     * A progress notification at revision P means that all matching events up to P have been delivered and that all
     * later events are above P. P never decreases and is never below the start revision.
     */
    final class Bookmarkable implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            long progressRevision = 0;
            long deliveredCount = 0;
            long expectedCount = 0;
            long countedRevision = log.startRevision() - 1;
            for (Delivery delivery : log.deliveries()) {
                switch (delivery) {
                    case Delivery.Events batch -> {
                        deliveredCount += batch.events().size();
                        if (batch.firstRevision() <= progressRevision) {
                            violations.add("revision " + batch.firstRevision() + " after progress " + progressRevision);
                        }
                    }
                    case Delivery.Progress(long revision) -> {
                        if (revision < progressRevision) {
                            violations.add("progress " + revision + " after progress " + progressRevision);
                        }
                        if (revision < log.request().getStartRevision()) {
                            violations.add("progress %d is below the start revision %d"
                                    .formatted(revision, log.request().getStartRevision()));
                        }
                        expectedCount += history.between(countedRevision + 1, revision, log.eventFilter())
                                .size();
                        countedRevision = Math.max(countedRevision, revision);
                        if (expectedCount != deliveredCount) {
                            violations.add("progress %d covers %d events, but %d were delivered"
                                    .formatted(revision, expectedCount, deliveredCount));
                        }
                        progressRevision = revision;
                    }
                    case Delivery.Created _, Delivery.Canceled _ -> {}
                }
            }
            return violations;
        }
    }

    /**
     * Clients can safely resume after the header revision of an event response. It is at least the revision of the last
     * event, covers no undelivered event, and strictly increases from one event response to the next.
     */
    final class HeaderRevision implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            long previous = 0;
            for (Delivery.Events response : log.batches()) {
                long header = response.headerRevision();
                if (header < response.lastRevision()) {
                    violations.add(
                            "header %d is below its last event at %d".formatted(header, response.lastRevision()));
                }
                if (header <= previous) {
                    violations.add("header %d after header %d".formatted(header, previous));
                }
                List<Event> undelivered = history.between(response.lastRevision() + 1, header, log.eventFilter());
                if (!undelivered.isEmpty()) {
                    violations.add("header %d covers the undelivered %s"
                            .formatted(header, WireText.of(undelivered.getFirst())));
                }
                previous = header;
            }
            return violations;
        }
    }

    /** Every event matches the key range and the filters of the watch. */
    final class Filtered implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            return log.events().stream()
                    .filter(log.eventFilter().negate())
                    .map(event -> "event does not match the watch: " + WireText.of(event))
                    .toList();
        }
    }

    /**
     * An event carries the key-value that was written at its revision: value, create revision, version and lease. A
     * delete event carries only the key and the revision.
     */
    final class Content implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            for (Event event : log.events()) {
                for (Event expected :
                        history.at(event.getKv().getModRevision(), event.getKv().getKey())) {
                    if (expected.getType() == event.getType()
                            && !expected.getKv().equals(event.getKv())) {
                        violations.add("expected " + WireText.of(expected) + " but got " + WireText.of(event));
                    }
                }
            }
            return violations;
        }
    }

    /**
     * An event has a previous key-value only if the watch requested it, and it is the state immediately before the
     * event. It may be omitted only at or below the compacted revision.
     *
     * @param required false if it may be omitted from any event
     */
    record PreviousValue(boolean required) implements WatchRule {
        @Override
        public List<String> violations(WatchLog log, History history) {
            List<String> violations = new ArrayList<>();
            for (Event event : log.events()) {
                if (!event.hasPrevKv()) {
                    if (required && log.request().getPrevKv() && requiresPrevKv(event, history)) {
                        violations.add("missing previous value: " + WireText.of(event));
                    }
                } else if (!log.request().getPrevKv()) {
                    violations.add("unrequested previous value: " + WireText.of(event));
                } else if (history
                        .at(event.getKv().getModRevision(), event.getKv().getKey())
                        .stream()
                        .noneMatch(expected ->
                                expected.hasPrevKv() && expected.getPrevKv().equals(event.getPrevKv()))) {
                    violations.add("wrong previous value: " + WireText.of(event));
                }
            }
            return violations;
        }

        private static boolean requiresPrevKv(Event event, History history) {
            long revision = event.getKv().getModRevision();
            return revision > history.compactedRevision()
                    && history.at(revision, event.getKv().getKey()).stream().anyMatch(Event::hasPrevKv);
        }
    }
}
