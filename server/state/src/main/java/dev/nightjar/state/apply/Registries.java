/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.state.auth.AuthStore;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.auth.RequestPermissions;
import dev.nightjar.state.cluster.AlarmRegistry;
import dev.nightjar.state.cluster.ClusterVersion;
import dev.nightjar.state.cluster.EpochRegistry;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.state.lease.Lessor;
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
    public Registries(StoreWriter store, LeaseTable leases, LoginListener logins) {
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
