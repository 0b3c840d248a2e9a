/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import dev.nightjar.cli.text.Numbers;
import dev.nightjar.ctl.print.Printer.EndpointStatus;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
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
