/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static dev.nightjar.replication.AlarmAdvice.problem;

import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.v1.Problem;
import dev.nightjar.proto.v1.Problem.Cause;
import dev.nightjar.replication.Watchdog.StorageFault;
import dev.nightjar.replication.admission.StateLimit;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.cluster.MemberRegistry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.BooleanSupplier;

/** Finds the reasons why writes fail, from this member's state alone. Thread-safe; does not block. */
public final class Diagnosis {
    private final MemberId self;
    private final Registries registries;
    private final BooleanSupplier knowsLeader;
    private final Watchdog watchdog;
    private final DiskReserve reserve;
    private final StateLimit stateLimit;

    Diagnosis(
            MemberId self,
            Registries registries,
            BooleanSupplier knowsLeader,
            Watchdog watchdog,
            DiskReserve reserve,
            StateLimit stateLimit) {
        this.self = self;
        this.registries = registries;
        this.knowsLeader = knowsLeader;
        this.watchdog = watchdog;
        this.reserve = reserve;
        this.stateLimit = stateLimit;
    }

    /** Returns the problems of the cluster and of this member, in the order in which to resolve them. */
    public List<Problem> problems() {
        List<Problem> problems = new ArrayList<>(alarms());
        StorageFault fault = watchdog.fault();
        if (reserve.isFull()) {
            problems.add(problem(
                    Cause.DISK_FULL,
                    self.value(),
                    "The disk of member " + self + " is full.",
                    "Enlarge the disk, or delete other files on it. The member needs no restart."));
        } else if (fault != null && fault.stalled()) {
            problems.add(problem(
                    Cause.STALLED,
                    self.value(),
                    "Member " + self + " cannot write, because " + fault.reason() + ". Its data may be outdated.",
                    "Fix its disk or volume. The member needs no restart."));
        }
        // The others have a leader while a stalled member is left behind.
        if (!knowsLeader.getAsBoolean() && !watchdog.isLeftBehind()) {
            problems.add(problem(
                    Cause.NO_LEADER,
                    self.value(),
                    "This member has no leader, so writes and logins fail, and its data may be outdated.",
                    "If this lasts for more than a few seconds, the member cannot reach a quorum. Start the stopped"
                            + " voters, or repair the network."));
        }
        if (stateLimit.isOutgrown()) {
            problems.add(problem(
                    Cause.MEMORY_FULL,
                    self.value(),
                    "The data exceeds the memory limit of member " + self + ".",
                    "Restart it with as much memory as the voters have."));
        }
        stateLimit
                .rejecting()
                .forEach(usage -> problems.add(problem(
                        Cause.MEMORY_FULL,
                        0,
                        "Writes that need more memory are rejected, because " + usage.share() + ".",
                        "To make space, " + usage.remedy() + ".")));
        problems.sort(Comparator.comparing(Problem::getCause));
        return problems;
    }

    /** Returns the problems that name this member. */
    List<Problem> ownProblems() {
        return problems().stream()
                .filter(problem -> problem.getMemberId() == self.value())
                .toList();
    }

    List<Problem> alarms() {
        if (registries.alarms().all().isEmpty()) {
            return List.of();
        }
        MemberRegistry members = registries.members();
        var advice = new AlarmAdvice(
                id -> members.find(id) != null,
                id -> members.removed().containsKey(id),
                registries.standby().isReadOnly());
        return advice.explain(registries.alarms().all());
    }
}
