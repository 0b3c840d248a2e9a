/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.training;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc.KVBlockingStub;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc.MaintenanceBlockingStub;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;

/**
 * Invokes the remaining RPCs once each so that their classes are in the AOT cache. Otherwise the first call in
 * production would block its event loop for about 10 ms of class loading.
 */
final class ApiWarmup {
    private static final ByteString KEY = ByteString.copyFromUtf8("training/every/a");
    private static final ByteString END = ByteString.copyFromUtf8("training/every0");
    private static final ByteString NO_END = ByteString.copyFrom(new byte[1]);

    private static final ByteString LEASED_KEY = ByteString.copyFromUtf8("training/leased");

    private static final String ROOT = "root";

    private static final Metadata.Key<String> TOKEN = Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    private final Channel server;
    private final String gatewayUrl;
    private final KVBlockingStub kv;
    private final MaintenanceBlockingStub maintenance;
    private final ClusterGrpc.ClusterBlockingStub cluster;

    ApiWarmup(Channel server) {
        this.server = server;
        gatewayUrl = "http://" + server.authority() + "/v3/";
        kv = KVGrpc.newBlockingStub(server);
        maintenance = MaintenanceGrpc.newBlockingStub(server);
        cluster = ClusterGrpc.newBlockingStub(server);
    }

    void run() throws IOException {
        kvAndMaintenance();
        gateway();
        runIfImplemented(this::leases);
        runIfImplemented(this::users);
    }

    private void kvAndMaintenance() {
        kv.put(PutRequest.newBuilder().setKey(KEY).setPrevKv(true).build());
        long revision = kv.put(
                        PutRequest.newBuilder().setKey(KEY).setPrevKv(true).build())
                .getHeader()
                .getRevision();
        ranges(revision - 1);
        rejectedRange();
        transactions();
        maintenance.alarm(AlarmRequest.getDefaultInstance());
        maintenance.status(StatusRequest.getDefaultInstance());
        cluster.memberList(MemberListRequest.getDefaultInstance());
        kv.compact(CompactionRequest.newBuilder().setRevision(revision / 2).build());
        kv.compact(CompactionRequest.newBuilder()
                .setRevision(revision)
                .setPhysical(true)
                .build());
        maintenance.hash(HashRequest.getDefaultInstance());
        maintenance.hashKV(HashKVRequest.getDefaultInstance());
        maintenance.defragment(DefragmentRequest.getDefaultInstance());
        kv.deleteRange(DeleteRangeRequest.newBuilder()
                .setKey(KEY)
                .setRangeEnd(END)
                .setPrevKv(true)
                .build());
    }

    private static RangeRequest.Builder range() {
        return RangeRequest.newBuilder().setKey(KEY).setRangeEnd(END);
    }

    private void ranges(long oldRevision) {
        kv.range(range().setCountOnly(true).build());
        kv.range(range().setKeysOnly(true).setLimit(1).build());
        kv.range(range().setRevision(oldRevision).build());
        kv.range(range().setRangeEnd(NO_END).setLimit(1).build());
        kv.range(range().setMinModRevision(1)
                .setMaxCreateRevision(Long.MAX_VALUE)
                .build());
        for (var target : RangeRequest.SortTarget.values()) {
            if (target != RangeRequest.SortTarget.UNRECOGNIZED) {
                kv.range(range().setSortTarget(target)
                        .setSortOrder(RangeRequest.SortOrder.DESCEND)
                        .build());
            }
        }
        kv.rangeStream(range().build()).forEachRemaining(part -> {});
    }

    /** Exercises the error path. */
    private void rejectedRange() {
        try {
            kv.range(range().setRevision(Long.MAX_VALUE).build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.OUT_OF_RANGE) {
                throw e;
            }
        }
    }

    private void transactions() {
        RequestOp range = RequestOp.newBuilder().setRequestRange(range()).build();
        RequestOp delete = RequestOp.newBuilder()
                .setRequestDeleteRange(
                        DeleteRangeRequest.newBuilder().setKey(END).setPrevKv(true))
                .build();
        TxnRequest readOnly = TxnRequest.newBuilder().addSuccess(range).build();
        kv.txn(readOnly);
        kv.txn(TxnRequest.newBuilder()
                .addSuccess(range)
                .addSuccess(delete)
                .addSuccess(RequestOp.newBuilder().setRequestTxn(readOnly))
                .build());
    }

    private void gateway() throws IOException {
        call("kv/put", "{\"key\":\"dHJhaW5pbmc=\",\"value\":\"YQ==\"}", 200);
        call("kv/range", "{\"key\":\"dHJhaW5pbmc=\",\"sort_order\":\"DESCEND\",\"limit\":1}", 200);
        call("kv/range", "{\"key\":\"dHJhaW5pbmc=\",\"revision\":\"1000000000\"}", 400);
        call("kv/range", "{\"key\":1}", 400);
        call("lease/keepalive", "{\"ID\":\"1\"}", 200);
        call("watch", "{\"create_request\":{\"key\":\"dHJhaW5pbmc=\"}}", 200);
    }

    /** Reads only the first byte of the response, because a watch response never ends. */
    private void call(String path, String body, int status) throws IOException {
        var call = (HttpURLConnection) URI.create(gatewayUrl + path).toURL().openConnection();
        call.setDoOutput(true);
        call.getOutputStream().write(body.getBytes(StandardCharsets.US_ASCII));
        if (call.getResponseCode() != status) {
            throw new IOException(path + " returned status " + call.getResponseCode());
        }
        try (InputStream response = status == 200 ? call.getInputStream() : call.getErrorStream()) {
            if (response.read() != '{') {
                throw new IOException(path + " did not return JSON");
            }
        } finally {
            call.disconnect();
        }
    }

    /** Runs the calls, ignoring services that the server does not implement. */
    private static void runIfImplemented(Runnable calls) {
        try {
            calls.run();
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.UNIMPLEMENTED) {
                throw e;
            }
        }
    }

    private void leases() {
        var leases = LeaseGrpc.newBlockingStub(server);
        long lease = leases.leaseGrant(LeaseGrantRequest.newBuilder().setTTL(60).build())
                .getID();
        KVGrpc.newBlockingStub(server)
                .put(PutRequest.newBuilder().setKey(LEASED_KEY).setLease(lease).build());
        ClientCalls.blockingServerStreamingCall(
                        server,
                        LeaseGrpc.getLeaseKeepAliveMethod(),
                        CallOptions.DEFAULT,
                        LeaseKeepAliveRequest.newBuilder().setID(lease).build())
                .forEachRemaining(renewed -> {});
        leases.leaseTimeToLive(
                LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(true).build());
        leases.leaseLeases(LeaseLeasesRequest.getDefaultInstance());
        leases.leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
    }

    private void users() {
        var auth = AuthGrpc.newBlockingStub(server);
        auth.userAdd(
                AuthUserAddRequest.newBuilder().setName(ROOT).setPassword(ROOT).build());
        auth.roleAdd(AuthRoleAddRequest.newBuilder().setName(ROOT).build());
        auth.roleGrantPermission(AuthRoleGrantPermissionRequest.newBuilder()
                .setName(ROOT)
                .setPerm(Permission.newBuilder().setKey(LEASED_KEY))
                .build());
        auth.userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                .setUser(ROOT)
                .setRole(ROOT)
                .build());
        auth.authEnable(AuthEnableRequest.getDefaultInstance());
        Metadata authHeaders = new Metadata();
        authHeaders.put(
                TOKEN,
                auth.authenticate(AuthenticateRequest.newBuilder()
                                .setName(ROOT)
                                .setPassword(ROOT)
                                .build())
                        .getToken());
        var interceptor = MetadataUtils.newAttachHeadersInterceptor(authHeaders);
        KVGrpc.newBlockingStub(server)
                .withInterceptors(interceptor)
                .put(PutRequest.newBuilder().setKey(LEASED_KEY).build());
        auth.withInterceptors(interceptor).authDisable(AuthDisableRequest.getDefaultInstance());
    }
}
