/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.health.HealthCheckRequest;
import dev.nightjar.proto.health.HealthCheckResponse.ServingStatus;
import dev.nightjar.proto.health.HealthGrpc;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.AbstractStub;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;

/** A client of one member, for tests of health checks and alarms. Thread-safe. */
final class OperatorClient implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final String endpoint;
    private final ManagedChannel channel;

    OperatorClient(LocalMember member) {
        endpoint = member.endpoint();
        channel = NettyChannelBuilder.forTarget(endpoint.substring("http://".length()))
                .usePlaintext()
                .build();
    }

    private static <S extends AbstractStub<S>> S timed(S stub) {
        return stub.withDeadlineAfter(TIMEOUT);
    }

    /** Returns the status of a put of {@code bytes} zeros. */
    Status put(String key, int bytes, long lease, Duration timeout) {
        PutRequest request = PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFrom(new byte[bytes]))
                .setLease(lease)
                .build();
        try {
            var _ = KVGrpc.newBlockingStub(channel).withDeadlineAfter(timeout).put(request);
            return Status.OK;
        } catch (StatusRuntimeException e) {
            return e.getStatus();
        }
    }

    Status put(String key, int bytes) {
        return put(key, bytes, 0, TIMEOUT);
    }

    /** Reads linearizably. */
    boolean exists(String key, Duration timeout) {
        RangeRequest request = RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setCountOnly(true)
                .build();
        return KVGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(timeout)
                        .range(request)
                        .getCount()
                > 0;
    }

    boolean exists(String key) {
        return exists(key, TIMEOUT);
    }

    long grant(long ttlSeconds) {
        return timed(LeaseGrpc.newBlockingStub(channel))
                .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(ttlSeconds).build())
                .getID();
    }

    StatusResponse status() {
        return timed(MaintenanceGrpc.newBlockingStub(channel)).status(StatusRequest.getDefaultInstance());
    }

    List<AlarmMember> alarm(AlarmRequest request) {
        return timed(MaintenanceGrpc.newBlockingStub(channel)).alarm(request).getAlarmsList();
    }

    List<AlarmMember> alarms() {
        return alarm(AlarmRequest.getDefaultInstance());
    }

    void disarm() {
        for (AlarmMember raised : alarms()) {
            var _ = alarm(AlarmRequest.newBuilder()
                    .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                    .setMemberID(raised.getMemberID())
                    .setAlarm(raised.getAlarm())
                    .build());
        }
    }

    ServingStatus grpcHealth() {
        return timed(HealthGrpc.newBlockingStub(channel))
                .check(HealthCheckRequest.getDefaultInstance())
                .getStatus();
    }

    Iterator<ServingStatus> watchGrpcHealth() {
        var responses = HealthGrpc.newBlockingStub(channel).watch(HealthCheckRequest.getDefaultInstance());
        return Stream.generate(() -> responses.next().getStatus()).iterator();
    }

    /** Returns the status code, a space and the body. */
    String http(String path) {
        return http(endpoint, path);
    }

    static String http(String endpoint, String path) {
        try {
            HttpURLConnection connection =
                    (HttpURLConnection) URI.create(endpoint + path).toURL().openConnection();
            connection.setReadTimeout((int) TIMEOUT.toMillis());
            int code = connection.getResponseCode();
            try (InputStream body = code == 200 ? connection.getInputStream() : connection.getErrorStream()) {
                return code + " " + new String(body.readAllBytes(), StandardCharsets.UTF_8);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }

    /** Deletes a key and compacts its history. */
    void deleteAndCompact(String key) {
        KVGrpc.KVBlockingStub kv = timed(KVGrpc.newBlockingStub(channel));
        long revision = kv.deleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .build())
                .getHeader()
                .getRevision();
        var _ = kv.compact(CompactionRequest.newBuilder().setRevision(revision).build());
    }
}
