/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.backup;

import dev.nightjar.api.etcdserverpb.AlarmMember;
import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.auth.AuthContent;
import dev.nightjar.core.bbolt.MalformedDatabaseException;
import dev.nightjar.core.mvcc.MvccStore;
import java.io.IOException;

/**
 * The state beside the keys in a store that is being restored. The thread that restores it; nobody else knows it yet.
 */
public final class RestoredState {

    /** Leases come in any number: a frame has some. */
    private static final long FRAME_BYTES = 1 << 20;

    /** More than a lease can last: where the lease clock begins, so that some of a lease's time may have gone by. */
    private static final long CLOCK_SECONDS = 10_000_000_000L;

    private final MvccStore store;
    private final Registries registries;
    private final long index;
    private final long term;

    /**
     * @param registries of the store
     * @param index of the log's entry, and its term, after which the state is what is restored
     */
    public RestoredState(MvccStore store, Registries registries, long index, long term) {
        this.store = store;
        this.registries = registries;
        this.index = index;
        this.term = term;
    }

    void raise(long revision) {
        if (revision != 0) {
            store.putRaisedRevision(revision);
        }
    }

    void lease(byte[] lease) throws IOException {
        StoredLease stored = StoredLease.parse(lease);
        long id = stored.id();
        long ttl = stored.ttlSeconds();
        if (id == 0 || ttl <= 0 || ttl > CLOCK_SECONDS) {
            throw new MalformedDatabaseException(
                    "the file is damaged: lease " + Long.toHexString(id) + " lasts " + ttl + " seconds");
        }
        registries.lessor().clock(1000 * CLOCK_SECONDS);
        long gone = ttl - stored.remainingSeconds();
        registries.lessor().grant(id, ttl, 1000 * (CLOCK_SECONDS - gone));
        if (store.uncommittedBytes() >= FRAME_BYTES) {
            commit();
        }
    }

    void alarm(byte[] alarm) throws IOException {
        AlarmMember raised = ProtoParser.parse(AlarmMember.parser(), alarm);
        var _ = registries
                .alarms()
                .apply(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setMemberID(raised.getMemberID())
                        .setAlarm(raised.getAlarm())
                        .build());
    }

    void auth(AuthContent content) {
        registries.auth().restore(content);
    }

    /** The members of the new cluster take the place of those that the backup knows. */
    public void member(Member member) {
        registries.members().set(member);
    }

    /** Writes what has been restored so far. */
    public void commit() {
        var _ = store.commit(index, term);
        store.publish();
    }
}
