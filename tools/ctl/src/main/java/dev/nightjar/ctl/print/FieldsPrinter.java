/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.nightjar.cli.text.Numbers;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetResponse;
import dev.nightjar.proto.etcdserverpb.AuthRoleListResponse;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeResponse;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.ListWatchersResponse;
import dev.nightjar.proto.v1.StreamInfo;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.WatcherInfo;
import dev.nightjar.proto.v1.WatcherTotals;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The {@code fields} format: one {@code "Name" : value} line per field. */
final class FieldsPrinter extends Printer {

    private final boolean hex;

    FieldsPrinter(Output output, boolean hex) {
        super(output);
        this.hex = hex;
    }

    @Override
    public void range(RangeResponse response, Iterator<KeyValue> kvs) {
        header(response.getHeader());
        kvs.forEachRemaining(kv -> keyValue("", kv));
        field("More", Boolean.toString(response.getMore()));
        field("Count", Long.toString(response.getCount()));
    }

    @Override
    public void put(PutResponse response) {
        header(response.getHeader());
        if (response.hasPrevKv()) {
            keyValue("Prev", response.getPrevKv());
        }
    }

    @Override
    public void delete(DeleteRangeResponse response) {
        header(response.getHeader());
        field("Deleted", Long.toString(response.getDeleted()));
        response.getPrevKvsList().forEach(kv -> keyValue("Prev", kv));
    }

    @Override
    public void txn(TxnResponse response) {
        header(response.getHeader());
        field("Succeeded", Boolean.toString(response.getSucceeded()));
        for (ResponseOp operation : response.getResponsesList()) {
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
        header(response.getHeader());
        response.getEventsList().forEach(this::event);
        output.flush();
    }

    @Override
    public void subscription(SubscribeResponse response) {
        field("Kind", response.getKindCase().name());
        if (response.hasReset()) {
            field("Reason", response.getReset().getReason().name());
        }
        Formats.keyValues(response).forEach(kv -> keyValue("", kv));
        Formats.events(response).forEach(this::event);
        field("ResumeRevision", Long.toString(response.getResumeRevision()));
        if (!response.getResumeToken().isEmpty()) {
            field("ResumeToken", Quoted.of(response.getResumeToken()));
        }
        output.flush();
    }

    private void event(Event event) {
        field("Type", Formats.eventType(event));
        if (event.hasPrevKv()) {
            keyValue("Prev", event.getPrevKv());
        }
        keyValue("", event.getKv());
    }

    @Override
    public void memberList(MemberListResponse response, Set<Long> readReplicas) {
        header(response.getHeader());
        for (Member member : response.getMembersList()) {
            field("ID", id(member.getID()));
            field("Name", Quoted.of(member.getName()));
            member.getPeerURLsList().forEach(url -> field("PeerURL", Quoted.of(url)));
            member.getClientURLsList().forEach(url -> field("ClientURL", Quoted.of(url)));
            field("IsLearner", Boolean.toString(member.getIsLearner()));
            output.line("");
        }
    }

    @Override
    public void alarms(AlarmResponse response) {
        header(response.getHeader());
        for (AlarmMember alarm : response.getAlarmsList()) {
            field("MemberID", id(alarm.getMemberID()));
            field("AlarmType", Formats.alarmType(alarm));
            output.line("");
        }
    }

    @Override
    public void endpointHashKv(List<EndpointHashKv> endpoints) {
        for (EndpointHashKv endpoint : endpoints) {
            header(endpoint.hash().getHeader());
            field("Endpoint", Quoted.of(endpoint.endpoint()));
            field("Hash", Integer.toUnsignedString(endpoint.hash().getHash()));
            field("HashRevision", Long.toString(endpoint.hash().getHashRevision()));
            output.line("");
        }
    }

    @Override
    public void endpointHealth(List<EndpointHealth> endpoints) {
        for (EndpointHealth endpoint : endpoints) {
            field("Endpoint", Quoted.of(endpoint.endpoint()));
            field("Health", Boolean.toString(endpoint.healthy()));
            field("Took", TableRows.took(endpoint));
            field("Error", endpoint.error());
            output.line("");
        }
    }

    @Override
    public void endpointStatus(List<EndpointStatus> endpoints) {
        for (EndpointStatus endpoint : endpoints) {
            StatusResponse status = endpoint.status();
            header(status.getHeader());
            field("Version", Quoted.of(status.getVersion()));
            field("StorageVersion", Quoted.of(status.getStorageVersion()));
            field("DBSize", Long.toString(status.getDbSize()));
            field("DBSizeInUse", Long.toString(status.getDbSizeInUse()));
            field("DBSizeQuota", Long.toString(status.getDbSizeQuota()));
            field("Leader", Long.toUnsignedString(status.getLeader()));
            field("IsLearner", Boolean.toString(status.getIsLearner()));
            field("RaftIndex", Long.toUnsignedString(status.getRaftIndex()));
            field("RaftAppliedIndex", Long.toUnsignedString(status.getRaftAppliedIndex()));
            field("Errors", "[" + String.join(" ", status.getErrorsList()) + "]");
            field("Endpoint", Quoted.of(endpoint.endpoint()));
            field("DowngradeTargetVersion", Quoted.of(status.getDowngradeInfo().getTargetVersion()));
            field("DowngradeEnabled", Boolean.toString(status.getDowngradeInfo().getEnabled()));
            if (!endpoint.nightjarVersion().isEmpty()) {
                field("NightjarVersion", Quoted.of(endpoint.nightjarVersion()));
            }
            output.line("");
        }
    }

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        header(response.getHeader());
        field("ID", lease(response.getID()));
        field("TTL", Long.toString(response.getTTL()));
    }

    @Override
    public void leaseRevoke(long lease, LeaseRevokeResponse response) {
        header(response.getHeader());
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean keys) {
        header(response.getHeader());
        field("ID", lease(response.getID()));
        field("TTL", Long.toString(response.getTTL()));
        field("GrantedTTL", Long.toString(response.getGrantedTTL()));
        response.getKeysList().forEach(key -> field("Key", Quoted.of(key)));
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        header(response.getHeader());
        response.getLeasesList().forEach(lease -> field("ID", lease(lease.getID())));
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        header(response.getHeader());
        field("ID", lease(response.getID()));
        field("TTL", Long.toString(response.getTTL()));
        output.flush();
    }

    @Override
    public void authChange(ByteString confirmation, Message response) {
        FieldDescriptor header = response.getDescriptorForType().findFieldByName("header");
        header((ResponseHeader) response.getField(header));
    }

    @Override
    public void roleGet(String name, AuthRoleGetResponse response) {
        header(response.getHeader());
        for (Permission permission : response.getPermList()) {
            field("PermType", " " + permission.getPermType().name()); // etcdctl prints two spaces here
            field("Key", Quoted.of(permission.getKey()));
            field("RangeEnd", Quoted.of(permission.getRangeEnd()));
        }
    }

    @Override
    public void roleList(AuthRoleListResponse response) {
        header(response.getHeader());
        output.line("\"Roles\" :"
                + response.getRolesList().stream()
                        .map(role -> " " + Quoted.of(role))
                        .collect(Collectors.joining()));
    }

    @Override
    public void watchers(String endpoint, ListWatchersResponse response) {
        WatcherTotals totals = response.getTotals();
        field("Endpoint", Quoted.of(endpoint));
        field("MemberID", id(response.getMemberId()));
        field("Revision", Long.toString(response.getRevision()));
        field("TotalStreams", Long.toString(totals.getStreams()));
        field("TotalWatchers", Long.toString(totals.getWatchers()));
        field("TotalUnsynced", Long.toString(totals.getUnsynced()));
        field("TotalVictims", Long.toString(totals.getVictims()));
        field("TotalQueuedBytes", Long.toString(totals.getQueuedBytes()));
        output.line("");
        response.getStreamsList().forEach(this::stream);
        response.getWatchersList().forEach(this::watcher);
    }

    private void stream(StreamInfo stream) {
        field("StreamID", Long.toString(stream.getId()));
        field("Client", Quoted.of(stream.getClient()));
        field("User", Quoted.of(stream.getUser()));
        field("Subscription", Boolean.toString(stream.getSubscription()));
        field("Watchers", Long.toString(stream.getWatchers()));
        field("Lagging", Long.toString(stream.getLagging()));
        field("QueuedBytes", Long.toString(stream.getQueuedBytes()));
        field("Writable", Boolean.toString(stream.getWritable()));
        output.line("");
    }

    private void watcher(WatcherInfo watcher) {
        field("WatchID", Long.toString(watcher.getWatchId()));
        field("StreamID", Long.toString(watcher.getStreamId()));
        watcher.getRangesList().forEach(range -> {
            field("Key", Quoted.of(range.getKey()));
            field("RangeEnd", Quoted.of(range.getRangeEnd()));
        });
        field("Truncated", Boolean.toString(watcher.getTruncated()));
        field("State", watcher.getState().name());
        field("NextRevision", Long.toString(watcher.getNextRevision()));
        field("Lag", Long.toString(watcher.getLag()));
        watcher.getOptionsList().forEach(option -> field("Option", Quoted.of(option)));
        output.line("");
    }

    private void header(ResponseHeader header) {
        field("ClusterID", id(header.getClusterId()));
        field("MemberID", id(header.getMemberId()));
        if (header.getRevision() != 0) {
            field("Revision", Long.toString(header.getRevision()));
        }
        field("RaftTerm", Long.toUnsignedString(header.getRaftTerm()));
    }

    private void keyValue(String prefix, KeyValue kv) {
        field(prefix + "Key", Quoted.of(kv.getKey()));
        field(prefix + "CreateRevision", Long.toString(kv.getCreateRevision()));
        field(prefix + "ModRevision", Long.toString(kv.getModRevision()));
        field(prefix + "Version", Long.toString(kv.getVersion()));
        field(prefix + "Value", Quoted.of(kv.getValue()));
        field(prefix + "Lease", lease(kv.getLease()));
    }

    private String lease(long id) {
        return hex ? Numbers.leaseId(id) : Long.toString(id);
    }

    private String id(long id) {
        return hex ? Formats.hexId(id) : Long.toUnsignedString(id);
    }

    private void field(String name, String value) {
        output.line(ByteString.copyFromUtf8("\"" + name + "\" : " + value));
    }
}
