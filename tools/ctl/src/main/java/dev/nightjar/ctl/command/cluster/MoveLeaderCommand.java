/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code move-leader} command. */
@Command(
        name = "move-leader",
        description = {
            "Transfers leadership to the member with the given ID.",
            "The endpoints must include the current leader."
        })
public final class MoveLeaderCommand extends CtlCommand {

    @Parameters(paramLabel = "ID", arity = "0..*")
    private List<String> arguments = List.of();

    @Override
    protected void run(CommandContext context) {
        if (arguments.size() != 1) {
            throw CtlException.badArguments("move-leader command needs 1 argument");
        }
        long target = Arguments.memberId(arguments.getFirst());
        Printer printer = context.printer(Printer.Kind.CLUSTER_CHANGE);
        ConnectionOptions options = context.connectionOptions();
        RuntimeException lastFailure = null;
        for (Endpoint endpoint : options.endpoints()) {
            boolean isLeader = false;
            try (Connection connection = Connection.open(options.withEndpoint(endpoint))) {
                StatusResponse status = connection.maintenance().status(StatusRequest.getDefaultInstance());
                isLeader = status.getLeader() == status.getHeader().getMemberId();
                if (isLeader) {
                    move(connection, status.getLeader(), target, printer);
                    return;
                }
            } catch (StatusRuntimeException | CtlException e) { // a learner also rejects the login
                if (isLeader) {
                    throw e;
                }
                lastFailure = e; // reported only if no other endpoint is the leader
            }
        }
        throw lastFailure != null ? lastFailure : noLeader(options);
    }

    private static void move(Connection connection, long leader, long target, Printer printer) {
        MoveLeaderRequest request =
                MoveLeaderRequest.newBuilder().setTargetID(target).build();
        printer.clusterChange(
                "Leadership transferred from %x to %x".formatted(leader, target),
                connection.maintenance().moveLeader(request));
    }

    private static CtlException noLeader(ConnectionOptions options) {
        return CtlException.badArguments(options.endpoints().stream()
                .map(Endpoint::text)
                .collect(Collectors.joining(" ", "no leader endpoint given at [", "]")));
    }
}
