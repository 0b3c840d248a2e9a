/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import static dev.nightjar.proto.v1.Problem.Cause.CORRUPT;
import static dev.nightjar.proto.v1.Problem.Cause.FENCED;

import dev.nightjar.base.FenceIds;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.ctl.print.StatusText;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.v1.DescribeHealthRequest;
import dev.nightjar.proto.v1.DescribeHealthResponse;
import dev.nightjar.proto.v1.Problem;
import io.grpc.StatusRuntimeException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code alarm} commands. */
@Command(name = "alarm", description = "Alarm commands.")
public final class AlarmCommand extends CommandGroup {

    @Command(name = "list", description = "Lists all active alarms, and explains them on standard error.")
    void list(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "alarm list command accepts no arguments");
        Printer printer = context().printer(Printer.Kind.ALARM);
        try (Connection connection = context().connect()) {
            AlarmResponse active = connection.maintenance().alarm(AlarmRequest.getDefaultInstance());
            printer.alarms(active);
            if (active.getAlarmsCount() > 0) {
                explain(health(connection).getProblemsList());
            }
        }
    }

    @Command(
            name = "disarm",
            description = {
                "Disarms all alarms and lists them.",
                "Refuses if a standby has fenced the cluster with a CORRUPT alarm."
            })
    void disarm(
            @Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments,
            @Option(names = "--force", description = "Also lift a fence, although two clusters may then accept writes.")
                    boolean force) {
        Arguments.require(arguments, 0, 0, "alarm disarm command accepts no arguments");
        Printer printer = context().printer(Printer.Kind.ALARM);
        AlarmResponse.Builder disarmed = AlarmResponse.newBuilder();
        try (Connection connection = context().connect()) {
            AlarmResponse active = connection.maintenance().alarm(AlarmRequest.getDefaultInstance());
            if (!force && active.getAlarmsList().stream().anyMatch(alarm -> isFence(connection, alarm))) {
                throw new CtlException(
                        ExitCode.ERROR,
                        "a CORRUPT alarm appears to be the fence of a standby, so nothing was disarmed: two clusters"
                                + " could accept writes. Pass --force only if no standby has taken over or ever will.");
            }
            for (AlarmMember alarm : active.getAlarmsList()) {
                AlarmRequest request = AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setMemberID(alarm.getMemberID())
                        .setAlarmValue(alarm.getAlarmValue())
                        .build();
                disarmed.addAllAlarms(connection.maintenance().alarm(request).getAlarmsList());
            }
        }
        printer.alarms(disarmed.build());
    }

    /** etcd does not explain its alarms, so there an ID that belongs to no current member counts as a fence. */
    private static boolean isFence(Connection connection, AlarmMember alarm) {
        long id = alarm.getMemberID();
        if (alarm.getAlarm() != AlarmType.CORRUPT || !FenceIds.isPossible(id)) {
            return false;
        }
        for (Problem problem : health(connection).getProblemsList()) {
            if (problem.getMemberId() == id && (problem.getCause() == FENCED || problem.getCause() == CORRUPT)) {
                return problem.getCause() == FENCED;
            }
        }
        return connection.cluster().memberList(MemberListRequest.getDefaultInstance()).getMembersList().stream()
                .noneMatch(member -> member.getID() == id);
    }

    /** Returns an empty response if the endpoint does not tell: it is etcd or etcd's proxy. */
    static DescribeHealthResponse health(Connection connection) {
        try {
            return connection.admin().describeHealth(DescribeHealthRequest.getDefaultInstance());
        } catch (StatusRuntimeException _) {
            return DescribeHealthResponse.getDefaultInstance();
        }
    }

    private void explain(List<Problem> problems) {
        context().output().flush(); // precedes the explanations
        StatusText.problems(problems).forEach(context().console()::notice);
    }
}
