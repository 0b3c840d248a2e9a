/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest.DowngradeAction;
import dev.nightjar.proto.etcdserverpb.DowngradeResponse;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code downgrade} commands. */
@Command(name = "downgrade", description = "Downgrade commands.")
public final class DowngradeCommand extends CommandGroup {

    private static final String NO_VERSION = "TARGET_VERSION not provided";

    @Command(name = "validate", description = "Checks whether the cluster can be downgraded to a version, such as 3.6.")
    void validate(@Parameters(paramLabel = "VERSION", arity = "0..*") @Nullable List<String> arguments) {
        send(DowngradeAction.VALIDATE, "validate", version(arguments));
    }

    @Command(name = "enable", description = "Starts a downgrade to a version, such as 3.6.")
    void enable(@Parameters(paramLabel = "VERSION", arity = "0..*") @Nullable List<String> arguments) {
        send(DowngradeAction.ENABLE, "enable", version(arguments));
    }

    @Command(name = "cancel", description = "Cancels the downgrade in progress.")
    void cancel(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> ignored) {
        send(DowngradeAction.CANCEL, "cancel", "");
    }

    private static String version(@Nullable List<String> arguments) {
        return Arguments.single(
                arguments, arguments == null || arguments.isEmpty() ? NO_VERSION : "too many arguments");
    }

    private void send(DowngradeAction action, String name, String version) {
        Printer printer = context().printer(Printer.Kind.CLUSTER_CHANGE);
        try (Connection connection = context().connect()) {
            DowngradeRequest request = DowngradeRequest.newBuilder()
                    .setAction(action)
                    .setVersion(version)
                    .build();
            DowngradeResponse response = connection.maintenance().downgrade(request);
            printer.clusterChange("Downgrade " + name + " success, cluster version " + response.getVersion(), response);
        }
    }
}
