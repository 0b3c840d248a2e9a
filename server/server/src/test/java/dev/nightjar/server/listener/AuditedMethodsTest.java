/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.nightjar.services.audit.AuditPolicy;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Checks the audit policy against the methods that a member serves. */
class AuditedMethodsTest {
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
            "Admin/VerifyStandby",
            "Admin/DescribeUsage",
            "Admin/DescribeVersion",
            "Admin/DescribeHealth",
            "Subscription/Subscribe",
            "History/FindRevision",
            "History/Log",
            "Keys/ListKeys",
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
}
