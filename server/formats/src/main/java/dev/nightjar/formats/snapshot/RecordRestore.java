/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.formats.snapshot.StoreRestore.RestoredState;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.mvcc.offline.HistoryWriter;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.auth.AuthSnapshot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/** Restores a store from the records of a continuous backup. Leases start again with their full TTL. */
public final class RecordRestore implements RestoreSource {
    private final BackupRecord.Cursor records;
    private final LongSupplier compactedRevision;
    private final RevisionTimes.Restore times = new RevisionTimes.Restore();

    private final Map<Long, Long> leaseTtls = new HashMap<>();
    private final Map<byte[], User> users = new TreeMap<>(Arrays::compareUnsigned);
    private final Map<byte[], Role> roles = new TreeMap<>(Arrays::compareUnsigned);
    private boolean authEnabled;
    private long authRevision = 1;
    private long raisedRevision;

    /**
     * @param records with each revision once, in order
     * @param compactedRevision as of the records that have been read; -1 for none
     */
    public RecordRestore(BackupRecord.Cursor records, LongSupplier compactedRevision) {
        this.records = records;
        this.compactedRevision = compactedRevision;
    }

    @Override
    public void writeHistory(RecordStore target, long revisionBump) throws IOException {
        try (HistoryWriter writer = new HistoryWriter(target, compactedRevision)) {
            for (BackupRecord record = records.next(); record != null; record = records.next()) {
                apply(record, writer);
            }
            long compacted = compactedRevision.getAsLong();
            long revision = Math.max(writer.revision(), Math.max(raisedRevision, compacted));
            if (revision > MvccStore.MAX_REVISION - revisionBump) {
                throw new IOException("the bumped revision exceeds the maximum of " + MvccStore.MAX_REVISION);
            }
            if (revisionBump > 0) {
                revision += revisionBump;
                raisedRevision = revision;
            }
            times.addEmpty(revision);
            writer.end(revision, raisedRevision == 0 ? compacted : Math.max(compacted, raisedRevision));
        }
    }

    private void apply(BackupRecord record, HistoryWriter writer) throws IOException {
        switch (record.kind()) {
            case PUT, DELETE -> write(record, writer);
            case RAISE -> {
                raisedRevision = record.revision();
                times.addEmpty(raisedRevision);
            }
            case LEASE -> {
                long id = ByteBuffer.wrap(record.key()).getLong();
                if (record.value().length == 0) {
                    leaseTtls.remove(id);
                } else {
                    leaseTtls.put(id, StoredLease.parse(record.value()).ttlSeconds());
                }
            }
            case USER -> update(users, record, User.parser());
            case ROLE -> update(roles, record, Role.parser());
            case AUTH -> {
                ByteBuffer settings = ByteBuffer.wrap(record.value());
                authEnabled = settings.get() != 0;
                authRevision = settings.getLong();
            }
        }
    }

    private void write(BackupRecord record, HistoryWriter writer) throws IOException {
        KeyValue change = ProtoParser.parse(KeyValue.parser(), record.value());
        writer.setStamp(record.stamp());
        times.add(record.revision(), record.stamp().millis());
        if (record.kind() == BackupRecord.Kind.PUT) {
            writer.put(record.revision(), record.sub(), change);
        } else {
            writer.delete(record.revision(), record.sub(), change.getKey().toByteArray());
        }
    }

    private static <T extends Message> void update(Map<byte[], T> table, BackupRecord record, Parser<T> parser)
            throws IOException {
        if (record.value().length == 0) {
            table.remove(record.key());
        } else {
            table.put(record.key(), ProtoParser.parse(parser, record.value()));
        }
    }

    @Override
    public void writeMetadata(RestoredState target) throws IOException {
        if (raisedRevision != 0) {
            target.store.putRaisedRevision(raisedRevision);
        }
        times.writeTo(target.store);
        for (var leases = leaseTtls.entrySet().iterator(); leases.hasNext(); leases.remove()) {
            Map.Entry<Long, Long> lease = leases.next();
            target.restoreLease(new StoredLease(lease.getKey(), lease.getValue()));
        }
        target.registries
                .auth()
                .restore(new AuthSnapshot(
                        authEnabled, authRevision, List.copyOf(users.values()), List.copyOf(roles.values())));
    }
}
