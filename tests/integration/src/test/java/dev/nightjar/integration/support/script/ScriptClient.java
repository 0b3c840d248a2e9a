/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.script;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AuthProto;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateResponse;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RangeStreamResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.v3electionpb.ElectionProto;
import dev.nightjar.proto.v3lockpb.LockProto;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/** Sends script requests over gRPC and renders the responses in script format. Not thread-safe. */
public final class ScriptClient {
    private final ApiClient anonymous;
    private ApiClient api;

    public ScriptClient(ApiClient api) {
        this.anonymous = api;
        this.api = api;
    }

    /** Sends one request line and returns the response lines. */
    public List<String> send(String line) {
        String method = line.substring(0, (line + " ").indexOf(' '));
        String body = line.substring(method.length());
        try {
            return fields(call(method, body));
        } catch (StatusRuntimeException e) {
            return List.of("! " + e.getStatus().getCode() + " " + e.getStatus().getDescription());
        } catch (TextFormat.ParseException e) {
            throw new AssertionError("malformed request: " + line, e);
        }
    }

    private Message call(String method, String body) throws TextFormat.ParseException {
        return switch (method) {
            case "range" ->
                api.kv().range(parse(body, RangeRequest.newBuilder()).build());
            case "rangestream" ->
                collect(api.kv()
                        .rangeStream(parse(body, RangeRequest.newBuilder()).build()));
            case "put" -> api.kv().put(parse(body, PutRequest.newBuilder()).build());
            case "delete" ->
                api.kv()
                        .deleteRange(
                                parse(body, DeleteRangeRequest.newBuilder()).build());
            case "txn" -> api.kv().txn(parse(body, TxnRequest.newBuilder()).build());
            case "compact" ->
                api.kv().compact(parse(body, CompactionRequest.newBuilder()).build());
            case "hashkv" ->
                api.maintenance().hashKV(parse(body, HashKVRequest.newBuilder()).build());
            case "alarm" ->
                api.maintenance().alarm(parse(body, AlarmRequest.newBuilder()).build());
            case "status" ->
                api.maintenance().status(StatusRequest.getDefaultInstance()).toBuilder()
                        .clear()
                        .build();
            case "members" ->
                api.cluster().memberList(MemberListRequest.getDefaultInstance()).toBuilder()
                        .clearMembers()
                        .build();
            case "anonymous" -> {
                api = anonymous;
                yield StatusResponse.getDefaultInstance();
            }
            case "token" -> {
                api = anonymous.withToken(body.strip());
                yield StatusResponse.getDefaultInstance();
            }
            case "login" -> {
                AuthenticateRequest login =
                        parse(body, AuthenticateRequest.newBuilder()).build();
                AuthenticateResponse response = api.auth().authenticate(login);
                api = anonymous.withToken(response.getToken());
                yield response.toBuilder().clearToken().build();
            }
            case "grant" ->
                api.lease()
                        .leaseGrant(parse(body, LeaseGrantRequest.newBuilder()).build());
            case "revoke" ->
                api.lease()
                        .leaseRevoke(
                                parse(body, LeaseRevokeRequest.newBuilder()).build());
            case "renew" ->
                renew(parse(body, LeaseKeepAliveRequest.newBuilder()).build());
            case "timetolive" ->
                timeToLive(parse(body, LeaseTimeToLiveRequest.newBuilder()).build());
            case "leases" -> leases();
            case "defragment" ->
                api.maintenance()
                        .defragment(parse(body, DefragmentRequest.newBuilder()).build());
            default -> callByName(method, body);
        };
    }

    /** Calls a method of the Auth, Lock or Election service by its protobuf name. */
    private Message callByName(String name, String body) throws TextFormat.ParseException {
        MethodDescriptor method = Stream.of(
                        AuthProto.getDescriptor().findServiceByName("Auth"),
                        LockProto.getDescriptor().findServiceByName("Lock"),
                        ElectionProto.getDescriptor().findServiceByName("Election"))
                .map(service -> service.findMethodByName(name))
                .filter(Objects::nonNull)
                .findFirst()
                .orElseThrow(() -> new AssertionError("unknown method: " + name));
        Message request =
                parse(body, DynamicMessage.newBuilder(method.getInputType())).build();
        return api.call(method, request);
    }

    private LeaseKeepAliveResponse renew(LeaseKeepAliveRequest request) {
        try (KeepAliveCall call = KeepAliveCall.open(api)) {
            call.send(request.getID());
            return call.next();
        }
    }

    /** Normalizes the response: a positive TTL becomes 1 and keys are sorted. */
    private LeaseTimeToLiveResponse timeToLive(LeaseTimeToLiveRequest request) {
        LeaseTimeToLiveResponse response = api.lease().leaseTimeToLive(request);
        return response.toBuilder()
                .setTTL(response.getTTL() > 0 ? 1 : response.getTTL())
                .clearKeys()
                .addAllKeys(response.getKeysList().stream()
                        .sorted(ByteString.unsignedLexicographicalComparator())
                        .toList())
                .build();
    }

    private LeaseLeasesResponse leases() {
        LeaseLeasesResponse response = api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance());
        return response.toBuilder()
                .clearLeases()
                .addAllLeases(response.getLeasesList().stream()
                        .sorted(Comparator.comparingLong(LeaseStatus::getID))
                        .toList())
                .build();
    }

    private static <B extends Message.Builder> B parse(String body, B builder) throws TextFormat.ParseException {
        TextFormat.merge(body, builder);
        return builder;
    }

    /** Merges the chunks of a streamed range, asserting that exactly the last one has a header. */
    private static RangeResponse collect(Iterator<RangeStreamResponse> chunks) {
        RangeResponse.Builder merged = RangeResponse.newBuilder();
        while (chunks.hasNext()) {
            RangeResponse chunk = chunks.next().getRangeResponse();
            if (chunk.hasHeader() == chunks.hasNext()) {
                throw new AssertionError("exactly the last chunk must have a header");
            }
            merged.mergeFrom(chunk);
        }
        return merged.build();
    }

    private static List<String> fields(Message message) {
        List<String> lines = new ArrayList<>();
        for (Map.Entry<FieldDescriptor, Object> field : message.getAllFields().entrySet()) {
            if (field.getValue() instanceof List<?> values) {
                for (Object value : values) {
                    lines.add("= " + text(field.getKey(), value));
                }
            } else {
                lines.add("= " + text(field.getKey(), field.getValue()));
            }
        }
        return lines.isEmpty() ? List.of("=") : lines;
    }

    private static String text(FieldDescriptor field, Object value) {
        if (value instanceof DynamicMessage message
                && message.getDescriptorForType() == ResponseHeader.getDescriptor()) {
            return text(field, ResponseHeader.newBuilder().mergeFrom(message).build());
        }
        if (value instanceof ResponseHeader header
                && header.getClusterId() != 0
                && header.getMemberId() != 0
                && header.getRaftTerm() != 0) {
            return "@" + header.getRevision();
        }
        if (value instanceof Message message) {
            return (field.getName() + " { "
                                    + TextFormat.printer()
                                            .emittingSingleLine(true)
                                            .printToString(message))
                            .strip()
                    + " }";
        }
        return field.getName() + ": "
                + (value instanceof ByteString bytes ? '"' + TextFormat.escapeBytes(bytes) + '"' : value);
    }
}
