/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Confirmation;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code revert} command. */
@Command(
        name = "revert",
        description = {
            "Returns the keys with a prefix to their state at an earlier revision or time.",
            "Prints a plan, asks for confirmation, and writes the old state as new revisions."
        })
public final class RevertCommand extends CtlCommand {

    /** The default of the server. */
    private static final int DEFAULT_MAX_REQUEST_BYTES = 1_572_864;

    @Parameters(paramLabel = "PREFIX", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = "--to",
            paramLabel = "REV|TIME",
            description = "The revision, or a time such as 14:05 or 10m, whose state to restore. Required without"
                    + " --from-endpoints; with that flag, it refers to the copy's history and defaults to"
                    + " the copy's latest state.")
    private @Nullable Moment to;

    @Option(names = "--keys", description = "Treat the arguments as individual keys instead of a prefix.")
    private boolean keys;

    @Mixin
    private final Confirmation confirmation = new Confirmation();

    @Option(
            names = "--exclude",
            paramLabel = "PREFIX",
            description = "Leave the keys with this full prefix as they are. Can be repeated.")
    private List<String> excluded = List.of();

    @Option(
            names = "--overwrite",
            description = "Write unconditionally: also revert keys that change after the plan is made, and"
                    + " values too large for a conditional write.")
    private boolean overwrite;

    @Option(
            names = "--max-txn-ops",
            paramLabel = "N",
            defaultValue = "128",
            description = "The server's limit on operations in a transaction. Default: ${DEFAULT-VALUE}.")
    private int maxTxnOps;

    @Mixin
    private final CopyOptions copy = new CopyOptions();

    @Override
    protected void run(CommandContext context) {
        String prefix = keys ? null : Arguments.single(arguments, "revert command needs one argument as prefix");
        List<KeyRange> ranges = prefix == null ? singleKeys() : List.of(KeyRange.prefix(prefix));
        copy.validate("--to", to);
        int maxRequestBytes = context.maxRequestBytes() == 0 ? DEFAULT_MAX_REQUEST_BYTES : context.maxRequestBytes();
        if (maxTxnOps < 1) {
            throw CtlException.badArguments("--max-txn-ops must be positive");
        }
        for (String exclusion : excluded) {
            if (prefix == null) {
                throw CtlException.badArguments("--exclude needs a prefix, and cannot be used with --keys");
            }
            if (!exclusion.startsWith(prefix)) {
                throw CtlException.badArguments("--exclude=" + exclusion + " does not start with the prefix " + prefix);
            }
        }
        if (context.format() != OutputFormat.SIMPLE) {
            throw new CtlException(ExitCode.UNSUPPORTED, "revert supports only the simple output format");
        }
        var options = new Revert.Options(
                maxTxnOps,
                maxRequestBytes,
                excluded.stream().map(RawText::bytes).toList(),
                overwrite);
        Console console = context.console();
        try (Connection connection = context.connect();
                OldState old = copy.open(context, connection, ranges, to);
                Revert revert = new Revert(connection, prefix, options, console.out())) {
            if (revert.plan(new RangeHistory(connection, ranges), old)) {
                confirmation.require(context, "Revert?");
                revert.apply();
            }
        } catch (IOException | UncheckedIOException e) {
            throw new CtlException(ExitCode.IO, "cannot keep the plan in a temporary file: " + e.getMessage(), e);
        }
    }

    private List<KeyRange> singleKeys() {
        if (arguments.isEmpty() || arguments.contains("")) {
            throw CtlException.badArguments("revert --keys needs one or more keys, none of them empty");
        }
        return arguments.stream()
                .map(KeyRange::single)
                .distinct()
                .sorted(Comparator.comparing(KeyRange::key, ByteString.unsignedLexicographicalComparator()))
                .toList();
    }
}
