/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.gson.stream.JsonWriter;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.MemberAddResponse;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.DescribeUsageResponse;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListWatchersResponse;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.Set;

/** The {@code json} format: one JSON value per line. */
final class JsonPrinter extends Printer {

    private static final Set<String> ID_FIELDS = Set.of("cluster_id", "member_id", "ID");

    private final boolean hex;

    JsonPrinter(Output output, boolean hex) {
        super(output);
        this.hex = hex;
    }

    @Override
    void print(Message response) {
        print(json -> json.message(response));
    }

    @Override
    public void range(RangeResponse summary, Iterator<KeyValue> kvs) {
        print(json -> {
            json.writer().beginObject();
            json.fields(summary.toBuilder().clearMore().clearCount().build());
            json.array("kvs", kvs);
            json.fields(summary.toBuilder().clearHeader().build());
            json.writer().endObject();
        });
    }

    @Override
    public void listing(List<ListEntry> entries) {
        for (ListEntry entry : entries) {
            // An encoder for each line would take most of the time of a large listing.
            String key = Base64.getEncoder().encodeToString(entry.getKey().toByteArray());
            output.line("{\"key\":\"" + key + (entry.getFolder() ? "\",\"folder\":true}" : "\"}"));
        }
        output.flush();
    }

    @Override
    public void watch(WatchResponse response) {
        print(json -> {
            json.writer().beginObject();
            json.writer().name("Header");
            json.message(response.getHeader());
            json.writer().name("Events");
            if (response.getEventsCount() == 0) {
                json.writer().nullValue();
            } else {
                json.writer().beginArray();
                for (Event event : response.getEventsList()) {
                    json.message(event);
                }
                json.writer().endArray();
            }
            json.writer().name("CompactRevision").value(response.getCompactRevision());
            json.writer().name("Canceled").value(response.getCanceled());
            json.writer().name("Created").value(response.getCreated());
            json.writer().name("CancelReason");
            json.text(response.getCancelReason());
            json.writer().endObject();
        });
    }

    @Override
    public void subscription(SubscribeResponse response) {
        print(hex ? ID_FIELDS : Set.of(), json -> json.flatMessage(response));
    }

    @Override
    public void memberList(MemberListResponse response, Set<Long> readReplicas) {
        withIds(response);
    }

    @Override
    public void memberAdd(String name, String peerUrls, MemberAddResponse response) {
        withIds(response);
    }

    @Override
    public void memberChange(String confirmation, Message response) {
        withIds(response);
    }

    private void withIds(Message response) {
        Set<String> hexFields = hex ? ID_FIELDS : Set.of();
        print(hexFields, json -> json.message(response));
    }

    @Override
    public void endpointHealth(List<EndpointHealth> endpoints) {
        print(json -> {
            json.writer().beginArray();
            for (EndpointHealth endpoint : endpoints) {
                json.writer().beginObject();
                json.writer().name("endpoint");
                json.text(endpoint.endpoint());
                json.writer().name("health").value(endpoint.healthy());
                json.writer().name("took").value(TableRows.took(endpoint));
                if (!endpoint.error().isEmpty()) {
                    json.writer().name("error");
                    json.text(endpoint.error());
                }
                json.writer().endObject();
            }
            json.writer().endArray();
        });
    }

    @Override
    public void endpointHashKv(List<EndpointHashKv> endpoints) {
        print(json -> {
            if (endpoints.isEmpty()) {
                json.writer().nullValue();
                return;
            }
            json.writer().beginArray();
            for (EndpointHashKv endpoint : endpoints) {
                json.writer().beginObject();
                json.writer().name("Endpoint");
                json.text(endpoint.endpoint());
                json.writer().name("HashKV");
                json.message(endpoint.hash());
                json.writer().endObject();
            }
            json.writer().endArray();
        });
    }

    @Override
    public void endpointStatus(List<EndpointStatus> endpoints) {
        print(json -> {
            json.writer().beginArray();
            for (EndpointStatus endpoint : endpoints) {
                json.writer().beginObject();
                json.writer().name("Endpoint");
                json.text(endpoint.endpoint());
                json.writer().name("Status");
                json.message(endpoint.status());
                if (!endpoint.nightjarVersion().isEmpty()) {
                    json.writer().name("NightjarVersion");
                    json.text(endpoint.nightjarVersion());
                }
                json.writer().endObject();
            }
            json.writer().endArray();
        });
    }

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        lease(response.getHeader(), json -> {
            json.writer().name("ID").value(response.getID());
            json.writer().name("TTL").value(response.getTTL());
            json.writer().name("Error");
            json.text(response.getError());
        });
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        lease(response.getHeader(), json -> {
            json.writer().name("ID").value(response.getID());
            json.writer().name("TTL").value(response.getTTL());
        });
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean keys) {
        lease(response.getHeader(), json -> {
            json.writer().name("id").value(response.getID());
            json.writer().name("ttl").value(response.getTTL());
            json.writer().name("granted-ttl").value(response.getGrantedTTL());
            json.writer().name("keys");
            if (response.getKeysCount() == 0) {
                json.writer().nullValue();
                return;
            }
            json.writer().beginArray();
            for (ByteString key : response.getKeysList()) {
                json.bytes(key);
            }
            json.writer().endArray();
        });
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        lease(response.getHeader(), json -> {
            json.writer().name("leases").beginArray();
            for (LeaseStatus lease : response.getLeasesList()) {
                json.writer().beginObject().name("id").value(lease.getID()).endObject();
            }
            json.writer().endArray();
        });
    }

    /** Prints a lease response. etcd's client embeds the header, so its fields appear at the top level. */
    private void lease(ResponseHeader header, Body fields) {
        print(json -> {
            json.writer().beginObject();
            json.fields(header);
            fields.write(json);
            json.writer().endObject();
        });
    }

    @Override
    public void watchers(String endpoint, ListWatchersResponse response) {
        withIds(response);
    }

    @Override
    public void usage(DescribeUsageResponse response) {
        withIds(response);
    }

    private interface Body {
        void write(JsonEncoder json) throws IOException;
    }

    private void print(Body body) {
        print(Set.of(), body);
    }

    private void print(Set<String> hexFields, Body body) {
        try {
            Writer text = output.writer();
            body.write(new JsonEncoder(new JsonWriter(text), hexFields));
            text.write('\n');
            text.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        output.flush();
    }
}
