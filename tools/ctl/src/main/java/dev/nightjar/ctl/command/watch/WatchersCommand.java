/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.v1.ListWatchersRequest;
import dev.nightjar.proto.v1.ListWatchersResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code watchers} command, a Nightjar extension. */
@Command(
        name = "watchers",
        description = {
            "Lists the watchers of each endpoint in descending order of lag.",
            "Requires a Nightjar server, and the root role if authentication is enabled."
        })
public final class WatchersCommand extends CtlCommand {
    private static final int MAX_LIMIT = 10_000;

    @Option(
            names = "--limit",
            paramLabel = "COUNT",
            defaultValue = "100",
            description = "Maximum number of watchers per endpoint, up to 10000. Default: ${DEFAULT-VALUE}.")
    private int limit;

    @Override
    protected void run(CommandContext context) {
        Printer printer = context.printer(Printer.Kind.WATCHERS);
        if (limit < 1 || limit > MAX_LIMIT) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, "--limit must be from 1 to " + MAX_LIMIT);
        }
        ListWatchersRequest request =
                ListWatchersRequest.newBuilder().setLimit(limit).build();
        ConnectionOptions options = context.connectionOptions();
        boolean complete = true;
        for (Endpoint endpoint : options.endpoints()) {
            ListWatchersResponse response;
            try (Connection connection = Connection.open(options.withEndpoint(endpoint))) {
                response = connection.admin().listWatchers(request);
            } catch (StatusRuntimeException | CtlException e) {
                complete = false;
                context.console()
                        .err()
                        .print("Failed to get the watchers of endpoint " + endpoint.text() + " (" + reason(e) + ")\n");
                continue;
            }
            printer.watchers(endpoint.text(), response);
        }
        if (!complete) {
            throw new CtlException(ExitCode.ERROR, "");
        }
    }

    private static String reason(RuntimeException failure) {
        return switch (Status.fromThrowable(failure).getCode()) {
            case UNIMPLEMENTED -> "the server cannot list watchers; this is a Nightjar extension that etcd lacks";
            case PERMISSION_DENIED -> RpcErrors.message(failure) + "; listing watchers requires the root role";
            default -> RpcErrors.message(failure);
        };
    }
}
