/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import dev.nightjar.cli.text.Numbers;
import dev.nightjar.ctl.print.Printer.EndpointStatus;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.v1.Problem;
import java.util.ArrayList;
import java.util.List;

/** The output of the {@code status} command: a block of labeled lines for each endpoint. */
public final class StatusText {

    private StatusText() {}

    public static List<String> of(List<EndpointStatus> endpoints) {
        List<String> lines = new ArrayList<>();
        for (EndpointStatus endpoint : endpoints) {
            if (!lines.isEmpty()) {
                lines.add("");
            }
            StatusResponse status = endpoint.status();
            add(lines, "Endpoint", endpoint.endpoint());
            add(lines, "Member", Formats.hexId(status.getHeader().getMemberId()) + " (" + role(endpoint) + ")");
            add(lines, "Version", version(endpoint));
            add(lines, "Revision", Long.toString(status.getHeader().getRevision()));
            add(lines, "Size", size(status));
            add(lines, "Raft", raft(status));
            add(lines, "Downgrade to", status.getDowngradeInfo().getTargetVersion());
            status.getErrorsList().forEach(error -> add(lines, "Error", error.strip()));
            lines.addAll(problems(endpoint.problems()));
        }
        return lines;
    }

    /** Returns the server's explanation and remedy for each problem. */
    public static List<String> problems(List<Problem> problems) {
        List<String> lines = new ArrayList<>();
        for (Problem problem : problems) {
            add(lines, "Problem", problem.getSummary());
            add(lines, "Remedy", problem.getRemedy());
        }
        return lines;
    }

    private static String role(EndpointStatus endpoint) {
        StatusResponse status = endpoint.status();
        if (status.getIsLearner()) {
            return endpoint.readReplica() ? "read replica" : "learner";
        }
        return status.getHeader().getMemberId() == status.getLeader() ? "leader" : "follower";
    }

    private static String version(EndpointStatus endpoint) {
        String etcd = endpoint.status().getVersion();
        return endpoint.nightjarVersion().isEmpty()
                ? etcd
                : "Nightjar " + endpoint.nightjarVersion() + " (etcd API " + etcd + ")";
    }

    private static String size(StatusResponse status) {
        return Numbers.size(status.getDbSize()) + ", " + Numbers.size(status.getDbSizeInUse()) + " in use"
                + (status.getDbSizeQuota() > 0 ? ", quota " + Numbers.size(status.getDbSizeQuota()) : "");
    }

    private static String raft(StatusResponse status) {
        return "term %d, index %d, applied %d"
                .formatted(status.getRaftTerm(), status.getRaftIndex(), status.getRaftAppliedIndex());
    }

    /** Adds a labeled line, unless the value is empty. */
    static void add(List<String> lines, String label, String value) {
        if (!value.isEmpty()) {
            lines.add("%-14s%s".formatted(label + ":", StandbyText.printable(value)));
        }
    }
}
