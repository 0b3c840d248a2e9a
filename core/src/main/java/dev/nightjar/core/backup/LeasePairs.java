/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.backup;

import dev.nightjar.core.bbolt.Bucket;
import dev.nightjar.core.bbolt.Pair;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The leases of one moment as etcd writes them, in order of their ids. There may be a million, so only references and
 * times are kept. Any thread.
 */
final class LeasePairs {

    private static final int AT_ONCE = 256;

    private final Lease[] leases;
    private final long[] remainingSeconds;

    /** @param leases taken over */
    LeasePairs(Lease[] leases, Lessor lessor) {
        this.leases = leases;
        this.remainingSeconds = new long[leases.length];
        Arrays.sort(leases, (a, b) -> Long.compareUnsigned(a.id(), b.id()));
        for (int i = 0; i < leases.length; i++) {
            Lease lease = leases[i];
            long left = lessor.remainingMillis(lease);
            remainingSeconds[i] = Math.clamp(Math.ceilDiv(left, 1000), 1, Math.max(1, lease.ttlSeconds()));
        }
    }

    Bucket.Walk walk() {
        return new Bucket.Walk() {
            private int next;

            @Override
            public @Nullable List<Pair> next() {
                if (next == leases.length) {
                    return null;
                }
                List<Pair> some = new ArrayList<>(AT_ONCE);
                for (int end = Math.min(leases.length, next + AT_ONCE); next < end; next++) {
                    some.add(new StoredLease(leases[next].id(), leases[next].ttlSeconds(), remainingSeconds[next])
                            .pair());
                }
                return some;
            }
        };
    }
}
