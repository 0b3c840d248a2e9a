/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.core.auth.AuthStore;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.auth.LoginListener;
import dev.nightjar.core.auth.RequestPermissions;
import dev.nightjar.core.cluster.AlarmRegistry;
import dev.nightjar.core.cluster.ClusterVersion;
import dev.nightjar.core.cluster.EpochRegistry;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.core.cluster.StandbyRegistry;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.MvccStore;
import java.util.Collections;
import java.util.NavigableSet;

/** The replicated state other than keys. */
public record Registries(
        MemberRegistry members,
        AlarmRegistry alarms,
        ClusterVersion version,
        Lessor lessor,
        AuthStore auth,
        EpochRegistry epochs,
        StandbyRegistry standby) {

    /**
     * Loads the state from the store.
     *
     * @param leases the table that the store was opened with
     * @param logins notified when tokens become valid or invalid
     */
    public Registries(MvccStore store, LeaseTable leases, LoginListener logins) {
        this(
                new MemberRegistry(store),
                new AlarmRegistry(store),
                new ClusterVersion(store),
                new Lessor(store, leases),
                new AuthStore(store, logins),
                new EpochRegistry(store),
                new StandbyRegistry(store));
    }

    /**
     * Reloads the state after a snapshot was installed. Auth comes last, so that the keys and leases exist by the time
     * the new permissions take effect.
     */
    void reload(LeaseTable leases) {
        lessor.reload(leases);
        members.reload();
        alarms.reload();
        version.reload();
        auth.reload();
    }

    /** Returns the caller's current permissions. */
    public RequestPermissions permissions(Caller caller) {
        return permissions(auth.view(), caller);
    }

    /** Returns the caller's permissions in the view that it was authenticated with. */
    public RequestPermissions permissions(AuthView view, Caller caller) {
        return new RequestPermissions(view, caller, this::keysOf);
    }

    private NavigableSet<byte[]> keysOf(long leaseId) {
        Lease lease = lessor.find(leaseId);
        return lease == null ? Collections.emptyNavigableSet() : lease.keys();
    }
}
