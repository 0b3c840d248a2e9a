/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.ctl.print.StatusText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code status} command, which is {@code endpoint status} with labels in the simple format. */
@Command(name = "status", description = "Prints the status of each endpoint, with labels.")
public final class StatusCommand extends CtlCommand {

    @Option(names = "--cluster", description = "Use the endpoints of all cluster members.")
    private boolean allMembers;

    @Override
    protected void run(CommandContext context) {
        Printer printer = context.printer(Printer.Kind.ENDPOINT);
        EndpointCommand.printStatus(
                context,
                allMembers,
                context.format() == OutputFormat.SIMPLE
                        ? statuses -> StatusText.of(statuses).forEach(context.output()::line)
                        : printer::endpointStatus);
    }
}
