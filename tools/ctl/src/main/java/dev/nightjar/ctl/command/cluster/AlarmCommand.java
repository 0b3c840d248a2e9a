/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code alarm} commands. */
@Command(name = "alarm", description = "Alarm commands.")
public final class AlarmCommand extends CommandGroup {

    @Command(name = "list", description = "Lists all active alarms.")
    void list(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "alarm list command accepts no arguments");
        Printer printer = context().printer(Printer.Kind.ALARM);
        try (Connection connection = context().connect()) {
            printer.alarms(connection.maintenance().alarm(AlarmRequest.getDefaultInstance()));
        }
    }

    @Command(name = "disarm", description = "Disarms all alarms and lists them.")
    void disarm(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "alarm disarm command accepts no arguments");
        Printer printer = context().printer(Printer.Kind.ALARM);
        AlarmResponse.Builder disarmed = AlarmResponse.newBuilder();
        try (Connection connection = context().connect()) {
            AlarmResponse active = connection.maintenance().alarm(AlarmRequest.getDefaultInstance());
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
}
