/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.RevisionChanges;
import dev.nightjar.mvcc.read.Retention;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** {@link RevisionChanges} backed by a list. */
final class ListRevisionChanges implements RevisionChanges {
    private final List<Change> changes;
    private final PreviousValues before;
    private final Runnable onClose;
    private int at;
    private long addressBytes = 8;
    private boolean closed;

    /** Supplies the previous value of a change. */
    @FunctionalInterface
    interface PreviousValues {
        byte @Nullable [] of(Change change);
    }

    ListRevisionChanges(List<Change> changes, PreviousValues before, Runnable onClose) {
        this.onClose = onClose;
        this.changes = changes;
        this.before = before;
    }

    @Override
    public @Nullable Change next() {
        assertThat(closed).as("read after close").isFalse();
        return at == changes.size() ? null : changes.get(at++);
    }

    @Override
    public Retention retention() {
        return Retention.NONE;
    }

    @Override
    public long addressBytes() {
        return addressBytes;
    }

    @Override
    public void dropAddresses() {
        addressBytes = 0;
    }

    @Override
    public void restart() {
        at = 0;
    }

    @Override
    public int previousLength(Change change) {
        byte[] previous = before.of(change);
        return previous == null ? -1 : previous.length;
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        return before.of(change);
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            onClose.run();
        }
    }
}
