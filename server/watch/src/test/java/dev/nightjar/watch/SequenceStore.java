/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.mvcc.changes.RevisionChanges;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * A lock-free store whose history is computed: revision r puts the key {@code k<r % KEYS>} with the value r, and every
 * fifth revision also changes {@code five} many times. Compaction takes effect during a running scan. Supports one
 * writer and any number of readers.
 */
final class SequenceStore implements ChangeSource, ChangeSource.RetainedHistory {
    static final int KEYS = 7;
    static final int FIVE = 5;
    static final int MANY = 10;

    private volatile long published = 1;
    private volatile long compacted = -1;

    static byte[] key(long revision) {
        return new byte[] {'k', (byte) ('0' + revision % KEYS)};
    }

    static byte[] five() {
        return new byte[] {'f', 'i', 'v', 'e'};
    }

    static List<Change> changes(long revision) {
        List<Change> changes = new ArrayList<>(1 + MANY);
        changes.add(change(revision, key(revision), KEYS));
        for (int i = 0; i < MANY && revision % FIVE == 0; i++) {
            changes.add(change(revision, five(), FIVE));
        }
        return changes;
    }

    private static Change change(long revision, byte[] key, int period) {
        return new Change(revision, 0, false, key, value(revision), revision > period + 1 ? revision - period : 0);
    }

    static byte[] value(long revision) {
        return ByteBuffer.allocate(Long.BYTES).putLong(revision).array();
    }

    void publish(long revision) {
        published = revision;
    }

    void compact(long revision) {
        compacted = revision;
    }

    @Override
    public long publishedRevision() {
        return published;
    }

    @Override
    public long compactedRevision() {
        return compacted;
    }

    @Override
    public long scan(long fromRevision, long toRevision, Visitor visitor) {
        if (fromRevision < compacted) {
            return -1;
        }
        for (long revision = fromRevision; revision <= toRevision; revision++) {
            for (Change change : changes(revision)) {
                boolean superseded = revision + KEYS <= compacted;
                if (!superseded && !visitor.visit(change)) {
                    return revision;
                }
            }
        }
        return toRevision + 1;
    }

    @Override
    public boolean isRaised() {
        return false;
    }

    /** Always declines, which forces a scan. */
    @Override
    public long scanKeys(List<Bounds> ranges, long fromRevision, long toRevision, Visitor visitor) {
        return fromRevision < compacted ? -1 : MANY;
    }

    @Override
    public SequenceStore retainHistory() {
        SequenceStore kept = new SequenceStore();
        kept.published = published;
        kept.compacted = compacted;
        return kept;
    }

    @Override
    public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
        List<Change> changes = LongStream.rangeClosed(fromRevision, toRevision)
                .mapToObj(SequenceStore::changes)
                .flatMap(List::stream)
                .toList();
        return fromRevision < compacted ? null : new ListRevisionChanges(changes, this::previous, () -> {});
    }

    @Override
    public int previousLength(Change change) {
        byte[] previous = previous(change);
        return previous == null ? -1 : previous.length;
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        return change.previousAddress() == 0 ? null : value(change.previousAddress());
    }

    @Override
    public long deletedBytes() {
        return 1;
    }

    @Override
    public void close() {}
}
