/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import com.google.protobuf.ByteString;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.Author;
import dev.nightjar.proto.v1.LogEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What a cluster has held at each revision and time, as its client knows it. Not thread-safe.
 *
 * <p>A state maps names to text. Keys are read from the running cluster before they are compacted. Leases, users and roles
 * have no revision, so the model knows only the period in which each of their changes was applied. Points inside such a
 * period are not {@linkplain #isCertain certain}.
 */
final class BackupModel {
    static final String KEY = "key ";

    private final NavigableMap<Long, Revision> revisions = new TreeMap<>();
    private final List<RowChange> rowChanges = new ArrayList<>();

    /** @param value null for a deletion */
    record KeyChange(String key, @Nullable String value) {}

    record Revision(long millis, Author author, Set<KeyChange> changes) {}

    /** Bounds, all inclusive, of the time of a change and of the store's revision before it. */
    record Period(long minRevision, long maxRevision, long minMillis, long maxMillis) {
        boolean isBefore(RestoreTarget target) {
            return target.revision() == 0 ? maxMillis < target.millis() : maxRevision < target.revision();
        }

        boolean isAfter(RestoreTarget target) {
            return target.revision() == 0 ? minMillis >= target.millis() : minRevision >= target.revision();
        }
    }

    private record RowChange(String name, @Nullable String value, Period period) {}

    static String describe(KeyValue kv) {
        return "created %d, modified %d, version %d, lease %x, %d bytes with hash %x"
                .formatted(
                        kv.getCreateRevision(),
                        kv.getModRevision(),
                        kv.getVersion(),
                        kv.getLease(),
                        kv.getValue().size(),
                        kv.getValue().hashCode());
    }

    static String leaseName(long id) {
        return "lease %016x".formatted(id);
    }

    /** Reads the revisions that the model lacks. May be repeated after a failure. */
    void catchUp(ApiClient api) {
        long head = api.revision();
        Map<Long, List<LogEntry>> log = api.log(head() + 1).stream()
                .filter(entry -> entry.getRevision() <= head)
                .collect(Collectors.groupingBy(LogEntry::getRevision));
        for (long revision = head() + 1; revision <= head; revision++) {
            List<LogEntry> entries = Objects.requireNonNull(log.get(revision), "revision " + revision);
            RangeRequest puts = RangeRequest.newBuilder()
                    .setKey(ApiClient.ZERO)
                    .setRangeEnd(ApiClient.ZERO)
                    .setRevision(revision)
                    .setMinModRevision(revision)
                    .setSerializable(true)
                    .build();
            Map<ByteString, String> values = api.kv().range(puts).getKvsList().stream()
                    .collect(Collectors.toMap(KeyValue::getKey, BackupModel::describe));
            Set<KeyChange> changes = entries.stream()
                    .map(entry -> new KeyChange(entry.getKey().toStringUtf8(), values.get(entry.getKey())))
                    .collect(Collectors.toSet());
            Author author = entries.getFirst().getAuthor();
            revisions.put(revision, new Revision(entries.getFirst().getTimeMs(), author, changes));
            if (author.getKind() == Author.Kind.LEASE) {
                setRow(leaseName(Long.parseUnsignedLong(author.getName(), 16)), null, periodOf(revision));
            }
        }
    }

    /** Returns the period of the command that has created a revision. */
    Period periodOf(long revision) {
        long millis = revision(revision).millis;
        return new Period(revision - 1, revision - 1, millis, millis);
    }

    /** Records a change of a lease, a user or a role; a null value deletes it. */
    void setRow(String name, @Nullable String value, Period period) {
        rowChanges.add(new RowChange(name, value, period));
    }

    boolean hasRow(String name) {
        return stateAt(RestoreTarget.LATEST).containsKey(name);
    }

    long head() {
        return revisions.isEmpty() ? 1 : revisions.lastKey();
    }

    Revision revision(long revision) {
        return Objects.requireNonNull(revisions.get(revision), "revision " + revision);
    }

    /** Returns the times at which a change of a lease, a user or a role had just been applied. */
    List<Long> timesAfterRowChanges() {
        return rowChanges.stream().map(change -> change.period.maxMillis + 1).toList();
    }

    boolean isCertain(RestoreTarget target) {
        return rowChanges.stream().allMatch(change -> change.period.isBefore(target) || change.period.isAfter(target));
    }

    long revisionAt(RestoreTarget target) {
        return target.revision() != 0
                ? target.revision()
                : revisions.entrySet().stream()
                        .takeWhile(entry -> entry.getValue().millis < target.millis())
                        .mapToLong(Map.Entry::getKey)
                        .max()
                        .orElse(1);
    }

    Map<String, String> stateAt(RestoreTarget target) {
        Map<String, String> state = new TreeMap<>(Map.of("auth", "revision 1"));
        for (Revision revision : revisions.headMap(revisionAt(target), true).values()) {
            revision.changes.forEach(change -> state.compute(KEY + change.key, (_, _) -> change.value));
        }
        for (RowChange change : rowChanges) {
            if (change.period.isBefore(target)) {
                state.compute(change.name, (_, _) -> change.value);
            }
        }
        return state;
    }
}
