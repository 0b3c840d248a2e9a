/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.v1.DescribeUsageRequest;
import io.grpc.StatusRuntimeException;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code usage} command, a Nightjar extension. */
@Command(
        name = "usage",
        description = {
            "Shows the prefixes and keys that take the most space, including their history, and"
                    + " what uses the server's memory.",
            "Requires a Nightjar server, and the root role if authentication is enabled. The scan has no timeout."
        })
public final class UsageCommand extends CtlCommand {
    private static final int MAX_DEPTH = 16;
    private static final int MAX_LIMIT = 500;

    @Parameters(paramLabel = "PREFIX", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = "--depth",
            paramLabel = "N",
            defaultValue = "2",
            description = "Levels of prefixes to show below PREFIX, up to 16. Default: ${DEFAULT-VALUE}.")
    private int depth;

    @Option(
            names = "--limit",
            paramLabel = "COUNT",
            defaultValue = "10",
            description = "Maximum number of prefixes or keys per table, up to 500. Default: ${DEFAULT-VALUE}.")
    private int limit;

    @Option(
            names = "--separator",
            paramLabel = "BYTE",
            defaultValue = "/",
            description = "The character that separates the levels of a key. Default: ${DEFAULT-VALUE}.")
    private String separator = "/";

    @Override
    protected void run(CommandContext context) {
        Printer printer = context.printer(Printer.Kind.USAGE);
        List<String> prefix = Arguments.require(arguments, 0, 1, "usage command takes at most one argument as prefix");
        DescribeUsageRequest request = DescribeUsageRequest.newBuilder()
                .setPrefix(RawText.bytes(prefix.isEmpty() ? "" : prefix.getFirst()))
                .setDepth(requireAtMost("--depth", depth, MAX_DEPTH))
                .setLimit(requireAtMost("--limit", limit, MAX_LIMIT))
                .setSeparator(RawText.bytes(separator))
                .build();
        if (request.getSeparator().size() != 1) {
            throw CtlException.badArguments("--separator must be one byte");
        }
        try (Connection connection = context.connect()) {
            // The scan takes time in proportion to the store, so only the wait for a member has a deadline.
            var _ = connection.maintenance().status(StatusRequest.getDefaultInstance());
            printer.usage(connection.adminWithoutDeadline().describeUsage(request));
        } catch (StatusRuntimeException e) {
            throw switch (e.getStatus().getCode()) {
                case UNIMPLEMENTED ->
                    new CtlException(
                            ExitCode.ERROR,
                            "the server cannot report usage; this is a Nightjar extension that etcd lacks",
                            e);
                case PERMISSION_DENIED ->
                    new CtlException(
                            ExitCode.ERROR, RpcErrors.message(e) + "; the usage command requires the root role", e);
                default -> e;
            };
        }
    }

    private static int requireAtMost(String flag, int value, int max) {
        if (value < 1 || value > max) {
            throw CtlException.badArguments(flag + " must be from 1 to " + max);
        }
        return value;
    }
}
