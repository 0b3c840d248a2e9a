/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.formats.snapshot.BackupRecord.Kind;
import dev.nightjar.mvcc.PinnedHistory;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.hash.EtcdRecord;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.lease.Lease;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A store at one point in time as records: its uncompacted history, and then its leases, users and roles. It delays
 * compaction until it is closed. One thread reads, and any may close it.
 */
public final class BaseRecords implements BackupRecord.Cursor, AutoCloseable {
    private final PinnedHistory history;
    private final Iterator<BackupRecord> metadata;

    @GuardedBy("this")
    private final PinnedHistory.Cursor changes;

    @GuardedBy("this")
    private Iterator<EtcdRecord> batch = Collections.emptyIterator();

    private volatile boolean closed;

    private record Captured(PinnedHistory history, Lease[] leases, AuthSnapshot auth) {}

    private BaseRecords(Captured state) {
        history = state.history;
        changes = history.cursor();
        metadata = Stream.concat(
                        StoredLease.copyOf(state.leases).stream().map(BaseRecords::leaseRecord),
                        authRecords(state.auth).stream())
                .iterator();
    }

    /** Captures the published state. Briefly blocks the apply thread, and must not be called on it. */
    public static BaseRecords take(StoreReader store, Registries registries) {
        return new BaseRecords(store.betweenBatches(() -> new Captured(
                PinnedHistory.of(store),
                registries.lessor().all().toArray(Lease[]::new),
                registries.auth().view().snapshot())));
    }

    private static BackupRecord leaseRecord(StoredLease lease) {
        byte[] id = ByteBuffer.allocate(Long.BYTES).putLong(lease.id()).array();
        return record(Kind.LEASE, id, lease.encode());
    }

    private static List<BackupRecord> authRecords(AuthSnapshot auth) {
        List<BackupRecord> records = new ArrayList<>();
        auth.users()
                .forEach(user -> records.add(record(Kind.USER, user.getName().toByteArray(), user.toByteArray())));
        auth.roles()
                .forEach(role -> records.add(record(Kind.ROLE, role.getName().toByteArray(), role.toByteArray())));
        ByteBuffer settings = ByteBuffer.allocate(HistoryDigest.AUTH_BYTES)
                .put((byte) (auth.enabled() ? 1 : 0))
                .putLong(auth.revision());
        records.add(record(Kind.AUTH, BackupRecord.EMPTY, settings.array()));
        return records;
    }

    private static BackupRecord record(Kind kind, byte[] key, byte[] value) {
        return new BackupRecord(kind, 0, 0, Stamp.NONE, key, value);
    }

    public FrameInfo position() {
        return history.position();
    }

    /** @throws CancellationException if it has been closed */
    @Override
    public synchronized @Nullable BackupRecord next() throws IOException {
        while (!closed && !batch.hasNext()) {
            List<EtcdRecord> next = changes.next();
            if (next == null) {
                return metadata.hasNext() ? metadata.next() : null;
            }
            batch = next.iterator();
        }
        if (closed) {
            throw new CancellationException();
        }
        EtcdRecord change = batch.next();
        EtcdRecord.RevisionKey key = EtcdRecord.RevisionKey.parse(change.key());
        byte[] value = new byte[change.valueLength()];
        change.writeValue(value, 0);
        Kind kind = key.tombstone() ? Kind.DELETE : value.length == 0 ? Kind.RAISE : Kind.PUT;
        return new BackupRecord(
                kind, key.revision(), (int) key.sub(), history.stampOf(change), BackupRecord.EMPTY, value);
    }

    /** Returns what this base keeps from being reclaimed. */
    public Retention retention() {
        return history.retention();
    }

    public boolean isClosed() {
        return closed;
    }

    /** Idempotent. */
    @Override
    public void close() {
        closed = true; // first, because a reader may skip many superseded changes under the lock
        synchronized (this) {
            history.close();
        }
    }
}
