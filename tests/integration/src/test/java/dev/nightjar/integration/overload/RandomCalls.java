/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.BytesCall;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.AuthProto;
import dev.nightjar.proto.etcdserverpb.AuthenticateResponse;
import dev.nightjar.proto.etcdserverpb.ClusterProto;
import dev.nightjar.proto.etcdserverpb.KvProto;
import dev.nightjar.proto.etcdserverpb.LeaseProto;
import dev.nightjar.proto.etcdserverpb.MaintenanceProto;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.WatchProto;
import dev.nightjar.proto.v3electionpb.ElectionProto;
import dev.nightjar.proto.v3lockpb.LockProto;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Calls random methods with random requests, and fails on any status that indicates a server bug. Not thread-safe. */
final class RandomCalls implements Callable<Void> {
    /** Methods whose success would disrupt the server or the test. */
    private static final Set<String> EXCLUDED_METHODS = Set.of(
            "AuthEnable",
            "AuthDisable",
            "MemberAdd",
            "MemberRemove",
            "MemberUpdate",
            "MemberPromote",
            "MoveLeader",
            "Downgrade");

    static final List<MethodDescriptor> METHODS = Stream.of(
                    KvProto.getDescriptor(),
                    WatchProto.getDescriptor(),
                    LeaseProto.getDescriptor(),
                    AuthProto.getDescriptor(),
                    MaintenanceProto.getDescriptor(),
                    ClusterProto.getDescriptor(),
                    LockProto.getDescriptor(),
                    ElectionProto.getDescriptor())
            .flatMap(file -> file.getServices().stream())
            .flatMap(service -> service.getMethods().stream())
            .filter(method -> !EXCLUDED_METHODS.contains(method.getName()))
            .toList();

    /** Methods that may legitimately block until the client's deadline. */
    private static final Set<String> BLOCKING_METHODS = Set.of("Watch", "Lock", "Campaign", "Observe");

    /** Part of the error text for an unparsable request. */
    private static final String PARSE_ERROR = "unmarshal";

    /** Errors that etcd returns with the code UNKNOWN. */
    private static final Set<String> UNKNOWN_CODE_ERRORS = Set.of(
            "auth: authentication failed, password was given for no password user",
            "bcrypt: password length exceeds 72 bytes");

    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS);
    private static final int MAX_RECENT_CALLS = 15;

    private final Channel channel;
    private final ApiClient root;
    private final List<String> tokens;
    private final RandomGenerator random;
    private final RandomMessages generator;
    private final int calls;
    private final Deque<String> recentCalls = new ArrayDeque<>();
    private String userToken;

    RandomCalls(Channel channel, AdminClient admin, RandomGenerator random, int calls) {
        this.channel = channel;
        this.root = admin.api();
        this.tokens = List.of("", "nonsense", admin.token(), admin.token());
        this.random = random;
        this.generator = new RandomMessages(random);
        this.calls = calls;
        this.userToken = "";
    }

    @Override
    public Void call() throws Exception {
        for (int i = 0; i < calls; i++) {
            callRandomMethod();
        }
        return null;
    }

    private void callRandomMethod() throws Exception {
        MethodDescriptor method = METHODS.get(random.nextInt(METHODS.size()));
        List<byte[]> requests = new ArrayList<>();
        int maxRequests = method.toProto().getClientStreaming() ? 6 : 1;
        for (int i = random.nextInt(maxRequests); i >= 0; i--) {
            requests.add(generator.bytes(method.getInputType()));
        }
        int credential = random.nextInt(tokens.size() + 2);
        String token = credential < tokens.size() ? tokens.get(credential) : userToken;
        boolean expectsResponse = !BLOCKING_METHODS.contains(method.getName()) && random.nextInt(20) > 0;
        recordCall(method, credential, requests);
        BytesCall.Outcome outcome = BytesCall.start(
                        channel,
                        method,
                        headers(token),
                        expectsResponse ? RESPONSE_TIMEOUT : Duration.ofMillis(random.nextInt(30)),
                        requests)
                .get(2 * RESPONSE_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        if (!isAcceptable(method, outcome.status(), expectsResponse)) {
            throw new AssertionError(
                    "unexpected %s; recent calls:%n%s".formatted(outcome.status(), String.join("\n", recentCalls)));
        }
        byte[] response = outcome.response();
        if (outcome.status().isOk() && response != null) {
            onResponse(method, response);
        }
    }

    private static Metadata headers(String token) {
        Metadata headers = new Metadata();
        if (!token.isEmpty()) {
            headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), token);
        }
        return headers;
    }

    private void recordCall(MethodDescriptor method, int credential, List<byte[]> requests) {
        if (recentCalls.size() == MAX_RECENT_CALLS) {
            recentCalls.removeFirst();
        }
        recentCalls.addLast(method.getFullName() + " with credential " + credential + ": "
                + requests.stream()
                        .map(request -> request.length > 500
                                ? request.length + " bytes"
                                : HexFormat.of().formatHex(request))
                        .toList());
    }

    private static boolean isAcceptable(MethodDescriptor method, Status status, boolean expectsResponse) {
        String text = String.valueOf(status.getDescription());
        return switch (status.getCode()) {
            case INTERNAL -> text.contains(PARSE_ERROR);
            // The lock and election services call the server as a client and wrap its errors as UNKNOWN.
            case UNKNOWN ->
                UNKNOWN_CODE_ERRORS.contains(text)
                        || !method.getFile().getPackage().equals("etcdserverpb");
            case UNAVAILABLE -> false;
            case DEADLINE_EXCEEDED, CANCELLED -> !expectsResponse;
            default -> true;
        };
    }

    private void onResponse(MethodDescriptor method, byte[] response) throws InvalidProtocolBufferException {
        switch (method.getName()) {
            case "Authenticate" ->
                userToken = AuthenticateResponse.parseFrom(response).getToken();
            // An active alarm would cause most other requests to be rejected.
            case "Alarm" -> clearAlarms(root);
            case "Put" ->
                generator.setRevision(
                        PutResponse.parseFrom(response).getHeader().getRevision());
            default -> {}
        }
    }

    static void clearAlarms(ApiClient root) {
        for (AlarmMember alarm :
                root.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList()) {
            var _ = root.maintenance()
                    .alarm(AlarmRequest.newBuilder()
                            .setAction(AlarmAction.DEACTIVATE)
                            .setMemberID(alarm.getMemberID())
                            .setAlarm(alarm.getAlarm())
                            .build());
        }
    }
}
