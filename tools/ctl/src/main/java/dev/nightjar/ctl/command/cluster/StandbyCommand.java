/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.command.Confirmation;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.ctl.print.StandbyText;
import dev.nightjar.proto.v1.DescribeStandbyRequest;
import dev.nightjar.proto.v1.DescribeStandbyResponse;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.proto.v1.PromoteStandbyResponse;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.VerifyStandbyRequest;
import dev.nightjar.proto.v1.VerifyStandbyResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code standby} commands, a Nightjar extension. */
@Command(
        name = "standby",
        description = "Commands for a standby, which is a read-only cluster that replicates a source cluster.")
public final class StandbyCommand extends CommandGroup {

    @Command(
            name = "status",
            description = {
                "Shows the standby's state, source and lag, and the last revision at which both"
                        + " clusters had the same hash.",
                "Exits with 1 if the standby has halted, or if the source has accepted writes after the promotion."
            })
    void status() {
        Printer printer = context().printer(Printer.Kind.STANDBY);
        try (Connection connection = context().connect()) {
            DescribeStandbyResponse response = describe(connection);
            printer.standby(response);
            context().output().flush(); // precedes the error
            if (response.getStandby().getState() == StandbyStatus.State.HALTED) {
                throw new CtlException(ExitCode.ERROR, "the standby has halted");
            }
            if (!response.getStandby().getConflict().isEmpty()) {
                throw new CtlException(
                        ExitCode.ERROR, "the source has accepted writes that this cluster does not have");
            }
        }
    }

    @Command(
            name = "verify",
            description = {
                "Compares the hashes of the standby and its source now, and shows the status.",
                "If the source is etcd, the member that computes the hash pauses its writes for"
                        + " about a second per gigabyte."
            })
    void verify() {
        Printer printer = context().printer(Printer.Kind.STANDBY);
        try (Connection connection = context().connect()) {
            var _ = describe(connection); // explains a server that is no standby
            VerifyStandbyResponse response =
                    connection.adminWithoutDeadline().verifyStandby(VerifyStandbyRequest.getDefaultInstance());
            printer.standby(DescribeStandbyResponse.newBuilder()
                    .setStandby(response.getStandby())
                    .build());
        } catch (StatusRuntimeException e) {
            throw new CtlException(ExitCode.ERROR, StandbyText.printable(RpcErrors.message(e)), e);
        }
    }

    @Command(
            name = "promote",
            description = {
                "Makes the standby accept writes instead of its source.",
                "Prints a plan and asks for confirmation. The promotion has no timeout, and is safe to repeat."
            })
    void promote(
            @Mixin Confirmation confirmation,
            @Option(
                            names = "--force",
                            description =
                                    "Promote without the source, if the source is lost. On a cluster that is already"
                                            + " promoted, confirm that the source is stopped for good.")
                    boolean force) {
        CommandContext context = context();
        Printer printer = context.printer(Printer.Kind.STANDBY);
        Consumer<String> lines =
                context.format() == OutputFormat.SIMPLE ? context.output()::line : context.console()::notice;
        try (Connection connection = context.connect()) {
            StandbyStatus status = describe(connection).getStandby();
            List<String> plan = plan(status, force);
            if (plan.isEmpty()) {
                lines.accept("This cluster has already been promoted; nothing was changed.");
                printer.promotion(
                        PromoteStandbyResponse.newBuilder().setStandby(status).build());
                return;
            }
            plan.forEach(lines);
            boolean promoted = status.getState() == StandbyStatus.State.PROMOTED;
            confirmation.require(context, promoted ? "Is the source stopped for good?" : "Promote?");
            printer.promotion(sendPromotion(connection, force));
        }
    }

    /** Returns the plan, which is empty if there is nothing to do. */
    private static List<String> plan(StandbyStatus status, boolean force) {
        return switch (status.getState()) {
            case BOOTSTRAPPING ->
                throw new CtlException(
                        ExitCode.ERROR, "the standby has no data yet; see 'nightjar ctl standby status'");
            case FOLLOWING, PROMOTING -> force ? StandbyText.forcedPlan(status) : StandbyText.plan(status);
            case HALTED -> {
                if (!force) {
                    throw new CtlException(
                            ExitCode.ERROR,
                            "the standby has halted, so only --force can promote it; see 'nightjar ctl standby status'");
                }
                yield StandbyText.forcedPlan(status);
            }
            case PROMOTED -> force && status.getFenced() ? StandbyText.detachPlan(status) : List.of();
            case DETACHED -> List.of();
            case STATE_UNSPECIFIED, UNRECOGNIZED ->
                throw new CtlException(
                        ExitCode.ERROR, "the standby is in a state that this client does not know; use a newer client");
        };
    }

    private static DescribeStandbyResponse describe(Connection connection) {
        DescribeStandbyResponse response;
        try {
            response = connection.admin().describeStandby(DescribeStandbyRequest.getDefaultInstance());
        } catch (StatusRuntimeException e) {
            throw switch (e.getStatus().getCode()) {
                case UNIMPLEMENTED ->
                    new CtlException(
                            ExitCode.ERROR,
                            "the server is etcd or etcd's proxy; select the standby with --endpoints",
                            e);
                case PERMISSION_DENIED ->
                    new CtlException(
                            ExitCode.ERROR, RpcErrors.message(e) + "; the standby commands require the root role", e);
                default -> e;
            };
        }
        if (!response.hasStandby()) {
            throw new CtlException(
                    ExitCode.ERROR, "this cluster is not a standby; a standby is started with --standby-of");
        }
        return response;
    }

    /** The server downloads and hashes the whole store, so the call has no deadline. */
    private static PromoteStandbyResponse sendPromotion(Connection connection, boolean force) {
        try {
            return connection
                    .adminWithoutDeadline()
                    .promoteStandby(
                            PromoteStandbyRequest.newBuilder().setForce(force).build());
        } catch (StatusRuntimeException e) {
            String message = e.getStatus().getCode() == Status.Code.FAILED_PRECONDITION
                    ? StandbyText.printable(String.valueOf(e.getStatus().getDescription()))
                    : RpcErrors.message(e) + "\nThe outcome is unknown. It is safe to repeat the command.";
            throw new CtlException(ExitCode.ERROR, message, e);
        }
    }
}
