/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.cli.text.Numbers;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetResponse;
import dev.nightjar.proto.etcdserverpb.AuthRoleListResponse;
import dev.nightjar.proto.etcdserverpb.AuthStatusResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserGetResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserListResponse;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeResponse;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddResponse;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.AddReplicaResponse;
import dev.nightjar.proto.v1.DescribeStandbyResponse;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.MemberInfo;
import dev.nightjar.proto.v1.PromoteStandbyResponse;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The {@code simple} format, which is the default. */
public final class SimplePrinter extends Printer {

    private static final ByteString SPACE = ByteString.copyFromUtf8(" ");

    private final boolean hex;
    private final boolean valuesOnly;

    /**
     * Creates a printer.
     *
     * @param valuesOnly whether to omit the keys of range responses
     */
    public SimplePrinter(Output output, boolean hex, boolean valuesOnly) {
        super(output);
        this.hex = hex;
        this.valuesOnly = valuesOnly;
    }

    @Override
    public void range(RangeResponse response, Iterator<KeyValue> kvs) {
        kvs.forEachRemaining(kv -> keyValue(kv, valuesOnly));
    }

    @Override
    public void listing(List<ListEntry> entries) {
        entries.forEach(entry ->
                output.line(hex ? bytes(entry.getKey()) : ByteString.copyFromUtf8(Quoted.ifNeeded(entry.getKey()))));
        output.flush();
    }

    @Override
    public void put(PutResponse response) {
        output.line("OK");
        if (response.hasPrevKv()) {
            keyValue(response.getPrevKv(), false);
        }
    }

    @Override
    public void delete(DeleteRangeResponse response) {
        output.line(Long.toString(response.getDeleted()));
        response.getPrevKvsList().forEach(kv -> keyValue(kv, false));
    }

    @Override
    public void txn(TxnResponse response) {
        output.line(response.getSucceeded() ? "SUCCESS" : "FAILURE");
        for (ResponseOp operation : response.getResponsesList()) {
            output.line("");
            switch (operation.getResponseCase()) {
                case RESPONSE_RANGE -> range(operation.getResponseRange());
                case RESPONSE_PUT -> put(operation.getResponsePut());
                case RESPONSE_DELETE_RANGE -> delete(operation.getResponseDeleteRange());
                case RESPONSE_TXN -> txn(operation.getResponseTxn());
                case RESPONSE_NOT_SET -> {}
            }
        }
    }

    @Override
    public void watch(WatchResponse response) {
        response.getEventsList().forEach(this::event);
        output.flush();
    }

    @Override
    public void subscription(SubscribeResponse response) {
        long revision = response.getResumeRevision();
        switch (response.getKindCase()) {
            case RESET -> output.line("RESET " + response.getReset().getReason());
            case SNAPSHOT -> Formats.keyValues(response).forEach(kv -> keyValue(kv, false));
            case SYNCED -> output.line("SYNCED " + revision);
            case CHANGES -> {
                Formats.events(response).forEach(this::event);
                if (revision != 0) {
                    output.line("REVISION " + revision);
                }
            }
            case BOOKMARK -> output.line("BOOKMARK " + revision);
            case KIND_NOT_SET -> {}
        }
        output.flush();
    }

    private void event(Event event) {
        output.line(Formats.eventType(event));
        if (event.hasPrevKv()) {
            keyValue(event.getPrevKv(), false);
        }
        keyValue(event.getKv(), false);
    }

    @Override
    public void memberList(MemberListResponse response, Set<Long> readReplicas) {
        TableRows.members(response, readReplicas).forEach(row -> output.line(String.join(", ", row)));
    }

    /** Prints the new member's startup settings as shell variable assignments. */
    @Override
    public void memberAdd(String name, String peerUrls, MemberAddResponse response) {
        Member added = response.getMember();
        output.line("Member %16x added%sto cluster %16x"
                .formatted(
                        added.getID(),
                        added.getIsLearner() ? " as learner " : " ",
                        response.getHeader().getClusterId()));
        String all = response.getMembersList().stream()
                .flatMap(member -> member.getPeerURLsList().stream()
                        .map(url -> (member.getID() == added.getID() ? name : member.getName()) + "=" + url))
                .collect(Collectors.joining(","));
        startupSettings(name, all, peerUrls);
    }

    @Override
    public void replicaAdd(String name, String peerUrls, AddReplicaResponse response) {
        long id = response.getMember().getId();
        output.line("Member %16x added as read replica to cluster %16x".formatted(id, response.getClusterId()));
        String all = response.getMembersList().stream()
                .filter(member -> member.getId() == id
                        || (!member.getName().isEmpty() && member.getRole() != MemberInfo.Role.READ_REPLICA))
                .flatMap(member -> member.getPeerUrlsList().stream()
                        .map(url -> (member.getId() == id ? name : member.getName()) + "=" + url))
                .collect(Collectors.joining(","));
        startupSettings(name, all, peerUrls);
        output.line("ETCD_READ_REPLICA=\"true\"");
    }

    private void startupSettings(String name, String initialCluster, String peerUrls) {
        output.line("");
        output.line("ETCD_NAME=" + Quoted.of(name));
        output.line("ETCD_INITIAL_CLUSTER=" + Quoted.of(initialCluster));
        output.line("ETCD_INITIAL_ADVERTISE_PEER_URLS=" + Quoted.of(peerUrls));
        output.line("ETCD_INITIAL_CLUSTER_STATE=\"existing\"");
    }

    @Override
    public void memberChange(String confirmation, Message response) {
        output.line(confirmation);
    }

    @Override
    public void clusterChange(String confirmation, Message response) {
        output.line(confirmation);
    }

    @Override
    public void alarms(AlarmResponse response) {
        response.getAlarmsList().forEach(alarm -> output.line(Formats.alarm(alarm)));
    }

    @Override
    public void endpointHashKv(List<EndpointHashKv> endpoints) {
        endpoints.forEach(endpoint -> output.line(String.join(", ", TableRows.hashKv(endpoint))));
    }

    @Override
    public void endpointHealth(List<EndpointHealth> endpoints) {
        for (EndpointHealth endpoint : endpoints) {
            if (endpoint.healthy()) {
                output.line(endpoint.endpoint() + " is healthy: successfully committed proposal: took = "
                        + TableRows.took(endpoint));
            } else {
                output.errorLine(endpoint.endpoint() + " is unhealthy: failed to commit proposal: " + endpoint.error());
            }
        }
    }

    @Override
    public void endpointStatus(List<EndpointStatus> endpoints) {
        TableRows.statuses(endpoints).forEach(row -> output.line(String.join(", ", row)));
    }

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        output.line("lease " + Numbers.leaseId(response.getID()) + " granted with TTL(" + response.getTTL() + "s)");
    }

    @Override
    public void leaseRevoke(long lease, LeaseRevokeResponse response) {
        output.line("lease " + Numbers.leaseId(lease) + " revoked");
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean keys) {
        String lease = "lease " + Numbers.leaseId(response.getID());
        if (response.getTTL() == -1 && response.getGrantedTTL() == 0) {
            output.line(lease + " already expired");
            return;
        }
        ByteString line = ByteString.copyFromUtf8(
                lease + " granted with TTL(" + response.getGrantedTTL() + "s), remaining(" + response.getTTL() + "s)");
        output.line(keys ? line.concat(attached(response.getKeysList())) : line);
    }

    private static ByteString attached(List<ByteString> keys) {
        ByteString text = ByteString.copyFromUtf8(", attached keys([");
        for (int i = 0; i < keys.size(); i++) {
            text = text.concat(i == 0 ? ByteString.EMPTY : SPACE).concat(keys.get(i));
        }
        return text.concat(ByteString.copyFromUtf8("])"));
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        output.line("found " + response.getLeasesCount() + " leases");
        response.getLeasesList().forEach(lease -> output.line(Numbers.leaseId(lease.getID())));
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        output.line("lease " + Numbers.leaseId(response.getID()) + " keepalived with TTL(" + response.getTTL() + ")");
        output.flush();
    }

    @Override
    public void leaseExpired(long lease) {
        output.line("lease " + Numbers.leaseId(lease) + " expired or revoked.");
    }

    @Override
    public void authChange(ByteString confirmation, Message response) {
        output.line(confirmation);
    }

    @Override
    public void roleGet(String name, AuthRoleGetResponse response) {
        output.line("Role " + name);
        output.line("KV Read:");
        printPermissions(response.getPermList(), Permission.Type.WRITE);
        output.line("KV Write:");
        printPermissions(response.getPermList(), Permission.Type.READ);
    }

    private void printPermissions(List<Permission> permissions, Permission.Type excluded) {
        for (Permission permission : permissions) {
            if (permission.getPermType() != excluded) {
                output.line(Formats.utf8("\t").concat(permissionKeys(permission.getKey(), permission.getRangeEnd())));
            }
        }
    }

    private static ByteString permissionKeys(ByteString key, ByteString end) {
        if (end.isEmpty()) {
            return key;
        }
        ByteString range = Formats.keyRange(key, end);
        boolean prefix = !key.isEmpty() && KeyRange.prefixEnd(key).equals(end);
        return prefix ? range.concat(Formats.utf8(" (prefix ")).concat(key).concat(Formats.utf8(")")) : range;
    }

    @Override
    public void roleList(AuthRoleListResponse response) {
        response.getRolesList().forEach(output::line);
    }

    @Override
    public void authStatus(AuthStatusResponse response) {
        output.line("Authentication Status: " + response.getEnabled());
        output.line("AuthRevision: " + Long.toUnsignedString(response.getAuthRevision()));
    }

    @Override
    public void userGet(String name, AuthUserGetResponse response) {
        output.line("User: " + name);
        output.line("Roles:" + response.getRolesList().stream().map(" "::concat).collect(Collectors.joining()));
    }

    @Override
    public void userList(AuthUserListResponse response) {
        response.getUsersList().forEach(output::line);
    }

    @Override
    public void standby(DescribeStandbyResponse response) {
        StandbyText.status(response.getStandby()).forEach(output::line);
    }

    @Override
    public void promotion(PromoteStandbyResponse response) {
        StandbyText.promotion(response).forEach(output::line);
    }

    private void keyValue(KeyValue kv, boolean valueOnly) {
        if (!valueOnly) {
            output.line(bytes(kv.getKey()));
        }
        output.line(bytes(kv.getValue()));
    }

    private ByteString bytes(ByteString bytes) {
        return hex ? Formats.hexEscape(bytes) : bytes;
    }
}
