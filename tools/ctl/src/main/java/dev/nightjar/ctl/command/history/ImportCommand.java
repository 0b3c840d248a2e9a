/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.cli.text.RawText;
import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Confirmation;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.TemporaryFiles;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The {@code import} command. It reads the whole file once, before it makes the plan, so neither a mistake in the last
 * line nor a later change of the file can affect the writes.
 */
@Command(
        name = "import",
        description = {
            "Writes the keys of a file that differ from those in the cluster.",
            "The file comes from export, 'etcdctl get -w json' or 'consul kv export'.",
            "Prints a plan and asks for confirmation. A file with a mistake changes nothing.",
            "Keys that have a lease in the cluster are never changed or deleted.",
            "If FILE is -, it reads standard input, and only prints the plan unless --yes is set."
        })
public final class ImportCommand extends CtlCommand {

    private static final String STANDARD_INPUT = "-";

    @Parameters(paramLabel = "FILE", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(names = "--delete", description = "Also delete the keys with the file's prefix that are not in the file.")
    private boolean delete;

    @Option(
            names = "--dry-run",
            description =
                    "Only print the changes, with old and new values, also with -w json. Exits with 7 if there are any.")
    private boolean dryRun;

    @Option(
            names = "--reviewed-at",
            paramLabel = "REV[-DIGEST]",
            description = "Change nothing if a key to write has changed after this revision. With the digest that"
                    + " --dry-run prints, also require the same changes and cluster.")
    private @Nullable String reviewedAt;

    @Option(names = "--to-prefix", paramLabel = "PREFIX", description = "Replace the file's prefix with this one.")
    private @Nullable String toPrefix;

    @Option(
            names = "--from-prefix",
            paramLabel = "PREFIX",
            description = "The prefix of a JSON file, for --to-prefix and --delete. Default: empty.")
    private @Nullable String fromPrefix;

    @Mixin
    private final Confirmation confirmation = new Confirmation();

    @Mixin
    private final WriteLimits.Flags limitFlags = new WriteLimits.Flags();

    private long keptLeased;
    private long keptWithoutDelete;

    @Override
    protected void run(CommandContext context) {
        String file = Arguments.single(arguments, "import command needs one argument as file, or - for standard input");
        WriteLimits limits = limitFlags.limits(context);
        if (context.format() != OutputFormat.SIMPLE && !(dryRun && context.format() == OutputFormat.JSON)) {
            throw new CtlException(
                    ExitCode.UNSUPPORTED, "import supports only the simple output format, and json with --dry-run");
        }
        Review.Mark mark = reviewedAt == null ? null : Review.Mark.parse(reviewedAt);
        boolean piped = file.equals(STANDARD_INPUT);
        if (piped && context.promptsForPassword()) {
            throw CtlException.badArguments(
                    "the file is on standard input, so the password cannot be read there; set ETCDCTL_PASSWORD");
        }
        ConnectionOptions cluster = context.connectionOptions();
        String name = piped ? "standard input" : file;
        try (ImportFile keys = read(context, file, limits);
                Connection connection = Connection.open(cluster)) {
            RangeHistory history = new RangeHistory(connection, List.of(KeyRange.prefix(RawText.of(keys.prefix()))));
            try (Snapshot current = history.readCurrent();
                    Review review = new Review(mark, dryRun, history, current)) {
                var comparison = new Comparison(keys, current, review, limits);
                if (dryRun) {
                    preview(context, comparison, name);
                } else {
                    apply(context, connection, comparison, name, () -> confirm(context, piped));
                }
            }
        } catch (ExportFormatException e) {
            context.console().out().flush(); // so that the start of the plan precedes the error
            throw new CtlException(ExitCode.INVALID_INPUT, name + ", " + e.getMessage() + "\nNothing was changed.", e);
        } catch (IOException | UncheckedIOException e) {
            throw TemporaryFiles.failure(e);
        }
    }

    private ImportFile read(CommandContext context, String file, WriteLimits limits) {
        var options = new ImportFile.Options(fromPrefix, toPrefix, delete, limits.maxRequestBytes());
        try (InputStream in = file.equals(STANDARD_INPUT)
                ? context.console().in()
                : new FileInputStream(Path.of(file).toFile())) {
            return ImportFile.read(in, options, context.console()::notice);
        } catch (IOException e) {
            throw new CtlException(ExitCode.IO, "cannot read the file: " + e.getMessage(), e);
        }
    }

    private record Comparison(ImportFile file, Snapshot current, Review review, WriteLimits limits) {}

    private void preview(CommandContext context, Comparison comparison, String name) {
        DryRun preview = new DryRun(context, comparison.current().revision());
        compare(comparison, preview::add, preview::note);
        String digest = comparison.review().finish();
        boolean differs = preview.finish(name, digest);
        comparison.review().require(digest);
        if (differs) {
            throw new CtlException(ExitCode.DIFFERS, "");
        }
    }

    private void apply(
            CommandContext context, Connection connection, Comparison comparison, String name, Runnable confirm)
            throws IOException {
        long base = comparison.current().revision();
        var options = new WritePlan.Options(comparison.limits(), Long.MAX_VALUE, false);
        try (WritePlan plan = new WritePlan(
                connection,
                base,
                options,
                wording(comparison.file(), base),
                context.console().out())) {
            compare(
                    comparison,
                    (difference, obstacle) -> {
                        if (obstacle == null) {
                            plan.add(difference);
                        } else {
                            plan.skip(difference.key(), obstacle);
                        }
                    },
                    line -> plan.print("%s", line));
            context.output().flush(); // so that the plan precedes a refusal
            comparison.review().require(comparison.review().finish());
            plan.execute("From revision " + base + " to " + name, confirm);
        }
    }

    /** Passes on each change, with the reason why it cannot be made or null, and then lines about the keys that are kept. */
    private void compare(
            Comparison comparison, BiConsumer<Difference, @Nullable String> changes, Consumer<String> notes) {
        RangeHistory.diff(comparison.current().keys(), comparison.file(), difference -> {
            boolean leased = difference.fromLease() != 0;
            if (difference.to() == null && !delete) {
                keptWithoutDelete += leased ? 0 : 1;
            } else if (difference.to() == null && leased) {
                keptLeased++;
            } else if (leased) {
                String conflict = comparison.review().add(difference);
                changes.accept(difference, conflict == null ? "it has a lease in the cluster" : conflict);
            } else {
                requireFit(comparison, difference.to());
                changes.accept(difference, comparison.review().add(difference));
            }
        });
        if (keptWithoutDelete > 0) {
            notes.accept("Keys that are not in the file, and are kept without --delete: " + keptWithoutDelete + ".");
        }
        if (keptLeased > 0) {
            notes.accept("Keys that are not in the file, and are kept because they have a lease: " + keptLeased + ".");
        }
    }

    private static void requireFit(Comparison comparison, @Nullable KeyValue target) {
        WriteLimits limits = comparison.limits();
        if (target != null
                && !limits.mayAllow(PutRequest.newBuilder()
                        .setKey(target.getKey())
                        .setValue(target.getValue())
                        .build()
                        .getSerializedSize())) {
            throw comparison
                    .file()
                    .error("the key and its value do not fit into a request of " + limits.maxRequestBytes()
                            + " bytes; if the server has a larger --max-request-bytes, pass that flag here too");
        }
    }

    private void confirm(CommandContext context, boolean piped) {
        if (piped) {
            confirmation.requireFlag(context, "the file was read from standard input");
        } else {
            confirmation.require(context, "Import?");
        }
    }

    private static WritePlan.Wording wording(ImportFile file, long base) {
        return new WritePlan.Wording(
                "imported",
                file.describe() + " to revision " + base,
                "the keys that are marked with ! were not written",
                "keys that have a lease in the cluster cannot be imported",
                "after those keys have expired or have been deleted");
    }
}
