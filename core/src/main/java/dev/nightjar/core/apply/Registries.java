/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.core.auth.AuthRegistry;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.auth.LoginObserver;
import dev.nightjar.core.auth.RequestPermissions;
import dev.nightjar.core.cluster.AlarmRegistry;
import dev.nightjar.core.cluster.ClusterVersion;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.MvccStore;
import java.util.Collections;
import java.util.NavigableSet;

/** The replicated state beside the keys. */
public record Registries(
        MemberRegistry members, AlarmRegistry alarms, ClusterVersion version, Lessor lessor, AuthRegistry auth) {

    /**
     * Reads what the store holds.
     *
     * @param leases that the store was opened with
     * @param logins is told whose tokens are good
     */
    public Registries(MvccStore store, LeaseTable leases, LoginObserver logins) {
        this(
                new MemberRegistry(store),
                new AlarmRegistry(store),
                new ClusterVersion(store),
                new Lessor(store, leases),
                new AuthRegistry(store, logins));
    }

    /**
     * Reads everything again, after the store was replaced by a snapshot. Users and roles come last, so that their
     * rights hold when keys and leases are there.
     *
     * @param leases that the store now keeps
     */
    void reload(LeaseTable leases) {
        lessor.reload(leases);
        members.reload();
        alarms.reload();
        version.reload();
        auth.reload();
    }

    /** What a caller may do now. */
    public RequestPermissions permissions(Caller caller) {
        return permissions(auth.view(), caller);
    }

    /** What a caller may do according to the view in which it was authenticated. */
    public RequestPermissions permissions(AuthView view, Caller caller) {
        return new RequestPermissions(view, caller, this::keysOf);
    }

    private NavigableSet<byte[]> keysOf(long leaseId) {
        Lease lease = lessor.find(leaseId);
        return lease == null ? Collections.emptyNavigableSet() : lease.keys();
    }
}
