/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.InvalidRequestException;
import dev.nightjar.Member;
import dev.nightjar.MemberStatus;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.BackupStatus;
import dev.nightjar.proto.v1.DescribeClusterRequest;
import dev.nightjar.proto.v1.DescribeClusterResponse;
import dev.nightjar.proto.v1.MemberInfo;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The requests about members, which are the same for a member in this JVM and for a remote one. */
final class AdminCalls {
    private AdminCalls() {}

    static void removeMember(Rpc rpc, String id) {
        long number;
        try {
            number = Long.parseUnsignedLong(id, 16);
        } catch (NumberFormatException e) {
            throw new InvalidRequestException("not a hexadecimal member id: " + id);
        }
        rpc.call(
                ClusterGrpc.getMemberRemoveMethod(),
                MemberRemoveRequest.newBuilder().setID(number).build());
    }

    static List<MemberStatus> memberStatuses(Rpc rpc) {
        Request request = Request.of(
                AdminGrpc.getDescribeClusterMethod(),
                DescribeClusterRequest.getDefaultInstance(),
                Request.Kind.IDEMPOTENT,
                false);
        return Rpc.parse(DescribeClusterResponse.parser(), rpc.call(request).message()).getMembersList().stream()
                .map(AdminCalls::toStatus)
                .toList();
    }

    private static MemberStatus toStatus(MemberInfo info) {
        Member member = new Member(
                Long.toHexString(info.getId()),
                info.getName(),
                info.getPeerUrlsList().stream().map(URI::create).toList(),
                info.getClientUrlsList().stream().map(URI::create).toList(),
                info.getRole() == MemberInfo.Role.LEARNER || info.getRole() == MemberInfo.Role.READ_REPLICA);
        return new MemberStatus(
                member,
                info.getRole() == MemberInfo.Role.LEADER,
                info.hasStatus(),
                info.getStatus().getRevision(),
                info.getStatus().getDbSize(),
                info.getStatus().hasBackup()
                        ? Optional.of(toBackup(info.getStatus().getBackup()))
                        : Optional.empty());
    }

    private static MemberStatus.Backup toBackup(BackupStatus backup) {
        return new MemberStatus.Backup(
                backup.getUrl(),
                backup.getUploading(),
                backup.getRevision(),
                Duration.ofMillis(backup.getLagMs()),
                Optional.of(backup.getError()).filter(error -> !error.isEmpty()));
    }
}
