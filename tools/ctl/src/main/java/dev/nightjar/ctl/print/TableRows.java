/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import dev.nightjar.base.GoDuration;
import dev.nightjar.cli.text.Numbers;
import dev.nightjar.ctl.print.Printer.EndpointHashKv;
import dev.nightjar.ctl.print.Printer.EndpointHealth;
import dev.nightjar.ctl.print.Printer.EndpointStatus;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Converts members and endpoint results to the rows shared by the {@code simple} and {@code table} formats. etcdctl's
 * columns keep their positions. A role column is appended if there is a read replica, and then a column for the
 * Nightjar version if one is known.
 */
final class TableRows {

    private static final String ROLE_COLUMN = "ROLE";
    private static final List<String> MEMBER_COLUMNS =
            List.of("ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER");
    static final List<String> HEALTH_COLUMNS = List.of("ENDPOINT", "HEALTH", "TOOK", "ERROR");
    static final List<String> HASH_COLUMNS = List.of("ENDPOINT", "HASH", "HASH REVISION");
    private static final List<String> STATUS_COLUMNS = List.of(
            "ENDPOINT",
            "ID",
            "VERSION",
            "STORAGE VERSION",
            "DB SIZE",
            "IN USE",
            "PERCENTAGE NOT IN USE",
            "QUOTA",
            "IS LEADER",
            "IS LEARNER",
            "RAFT TERM",
            "RAFT INDEX",
            "RAFT APPLIED INDEX",
            "ERRORS",
            "DOWNGRADE TARGET VERSION",
            "DOWNGRADE ENABLED");

    private TableRows() {}

    static List<String> memberColumns(Set<Long> readReplicas) {
        return readReplicas.isEmpty() ? MEMBER_COLUMNS : append(MEMBER_COLUMNS, ROLE_COLUMN);
    }

    static List<List<String>> members(MemberListResponse response, Set<Long> readReplicas) {
        return response.getMembersList().stream()
                .map(member -> readReplicas.isEmpty()
                        ? member(member)
                        : append(member(member), role(member.getIsLearner(), readReplicas.contains(member.getID()))))
                .toList();
    }

    private static List<String> member(Member member) {
        return List.of(
                Formats.hexId(member.getID()),
                member.getName().isEmpty() ? "unstarted" : "started",
                member.getName(),
                String.join(",", member.getPeerURLsList()),
                String.join(",", member.getClientURLsList()),
                Boolean.toString(member.getIsLearner()));
    }

    private static String role(boolean learner, boolean readReplica) {
        if (readReplica) {
            return "read-replica";
        }
        return learner ? "learner" : "voter";
    }

    private static List<String> append(List<String> row, String cell) {
        return Stream.concat(row.stream(), Stream.of(cell)).toList();
    }

    static List<String> health(EndpointHealth endpoint) {
        return List.of(endpoint.endpoint(), Boolean.toString(endpoint.healthy()), took(endpoint), endpoint.error());
    }

    static List<String> hashKv(EndpointHashKv endpoint) {
        return List.of(
                endpoint.endpoint(),
                Integer.toUnsignedString(endpoint.hash().getHash()),
                Long.toString(endpoint.hash().getHashRevision()));
    }

    static List<String> statusColumns(List<EndpointStatus> endpoints) {
        return withOptionalCells(STATUS_COLUMNS, endpoints, ROLE_COLUMN, "NIGHTJAR VERSION");
    }

    static List<List<String>> statuses(List<EndpointStatus> endpoints) {
        return endpoints.stream()
                .map(endpoint -> withOptionalCells(
                        status(endpoint),
                        endpoints,
                        role(endpoint.status().getIsLearner(), endpoint.readReplica()),
                        endpoint.nightjarVersion()))
                .toList();
    }

    private static List<String> withOptionalCells(
            List<String> row, List<EndpointStatus> endpoints, String role, String version) {
        List<String> cells = endpoints.stream().anyMatch(EndpointStatus::readReplica) ? append(row, role) : row;
        boolean showVersions = endpoints.stream()
                .anyMatch(endpoint -> !endpoint.nightjarVersion().isEmpty());
        return showVersions ? append(cells, version) : cells;
    }

    private static List<String> status(EndpointStatus endpoint) {
        StatusResponse status = endpoint.status();
        return List.of(
                endpoint.endpoint(),
                Formats.hexId(status.getHeader().getMemberId()),
                status.getVersion(),
                status.getStorageVersion(),
                Numbers.size(status.getDbSize()),
                Numbers.size(status.getDbSizeInUse()),
                notInUse(status),
                Numbers.size(status.getDbSizeQuota()),
                Boolean.toString(status.getHeader().getMemberId() == status.getLeader()),
                Boolean.toString(status.getIsLearner()),
                Long.toUnsignedString(status.getRaftTerm()),
                Long.toUnsignedString(status.getRaftIndex()),
                Long.toUnsignedString(status.getRaftAppliedIndex()),
                String.join(", ", status.getErrorsList()),
                status.getDowngradeInfo().getTargetVersion(),
                Boolean.toString(status.getDowngradeInfo().getEnabled()));
    }

    static String took(EndpointHealth endpoint) {
        return GoDuration.format(endpoint.tookNanos());
    }

    private static String notInUse(StatusResponse status) {
        if (status.getDbSize() <= 0) {
            return "0%";
        }
        return 100 - status.getDbSizeInUse() * 100 / status.getDbSize() + "%";
    }
}
