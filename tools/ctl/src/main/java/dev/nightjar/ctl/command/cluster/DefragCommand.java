/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.base.GoDuration;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import io.grpc.StatusRuntimeException;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code defrag} command. Defragments the endpoints sequentially. */
@Command(name = "defrag", description = "Defragments the storage of each endpoint to release free disk space.")
public final class DefragCommand extends CtlCommand {

    @Option(names = "--cluster", description = "Use the endpoints of all cluster members.")
    private boolean allMembers;

    @Parameters(hidden = true, arity = "0..*")
    @SuppressWarnings("UnusedVariable") // Accepted and ignored, as in etcdctl.
    private List<String> arguments = List.of();

    @Override
    protected void run(CommandContext context) {
        ConnectionOptions options = EndpointCommand.targets(context, allMembers);
        boolean failed = false;
        for (Endpoint endpoint : options.endpoints()) {
            long start = context.console().nanoTime().getAsLong();
            String error = defragment(options.withEndpoint(endpoint));
            String took = GoDuration.format(context.console().nanoTime().getAsLong() - start);
            if (error.isEmpty()) {
                context.console()
                        .out()
                        .print("Finished defragmenting etcd member[" + endpoint.text() + "]. took " + took + "\n");
            } else {
                failed = true;
                context.console()
                        .err()
                        .print("Failed to defragment etcd member[" + endpoint.text() + "]. took " + took + ". (" + error
                                + ")\n");
            }
        }
        if (failed) {
            throw new CtlException(ExitCode.ERROR, "");
        }
    }

    /** Returns the error message, or an empty string on success. */
    private static String defragment(ConnectionOptions endpoint) {
        try (Connection connection = Connection.open(endpoint)) {
            var _ = connection.maintenance().defragment(DefragmentRequest.getDefaultInstance());
            return "";
        } catch (StatusRuntimeException | CtlException e) {
            return RpcErrors.message(e);
        }
    }
}
