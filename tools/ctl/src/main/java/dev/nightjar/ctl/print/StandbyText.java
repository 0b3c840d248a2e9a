/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import static dev.nightjar.ctl.print.StatusText.add;

import dev.nightjar.cli.Moment;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.proto.v1.PromoteStandbyResponse;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import java.util.ArrayList;
import java.util.List;

/** The status, the plans and the result of the {@code standby} commands, as lines. */
public final class StandbyText {

    private static final String DECLARE_STOPPED =
            "If the source's machines are gone, confirm that it is stopped: nightjar ctl standby promote --force";

    private static final String VERIFICATION_WAITING =
            "postponed, because computing a hash would pause the source's writes; to compare"
                    + " now: nightjar ctl standby verify";

    private StandbyText() {}

    static List<String> status(StandbyStatus status) {
        List<String> lines = new ArrayList<>();
        boolean promoted = status.getState() == State.PROMOTED || status.getState() == State.DETACHED;
        add(lines, "State", status.getState().name());
        add(lines, "Source", source(status));
        if (status.getState() != State.BOOTSTRAPPING) {
            add(lines, "Revision", Long.toString(status.getRevision()));
            if (promoted) {
                add(lines, "Promoted", promotedAfter(status));
            } else {
                add(lines, "Last contact", lastContact(status));
                add(lines, "Lag", status.getState() == State.HALTED ? "" : duration(status.getLagMs()));
            }
            add(lines, "Hashes equal", verified(status));
            add(lines, "Comparison", status.getVerificationWaiting() ? VERIFICATION_WAITING : "");
        }
        add(lines, "Error", status.getError());
        add(lines, "Conflict", status.getConflict());
        if (status.getState() == State.PROMOTED && status.getFenced()) {
            add(lines, "Held leases", Long.toString(status.getHeldLeases()));
            add(lines, "Waiting for", String.join(",", status.getWaitingForList()));
        }
        lines.addAll(addresses(status));
        lines.addAll(nextStep(status));
        return lines;
    }

    private static List<String> addresses(StandbyStatus status) {
        List<String> lines = new ArrayList<>();
        for (SourceAddress address : status.getAddressesList()) {
            String member = address.getMember().isEmpty()
                    ? ""
                    : " (" + address.getMember() + (address.getPeer() ? ", peer URL)" : ")");
            String error = address.getError().isEmpty() ? "" : ": " + address.getError();
            add(lines, "Tried", address.getUrl() + member + " " + outcome(address) + error);
        }
        return lines;
    }

    private static String outcome(SourceAddress address) {
        return switch (address.getOutcome()) {
            case RESPONDED -> "IS RUNNING";
            case ACCEPTED -> "MAY BE RUNNING: it accepts connections, but does not respond";
            case OTHER_CLUSTER -> "belongs to another cluster";
            case THIS_CLUSTER -> "leads to this cluster";
            case CLOSED -> "closes connections without a response";
            case UNREACHABLE -> "cannot be reached";
            case REFUSED -> "refuses connections";
            case OUTCOME_UNSPECIFIED, UNRECOGNIZED -> "gave a result that this client does not know";
        };
    }

    static List<String> promotion(PromoteStandbyResponse response) {
        StandbyStatus status = response.getStandby();
        List<String> lines = new ArrayList<>();
        lines.add("Promoted " + promotedAfter(status) + "."
                + (response.getPauseMs() > 0
                        ? " Writes were paused for " + duration(response.getPauseMs()) + "."
                        : ""));
        if (!status.getConflict().isEmpty()) {
            lines.add("Conflict: " + printable(status.getConflict()));
        }
        lines.addAll(nextStep(status));
        return lines;
    }

    /** Returns the plan of a promotion that involves the source. */
    public static List<String> plan(StandbyStatus status) {
        List<String> lines = new ArrayList<>(status(status));
        lines.addAll(List.of(
                "",
                "1. Fence the source with a CORRUPT alarm, which stops its writes.",
                "2. Copy its last changes, its leases and its users, and compare the hashes.",
                "3. Accept writes here. If a step fails, the fence is lifted and this cluster remains a standby.",
                "",
                "Stop the source next. Until then it serves stale reads and renews leases, and others can lift the",
                "fence, for example with 'etcdctl alarm disarm'. Writes that the source accepts"
                        + " after that are not copied."));
        return lines;
    }

    /** Returns the plan of a promotion without the source. */
    public static List<String> forcedPlan(StandbyStatus status) {
        List<String> lines = new ArrayList<>(status(status));
        if (status.getFencedByOther()) {
            lines.addAll(
                    List.of(
                            "",
                            "WARNING: at the last contact, somebody else had fenced the source. If another standby has taken over, both will accept writes."));
        }
        lines.addAll(List.of(
                "",
                "All addresses of the source are tried again first. If the source may be running,"
                        + " the promotion is refused"
                        + (status.getState() == State.HALTED ? ", unless the source can be fenced." : "."),
                "This cluster will accept writes without its source. It may lack:"));
        long known = status.getSourceRevision() - status.getRevision();
        lines.add("- all changes after revision " + status.getRevision()
                + (known > 0 ? "; the source had reached revision " + status.getSourceRevision() : ""));
        lines.add("- leases without keys, and recent changes to users, roles and passwords");
        if (status.getUnknownTtlLeases() > 0) {
            lines.add("- the TTL of " + status.getUnknownTtlLeases()
                    + " of its leases, which get a TTL of one hour instead");
        }
        lines.addAll(List.of(
                "",
                "The revision is bumped and all history is compacted, so watchers get an error and"
                        + " list their keys again.",
                "Unless the source is fenced, leases restart with their full TTL at once, so make"
                        + " sure that no client still uses the source.",
                "While --standby-of is set, the source is fenced with a CORRUPT alarm if it is or becomes reachable,",
                "unless it has another cluster ID."));
        return lines;
    }

    /** Returns the plan for declaring the fenced source stopped. */
    public static List<String> detachPlan(StandbyStatus status) {
        List<String> lines = addresses(status);
        lines.addAll(List.of(
                "You confirm that the source is stopped: " + printable(source(status)),
                "This cluster will no longer monitor or fence the source. The leases whose expiry was suspended ("
                        + status.getHeldLeases() + ") restart with their full TTL.",
                "If the source still runs, a client there may keep a lock that another client acquires here."));
        return lines;
    }

    /** Quotes a text that could control the terminal. The server's messages contain keys and the source's errors. */
    public static String printable(String text) {
        return text.chars().anyMatch(Character::isISOControl) ? Quoted.of(text) : text;
    }

    private static List<String> nextStep(StandbyStatus status) {
        return switch (status.getState()) {
            case PROMOTED ->
                status.getFenced()
                        ? List.of(
                                "Next: move the clients here and stop all members of the source."
                                        + (status.getHeldLeases() > 0
                                                ? " Until then, the leases that were copied from the source do not expire."
                                                : ""),
                                DECLARE_STOPPED)
                        : List.of(
                                "Next: move the clients here, and keep the source stopped.",
                                "Remove --standby-of once the source cannot come back. Until then, this cluster"
                                        + " fences the source if it does.");
            case DETACHED -> List.of("The source is no longer contacted, and --standby-of can be removed.");
            case BOOTSTRAPPING, FOLLOWING, HALTED, PROMOTING, STATE_UNSPECIFIED, UNRECOGNIZED -> List.of();
        };
    }

    private static String source(StandbyStatus status) {
        long cluster = status.getSourceClusterId();
        return status.getSource() + (cluster == 0 ? "" : " (cluster " + Formats.hexId(cluster) + ")");
    }

    private static String promotedAfter(StandbyStatus status) {
        return (status.getForced() ? "by force " : "") + "after revision " + status.getPromotedRevision();
    }

    private static String lastContact(StandbyStatus status) {
        return status.getContactTimeMs() == 0
                ? "unknown"
                : Moment.format(status.getContactTimeMs()) + ", at revision " + status.getSourceRevision();
    }

    private static String verified(StandbyStatus status) {
        return status.getVerifiedRevision() == 0
                ? "not compared yet"
                : Moment.format(status.getVerifiedTimeMs()) + ", at revision " + status.getVerifiedRevision();
    }

    private static String duration(long millis) {
        return millis < 10_000 ? millis + " ms" : millis / 1000 + " s";
    }
}
