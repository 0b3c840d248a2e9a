/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.ctl.client.ConnectionOptions;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.Endpoint;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.client.MemberHttpClient;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.print.Printer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code watchers} command, a Nightjar extension. */
@Command(
        name = "watchers",
        description = {
            "Lists the watchers of each endpoint in descending order of lag.",
            "Requires a Nightjar server started with --enable-pprof."
        })
public final class WatchersCommand extends CtlCommand {

    @Option(
            names = "--limit",
            paramLabel = "COUNT",
            defaultValue = "100",
            description = "Maximum number of watchers per endpoint, up to 10000. Default: ${DEFAULT-VALUE}.")
    private int limit;

    @Override
    protected void run(CommandContext context) {
        Printer printer = context.printer(Printer.Kind.WATCHERS);
        ConnectionOptions options = context.connectionOptions();
        boolean complete = true;
        for (Endpoint endpoint : options.endpoints()) {
            try {
                printer.watchers(endpoint.text(), MemberHttpClient.watchers(options, endpoint, limit));
            } catch (CtlException e) {
                if (e.exitCode() != ExitCode.ERROR) {
                    throw e;
                }
                complete = false;
                context.console()
                        .err()
                        .print("Failed to get the watchers of endpoint " + endpoint.text() + " (" + e.text() + ")\n");
            }
        }
        if (!complete) {
            throw new CtlException(ExitCode.ERROR, "");
        }
    }
}
