/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.base.FenceIds;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.v1.Problem;
import dev.nightjar.proto.v1.Problem.Cause;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * Says what alarms mean and how to end them. The log, {@code ctl} and the console all show these texts. Thread-safe if
 * the predicates are.
 *
 * <p>{@code alarm disarm} clears all alarms at once, so only the most serious kind of alarm gets a remedy of its own.
 *
 * @param isMember whether an ID belongs to a current member
 * @param isRemoved whether an ID belongs to a removed member
 * @param isStandby whether the cluster is a read-only standby
 */
record AlarmAdvice(LongPredicate isMember, LongPredicate isRemoved, boolean isStandby) {
    private static final String DISARM = "run `nightjar ctl alarm disarm`.";

    private static final String STOP_FENCED_CLUSTER = "Do not disarm the alarm, or two clusters may accept writes."
            + " Once `nightjar ctl standby status` shows PROMOTED on the standby, move the clients there and stop this"
            + " cluster. If the standby is lost after it has accepted writes, restore its backup. Only if it has never"
            + " accepted writes and will never run again, or if this cluster was restored to replace it, run"
            + " `nightjar ctl alarm disarm --force`.";
    private static final String ADD_SPACE =
            "enlarge the full disk or restart one member at a time with a larger `--quota-backend-bytes`, and then "
                    + DISARM;

    private static final String FREE_SPACE = "See what fills the store with `nightjar ctl usage`, and delete the keys"
            + " that you do not need. Then discard the history with `nightjar ctl compaction REVISION` at the current"
            + " revision, run `nightjar ctl defrag --cluster`, and " + DISARM + " To keep all data instead, "
            + ADD_SPACE;

    /** Returns a problem for each alarm, the most serious first. */
    List<Problem> explain(Collection<AlarmMember> alarms) {
        List<Problem> problems = alarms.stream()
                .map(alarm -> alarm.getAlarm() == AlarmType.CORRUPT
                        ? corrupt(alarm.getMemberID())
                        : noSpace(alarm.getMemberID()))
                .sorted(Comparator.comparing(Problem::getCause)
                        .thenComparing(problem -> !needsRepair(problem))
                        .thenComparingLong(Problem::getMemberId))
                .toList();
        return problems.stream()
                .map(problem -> defer(problem, problems.getFirst()))
                .toList();
    }

    /** Returns whether members still have the data that an alarm doubts. */
    private boolean needsRepair(Problem problem) {
        return problem.getCause() == Cause.CORRUPT
                && (problem.getMemberId() == 0 || isMember.test(problem.getMemberId()));
    }

    private Problem defer(Problem problem, Problem mostSerious) {
        if (problem.getCause() == mostSerious.getCause() && needsRepair(problem) == needsRepair(mostSerious)) {
            return problem;
        }
        String remedy = mostSerious.getCause() == Cause.FENCED
                ? "Leave this alarm as it is while the cluster is fenced."
                : "Resolve the CORRUPT alarm above first.";
        return problem.toBuilder().setRemedy(remedy).build();
    }

    private Problem corrupt(long id) {
        String alarm = "CORRUPT alarm: writes are rejected, because ";
        String differs = alarm + "the data of member " + new MemberId(id) + " differs from that of the majority.";
        if (id == 0) {
            return problem(
                    Cause.CORRUPT,
                    id,
                    alarm + "the data of the members differs, and no majority agrees.",
                    "Restore a backup, or build a new cluster from one member whose data you trust. The alarm is"
                            + " copied with the data, so then " + DISARM);
        }
        if (isMember.test(id)) {
            return problem(
                    Cause.CORRUPT,
                    id,
                    differs,
                    "Keep a copy of its data directory, remove it with `nightjar ctl member remove " + new MemberId(id)
                            + "`, and add a replacement. Once every member that an alarm names is removed, " + DISARM);
        }
        if (isRemoved.test(id)) {
            return problem(Cause.CORRUPT, id, differs, "That member has been removed, so " + DISARM);
        }
        if (FenceIds.isPossible(id)) {
            return problem(
                    Cause.FENCED,
                    id,
                    "A standby has fenced this cluster with a CORRUPT alarm in order to take over. Writes are rejected,"
                            + " and reads may be outdated.",
                    STOP_FENCED_CLUSTER);
        }
        return problem(
                Cause.CORRUPT,
                id,
                "CORRUPT alarm: writes are rejected. The alarm names " + new MemberId(id)
                        + ", which is not a member, so a client has raised it or it was restored from a snapshot.",
                "If you trust the data, " + DISARM);
    }

    private Problem noSpace(long id) {
        return problem(
                Cause.NOSPACE,
                id,
                "NOSPACE alarm" + (id == 0 ? "" : " on member " + new MemberId(id))
                        + ": puts and lease grants are rejected, because the quota or the disk has filled up.",
                isStandby ? "A standby cannot delete or compact, so " + ADD_SPACE : FREE_SPACE);
    }

    static Problem problem(Cause cause, long memberId, String summary, String remedy) {
        return Problem.newBuilder()
                .setCause(cause)
                .setMemberId(memberId)
                .setSummary(summary)
                .setRemedy(remedy)
                .build();
    }
}
