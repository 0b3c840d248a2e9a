/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Confirmation;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.TemporaryFiles;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code revert} command. */
@Command(
        name = "revert",
        description = {
            "Returns single keys, or the keys with a prefix, to their state at an earlier revision or time.",
            "Prints a plan, asks for confirmation, and writes the old state as new revisions.",
            "Keys that have or had a lease, such as locks and registrations, are left as they are."
        })
public final class RevertCommand extends CtlCommand {

    private static final int MAX_LISTED_KEYS = 20;

    @Mixin
    private final KeyArguments keys = new KeyArguments();

    @Option(
            names = "--to",
            paramLabel = "REV|TIME",
            description = "The revision, or a time such as 14:05 or 10m, whose state to restore. Required without"
                    + " --from-endpoints; with that flag, it refers to the copy's history and defaults to"
                    + " the copy's latest state.")
    private @Nullable Moment to;

    @Mixin
    private final Confirmation confirmation = new Confirmation();

    @Option(
            names = "--exclude",
            paramLabel = "PREFIX",
            description = "Leave the keys with this full prefix as they are. Can be repeated.")
    private List<String> excluded = List.of();

    @Option(
            names = "--overwrite",
            description = "Also revert keys that change after the plan is made, unless they get a lease.")
    private boolean overwrite;

    @Mixin
    private final WriteLimits.Flags limitFlags = new WriteLimits.Flags();

    @Mixin
    private final CopyOptions copy = new CopyOptions();

    private long keptLeased;

    @Override
    protected void run(CommandContext context) {
        String prefix = keys.prefix();
        List<KeyRange> ranges = keys.ranges();
        copy.validate("--to", to);
        WriteLimits limits = limitFlags.limits(context);
        for (String exclusion : excluded) {
            if (prefix == null) {
                throw CtlException.badArguments("--exclude needs a prefix, and cannot be used with single keys");
            }
            if (!exclusion.startsWith(prefix)) {
                throw CtlException.badArguments("--exclude=" + exclusion + " does not start with the prefix " + prefix);
            }
        }
        if (context.format() != OutputFormat.SIMPLE) {
            throw new CtlException(ExitCode.UNSUPPORTED, "revert supports only the simple output format");
        }
        var options = new WritePlan.Options(limits, prefix == null ? Long.MAX_VALUE : MAX_LISTED_KEYS, overwrite);
        try (Connection connection = context.connect();
                OldState old = copy.open(context, connection, ranges, "--to", to)) {
            RangeHistory history = new RangeHistory(connection, ranges);
            boolean fromCopy = old.copy() != null;
            try (Snapshot current = history.readCurrent();
                    WritePlan plan = new WritePlan(
                            connection,
                            current.revision(),
                            options,
                            wording(current.revision(), fromCopy, prefix == null),
                            context.console().out())) {
                keys.rejectMistakenPrefix(old, history, current);
                long base = current.revision();
                List<ByteString> exclusions =
                        excluded.stream().map(RawText::bytes).toList();
                RangeHistory.diff(current.keys(), old.snapshot().keys(), difference -> {
                    if (exclusions.stream().noneMatch(difference.key()::startsWith)) {
                        add(plan, difference, prefix == null);
                    }
                });
                if (prefix != null && plan.isAbridged()) {
                    printDiffCommand(plan, prefix, base, old);
                }
                if (keptLeased > 0) {
                    plan.print("Keys that are left as they are, because they have or had a lease: %d.", keptLeased);
                }
                String target =
                        fromCopy ? "revision " + old.revision() + " of the copy" : Long.toString(old.revision());
                plan.execute(
                        "From revision " + base + " back to " + target, () -> confirmation.require(context, "Revert?"));
            }
        } catch (IOException | UncheckedIOException e) {
            throw TemporaryFiles.failure(e);
        }
    }

    /**
     * A key with a lease belongs to the lease's client, which relies on it: a deleted lock gets a second holder, and a
     * revived one blocks its waiters. Such keys come and go, so leaving one is an error only if the user has named it, or
     * if it is permanent on the other side.
     */
    private void add(WritePlan plan, Difference difference, boolean named) {
        if (difference.fromLease() == 0 && difference.toLease() == 0) {
            plan.add(difference);
        } else if (named || isPermanent(difference.from()) || isPermanent(difference.to())) {
            plan.skip(difference.key(), difference.fromLease() != 0 ? "it has a lease" : "it had a lease");
        } else {
            keptLeased++;
        }
    }

    private static boolean isPermanent(@Nullable KeyValue side) {
        return side != null && side.getLease() == 0;
    }

    private static void printDiffCommand(WritePlan plan, String prefix, long base, OldState old) {
        String diff = "diff " + KeyArguments.describe(RawText.bytes(prefix));
        if (old.copy() != null) {
            plan.print(
                    "... to list all keys, run %s with the same --from-* flags and --from %d (it shows + and - swapped)",
                    diff, old.revision());
        } else {
            plan.print("... to list all keys, run: %s --from %d --to %d", diff, base, old.revision());
        }
    }

    private static WritePlan.Wording wording(long base, boolean fromCopy, boolean named) {
        return new WritePlan.Wording(
                "reverted",
                "to revision " + base + (fromCopy ? " without the --from-* flags" : ""),
                "some keys were not reverted; see " + (named ? "--overwrite" : "--overwrite and --exclude"),
                "keys with a lease cannot be reverted",
                named ? "without those keys" : "with --exclude for those keys");
    }
}
