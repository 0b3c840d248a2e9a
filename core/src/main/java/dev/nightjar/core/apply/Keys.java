/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.WriteTxn;
import dev.nightjar.core.mvcc.WriteTxn.DeleteResult;
import java.nio.ByteBuffer;

/**
 * The keys and what every change of them has to tell: the leases that keys are attached to, and the counts. Apply
 * thread.
 *
 * @param growth what the entry under way may still write
 */
record Keys(MvccStore store, Lessor lessor, OperationCounts counts, EntryGrowth growth) {

    /** Whether a put may name this lease; zero stands for none. */
    boolean hasLease(long id) {
        return id == 0 || lessor.find(id) != null;
    }

    void put(WriteTxn txn, byte[] key, ByteBuffer value, long lease) {
        txn.put(key, value, lease);
        lessor.moved(key, txn.previousLease(), lease);
        counts.put(key.length + (long) value.remaining());
    }

    DeleteResult delete(WriteTxn txn, byte[] key, byte[] end) {
        DeleteResult deleted = txn.delete(key, end);
        if (deleted.hadLeases()) {
            deleted.forEach(gone -> lessor.moved(gone.key(), gone.lease(), 0));
        }
        counts.delete();
        return deleted;
    }
}
