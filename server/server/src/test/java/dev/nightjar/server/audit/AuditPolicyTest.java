/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.audit;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.nightjar.api.etcdserverpb.AuthenticateRequest;
import dev.nightjar.api.etcdserverpb.MemberAddRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.server.audit.AuditEvent.Outcome;
import dev.nightjar.server.listener.ClientServices;
import dev.nightjar.server.rpc.Statuses;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class AuditPolicyTest {
    /** The methods of which only denials are recorded: they read, or change only keys and leases. */
    private static final Set<String> NOT_AUDITED = Set.of(
            "KV/Range",
            "KV/RangeStream",
            "KV/Put",
            "KV/DeleteRange",
            "KV/Txn",
            "Watch/Watch",
            "Lease/LeaseGrant",
            "Lease/LeaseRevoke",
            "Lease/LeaseKeepAlive",
            "Lease/LeaseTimeToLive",
            "Lease/LeaseLeases",
            "Cluster/MemberList",
            "Maintenance/Status",
            "Maintenance/Hash",
            "Maintenance/HashKV",
            "Auth/AuthStatus",
            "Auth/UserGet",
            "Auth/UserList",
            "Auth/RoleGet",
            "Auth/RoleList",
            "Election/Campaign",
            "Election/Proclaim",
            "Election/Leader",
            "Election/Observe",
            "Election/Resign",
            "Lock/Lock",
            "Lock/Unlock",
            "Admin/ListWatchers",
            "Admin/DescribeCluster",
            "Admin/DescribeStandby",
            "Admin/DescribeUsage",
            "Admin/DescribeVersion",
            "Subscription/Subscribe",
            "History/FindRevision",
            "History/Log",
            "Health/Check",
            "Health/Watch");

    @Test
    void every_method_is_classified() {
        assertThat(ClientServices.methods()).isNotEmpty().allSatisfy(method -> {
            String name = method.getFullMethodName().replaceFirst(".*\\.", "");
            assertThat(AuditPolicy.isAudited(name.replaceFirst(".*/", "")))
                    .as("%s must be either in AuditPolicy.AUDITED or in NOT_AUDITED", name)
                    .isNotEqualTo(NOT_AUDITED.contains(name));
        });
    }

    @Test
    void every_audited_request_with_fields_has_a_target() {
        for (MethodDescriptor<?, ?> method : ClientServices.methods()) {
            if (AuditPolicy.isAudited(String.valueOf(method.getBareMethodName()))
                    && ((PrototypeMarshaller<?>) method.getRequestMarshaller()).getMessagePrototype()
                            instanceof Message request
                    && !request.getDescriptorForType().getFields().isEmpty()) {
                assertThat(AuditPolicy.target(request))
                        .as(method.getFullMethodName())
                        .isNotEqualTo(Map.of());
            }
        }
    }

    @Test
    void credentials_in_peer_urls_are_omitted() {
        assertThat(AuditPolicy.target(MemberAddRequest.newBuilder()
                        .addPeerURLs("http://a:secret@host:2380")
                        .build()))
                .containsEntry("peer-urls", "host:2380");
    }

    @Test
    void target_does_not_retain_a_large_request() {
        assertThat(AuditPolicy.target(AuthenticateRequest.newBuilder()
                        .setName("x".repeat(100_000))
                        .build()))
                .containsEntry("user", "x".repeat(256) + "...");
    }

    @Test
    void timeout_has_an_unknown_outcome() {
        assertThat(AuditPolicy.outcome(Statuses.status(ApiError.TIMEOUT))).isEqualTo(Outcome.UNKNOWN);
        assertThat(AuditPolicy.outcome(Statuses.status(ApiError.TRANSFER_TIMEOUT)))
                .isEqualTo(Outcome.UNKNOWN);
        assertThat(AuditPolicy.outcome(Statuses.status(ApiError.NO_LEADER))).isEqualTo(Outcome.FAILED);
    }
}
