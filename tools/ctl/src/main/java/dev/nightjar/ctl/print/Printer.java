/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetResponse;
import dev.nightjar.proto.etcdserverpb.AuthRoleListResponse;
import dev.nightjar.proto.etcdserverpb.AuthStatusResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserGetResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserListResponse;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeResponse;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.MemberAddResponse;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.AddReplicaResponse;
import dev.nightjar.proto.v1.DescribeStandbyResponse;
import dev.nightjar.proto.v1.DescribeUsageResponse;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListWatchersResponse;
import dev.nightjar.proto.v1.Problem;
import dev.nightjar.proto.v1.PromoteStandbyResponse;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.util.Iterator;
import java.util.List;
import java.util.Set;

/**
 * Prints responses in one output format. Not thread-safe.
 *
 * <p>By default a response is passed to {@link #print(Message)}, which suffices for formats that encode any protobuf
 * message. {@link OutputFormat} lists the kinds of response that each format supports; the methods for other kinds must
 * not be called.
 */
public abstract class Printer {

    /** The groups of responses for which a format declares support. */
    public enum Kind {
        KV,
        LISTING,
        SUBSCRIPTION,
        LEASE,
        ALARM,
        /** Roles, and changes to users or roles. */
        ROLE,
        /** Users and the authentication status. */
        USER,
        MEMBER_LIST,
        /** Membership changes, leadership transfers and downgrades. */
        CLUSTER_CHANGE,
        ENDPOINT,
        WATCHERS,
        USAGE,
        STANDBY
    }

    /** The result of one endpoint's health check; {@code error} is empty if it is healthy. */
    public record EndpointHealth(String endpoint, boolean healthy, long tookNanos, String error) {}

    /** The Status response of one endpoint. The Nightjar version is empty if it is unknown. */
    public record EndpointStatus(
            String endpoint,
            StatusResponse status,
            boolean readReplica,
            String nightjarVersion,
            List<Problem> problems) {}

    /** The HashKV response of one endpoint. */
    public record EndpointHashKv(String endpoint, HashKVResponse hash) {}

    final Output output;

    Printer(Output output) {
        this.output = output;
    }

    /** Prints a response that has no dedicated layout in this format. */
    void print(Message response) {
        throw new UnsupportedOperationException(response.getDescriptorForType().getName());
    }

    public final void range(RangeResponse response) {
        range(response.toBuilder().clearKvs().build(), response.getKvsList().iterator());
    }

    /** Prints a range of any size, given a response without its key-values. */
    public void range(RangeResponse summary, Iterator<KeyValue> kvs) {
        throw new UnsupportedOperationException("range");
    }

    /** Prints a part of a listing, one entry per line, and flushes it. */
    public void listing(List<ListEntry> entries) {
        throw new UnsupportedOperationException("listing");
    }

    public void put(PutResponse response) {
        print(response);
    }

    public void delete(DeleteRangeResponse response) {
        print(response);
    }

    public void txn(TxnResponse response) {
        print(response);
    }

    public void watch(WatchResponse response) {
        print(response);
    }

    public void subscription(SubscribeResponse response) {
        throw new UnsupportedOperationException();
    }

    public void alarms(AlarmResponse response) {
        print(response);
    }

    /** Prints a MemberList response. The simple and table formats also mark the members with the given IDs. */
    public void memberList(MemberListResponse response, Set<Long> readReplicas) {
        print(response);
    }

    /** Prints a MemberAdd response, given the new member's name and its unparsed peer URLs. */
    public void memberAdd(String name, String peerUrls, MemberAddResponse response) {
        print(response);
    }

    /** Prints an AddReplica response, given the new replica's name and its unparsed peer URLs. */
    public void replicaAdd(String name, String peerUrls, AddReplicaResponse response) {
        print(response);
    }

    /** Prints the response to any other membership change. The simple format prints {@code confirmation} instead. */
    public void memberChange(String confirmation, Message response) {
        print(response);
    }

    /** Prints a MoveLeader or Downgrade response. The simple format prints {@code confirmation} instead. */
    public void clusterChange(String confirmation, Message response) {
        print(response);
    }

    public void leaseGrant(LeaseGrantResponse response) {
        print(response);
    }

    public void leaseRevoke(long lease, LeaseRevokeResponse response) {
        print(response);
    }

    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean keys) {
        print(response);
    }

    public void leaseList(LeaseLeasesResponse response) {
        print(response);
    }

    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        print(response);
    }

    /** Reports that a lease can no longer be renewed. Only the simple format prints anything. */
    public void leaseExpired(long lease) {}

    /** Prints the response to a user or role change. The simple format prints {@code confirmation} instead. */
    public void authChange(ByteString confirmation, Message response) {
        print(response);
    }

    public void roleGet(String name, AuthRoleGetResponse response) {
        print(response);
    }

    public void roleList(AuthRoleListResponse response) {
        print(response);
    }

    public void authStatus(AuthStatusResponse response) {
        print(response);
    }

    public void userGet(String name, AuthUserGetResponse response) {
        print(response);
    }

    public void userList(AuthUserListResponse response) {
        print(response);
    }

    public void endpointHealth(List<EndpointHealth> endpoints) {
        throw new UnsupportedOperationException();
    }

    public void endpointStatus(List<EndpointStatus> endpoints) {
        throw new UnsupportedOperationException();
    }

    public void endpointHashKv(List<EndpointHashKv> endpoints) {
        throw new UnsupportedOperationException();
    }

    public void watchers(String endpoint, ListWatchersResponse response) {
        print(response);
    }

    public void usage(DescribeUsageResponse response) {
        print(response);
    }

    public void standby(DescribeStandbyResponse response) {
        print(response);
    }

    public void promotion(PromoteStandbyResponse response) {
        print(response);
    }
}
