/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Redirects unary gRPC calls to the JSON gateway, blocking the calling thread. Streaming calls and methods without a
 * gateway path still use gRPC. Thread-safe.
 */
public final class JsonGatewayInterceptor implements ClientInterceptor {
    private static final Map<String, String> PATHS = paths("""
            etcdserverpb.KV/Range kv/range
            etcdserverpb.KV/Put kv/put
            etcdserverpb.KV/DeleteRange kv/deleterange
            etcdserverpb.KV/Txn kv/txn
            etcdserverpb.KV/Compact kv/compaction
            etcdserverpb.Lease/LeaseGrant lease/grant
            etcdserverpb.Lease/LeaseRevoke kv/lease/revoke
            etcdserverpb.Lease/LeaseTimeToLive kv/lease/timetolive
            etcdserverpb.Lease/LeaseLeases kv/lease/leases
            etcdserverpb.Cluster/MemberList cluster/member/list
            etcdserverpb.Cluster/MemberAdd cluster/member/add
            etcdserverpb.Cluster/MemberRemove cluster/member/remove
            etcdserverpb.Cluster/MemberUpdate cluster/member/update
            etcdserverpb.Cluster/MemberPromote cluster/member/promote
            etcdserverpb.Maintenance/Alarm maintenance/alarm
            etcdserverpb.Maintenance/Status maintenance/status
            etcdserverpb.Maintenance/Defragment maintenance/defragment
            etcdserverpb.Maintenance/Hash maintenance/hash
            etcdserverpb.Maintenance/HashKV maintenance/hashkv
            etcdserverpb.Auth/AuthEnable auth/enable
            etcdserverpb.Auth/AuthDisable auth/disable
            etcdserverpb.Auth/AuthStatus auth/status
            etcdserverpb.Auth/Authenticate auth/authenticate
            etcdserverpb.Auth/UserAdd auth/user/add
            etcdserverpb.Auth/UserGet auth/user/get
            etcdserverpb.Auth/UserList auth/user/list
            etcdserverpb.Auth/UserDelete auth/user/delete
            etcdserverpb.Auth/UserChangePassword auth/user/changepw
            etcdserverpb.Auth/UserGrantRole auth/user/grant
            etcdserverpb.Auth/UserRevokeRole auth/user/revoke
            etcdserverpb.Auth/RoleAdd auth/role/add
            etcdserverpb.Auth/RoleGet auth/role/get
            etcdserverpb.Auth/RoleList auth/role/list
            etcdserverpb.Auth/RoleDelete auth/role/delete
            etcdserverpb.Auth/RoleGrantPermission auth/role/grant
            etcdserverpb.Auth/RoleRevokePermission auth/role/revoke
            v3lockpb.Lock/Lock lock/lock
            v3lockpb.Lock/Unlock lock/unlock
            v3electionpb.Election/Campaign election/campaign
            v3electionpb.Election/Proclaim election/proclaim
            v3electionpb.Election/Leader election/leader
            v3electionpb.Election/Resign election/resign
            """);

    private final String endpoint;

    public JsonGatewayInterceptor(String endpoint) {
        this.endpoint = endpoint;
    }

    private static Map<String, String> paths(String lines) {
        Map<String, String> paths = new HashMap<>();
        lines.lines().map(line -> line.split(" ", 2)).forEach(line -> paths.put(line[0], "/v3/" + line[1]));
        return Map.copyOf(paths);
    }

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        String path = PATHS.get(method.getFullMethodName());
        return path == null ? next.newCall(method, options) : new Call<>(method, path);
    }

    /** A unary call whose HTTP request is sent on half-close. */
    private final class Call<Q, R> extends ClientCall<Q, R> {
        private final MethodDescriptor<Q, R> method;
        private final String path;
        private final List<String> headers = new ArrayList<>();
        private @Nullable Listener<R> listener;
        private @Nullable Message request;

        Call(MethodDescriptor<Q, R> method, String path) {
            this.method = method;
            this.path = path;
        }

        @Override
        public void start(Listener<R> responseListener, Metadata metadata) {
            listener = responseListener;
            for (String name : metadata.keys()) {
                headers.add("Grpc-Metadata-" + name);
                headers.add(String.valueOf(metadata.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER))));
            }
        }

        @Override
        public void sendMessage(Q message) {
            request = (Message) message;
        }

        @Override
        public void halfClose() {
            if (listener == null || request == null) {
                throw new IllegalStateException("half-closed before a request was sent");
            }
            try {
                String json = JsonFormat.printer().preservingProtoFieldNames().print(request);
                HttpResponse<String> response =
                        ServerHttp.send(endpoint, "POST", path, json, headers.toArray(String[]::new));
                if (response.statusCode() == 200) {
                    listener.onMessage(parse(response.body()));
                    listener.onClose(Status.OK, new Metadata());
                } else {
                    listener.onClose(status(response.body()), new Metadata());
                }
            } catch (InvalidProtocolBufferException e) {
                listener.onClose(Status.INTERNAL.withCause(e).withDescription(e.getMessage()), new Metadata());
            }
        }

        /** Parses a response; unknown fields are an error. */
        @SuppressWarnings("unchecked") // the prototype's builder builds the prototype's type
        private R parse(String json) throws InvalidProtocolBufferException {
            var marshaller = (MethodDescriptor.PrototypeMarshaller<R>) method.getResponseMarshaller();
            Message prototype = (Message) Objects.requireNonNull(marshaller.getMessagePrototype());
            Message.Builder builder = prototype.newBuilderForType();
            JsonFormat.parser().merge(json, builder);
            return (R) builder.build();
        }

        private static Status status(String json) {
            JsonObject error = JsonParser.parseString(json).getAsJsonObject();
            return Status.fromCodeValue(error.get("code").getAsInt())
                    .withDescription(error.get("message").getAsString());
        }

        @Override
        public void request(int messages) {
            // The single response is delivered without flow control.
        }

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            // The call completes synchronously, so there is nothing to cancel.
        }
    }
}
