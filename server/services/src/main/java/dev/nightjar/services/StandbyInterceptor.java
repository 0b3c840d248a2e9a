/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.state.ApiError;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Status;
import java.util.Set;

/** Rejects calls to a standby that has no data yet, and names its source in the error for a write. Thread-safe. */
public final class StandbyInterceptor {

    /**
     * The methods that are allowed before the standby has data. The source's users have not been copied yet either, so
     * no call may start that could reveal the source's data later.
     */
    private static final Set<String> BOOTSTRAP_METHODS = Set.of(
            "etcdserverpb.Auth/Authenticate",
            "etcdserverpb.Cluster/MemberList",
            "etcdserverpb.Maintenance/Status",
            "nightjar.v1.Admin/DescribeCluster",
            "nightjar.v1.Admin/DescribeHealth",
            "nightjar.v1.Admin/DescribeStandby",
            "nightjar.v1.Admin/DescribeVersion");

    private final StandbyRegistry standby;

    public StandbyInterceptor(StandbyRegistry standby) {
        this.standby = standby;
    }

    /** @param method the full name */
    public RawHandler intercept(String method, RawHandler next) {
        return (call, headers) -> {
            if (!standby.isReadOnly()) {
                return next.start(call, headers);
            }
            if (standby.isBootstrapping() && !BOOTSTRAP_METHODS.contains(method)) {
                call.finish(Statuses.status(ApiError.STANDBY_BOOTSTRAPPING));
                return RawCall.Listener.NOOP;
            }
            return next.start(new StandbyCall(call), headers);
        };
    }

    private final class StandbyCall extends ForwardingCall {

        StandbyCall(RawCall call) {
            super(call);
        }

        @Override
        public void finish(Status status) {
            String text = ApiError.STANDBY.text();
            super.finish(
                    text.equals(status.getDescription())
                            ? status.withDescription(
                                    text + " of " + standby.state().getStatus().getSource())
                            : status);
        }

        @Override
        protected void onClose(Status status) {
            // holds nothing
        }
    }
}
