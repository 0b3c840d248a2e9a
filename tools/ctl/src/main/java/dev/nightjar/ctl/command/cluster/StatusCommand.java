/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code status} command, an alias for {@code endpoint status}. */
@Command(name = "status", description = "Alias for endpoint status.")
public final class StatusCommand extends CtlCommand {

    @Option(names = "--cluster", description = "Use the endpoints of all cluster members.")
    private boolean allMembers;

    @Override
    protected void run(CommandContext context) {
        EndpointCommand.printStatus(context, allMembers);
    }
}
