/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.clientcore.export.ExportReader;
import dev.nightjar.clientcore.export.ExportReader.Entry;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Confirmation;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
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
            "Writes the keys of a file from export that differ from those in the cluster.",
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

    @Mixin
    private final Confirmation confirmation = new Confirmation();

    @Mixin
    private final WriteLimits.Flags limitFlags = new WriteLimits.Flags();

    /** The line of the entry that is being compared with the cluster. */
    private long line;

    private long keptLeased;
    private long keptWithoutDelete;

    @Override
    protected void run(CommandContext context) {
        String file = Arguments.single(arguments, "import command needs one argument as file, or - for standard input");
        WriteLimits limits = limitFlags.limits(context);
        if (context.format() != OutputFormat.SIMPLE) {
            throw new CtlException(ExitCode.UNSUPPORTED, "import supports only the simple output format");
        }
        boolean piped = file.equals(STANDARD_INPUT);
        if (piped && context.promptsForPassword()) {
            throw CtlException.badArguments(
                    "the file is on standard input, so the password cannot be read there; set ETCDCTL_PASSWORD");
        }
        ConnectionOptions cluster = context.connectionOptions();
        String name = piped ? "standard input" : file;
        try (SortedEntries entries = new SortedEntries(SortedEntries.CHUNK_BYTES)) {
            ByteString prefix;
            try (InputStream in = piped
                    ? context.console().in()
                    : new FileInputStream(Path.of(file).toFile())) {
                prefix = read(new ExportReader(in, limits.maxRequestBytes()), entries);
            } catch (IOException e) {
                throw new CtlException(ExitCode.IO, "cannot read the file: " + e.getMessage(), e);
            }
            try (Connection connection = Connection.open(cluster)) {
                RangeHistory history = new RangeHistory(connection, List.of(KeyRange.prefix(RawText.of(prefix))));
                long base = history.currentRevision();
                // All keys are listed, because no other command shows how a file differs from the cluster.
                var options = new WritePlan.Options(limits, Long.MAX_VALUE, false);
                try (WritePlan plan = new WritePlan(
                        connection,
                        base,
                        options,
                        wording(prefix, base),
                        context.console().out())) {
                    RangeHistory.diff(history.keysAt(base), () -> next(entries), change -> add(plan, change, limits));
                    printKeptKeys(plan);
                    plan.execute("From revision " + base + " to " + name, () -> confirm(context, piped));
                }
            }
        } catch (ExportFormatException e) {
            context.console().out().flush(); // so that the start of the plan precedes the error
            throw new CtlException(ExitCode.INVALID_INPUT, name + ", " + e.getMessage() + "\nNothing was changed.", e);
        } catch (IOException | UncheckedIOException e) {
            throw TemporaryFiles.failure(e);
        }
    }

    /** Reads all entries, and returns the prefix. */
    private ByteString read(ExportReader reader, SortedEntries entries) throws IOException {
        if (delete && reader.prefix().isEmpty()) {
            throw CtlException.badArguments(
                    "--delete needs a file with a prefix; with an empty prefix, it would delete all other keys of the cluster");
        }
        for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
            entries.add(entry);
        }
        entries.finish();
        if (delete && entries.isEmpty()) {
            throw CtlException.badArguments(
                    "--delete needs a file with at least one key; to delete all keys with a prefix, use 'del --prefix'");
        }
        return reader.prefix();
    }

    private @Nullable KeyValue next(SortedEntries entries) {
        Entry entry = entries.next();
        if (entry == null) {
            return null;
        }
        line = entry.line();
        return KeyValue.newBuilder().setKey(entry.key()).setValue(entry.value()).build();
    }

    private void add(WritePlan plan, Difference difference, WriteLimits limits) {
        boolean leased = difference.fromLease() != 0;
        if (difference.to() == null) {
            if (!delete) {
                keptWithoutDelete += leased ? 0 : 1;
            } else if (leased) {
                keptLeased++;
            } else {
                plan.add(difference);
            }
        } else if (leased) {
            plan.skip(difference.key(), "it has a lease in the cluster");
        } else if (plan.fits(difference)) {
            plan.add(difference);
        } else {
            throw new ExportFormatException(
                    line,
                    "the key and its value do not fit into a request of " + limits.maxRequestBytes()
                            + " bytes, with a margin for the condition and the header;"
                            + " pass a larger --max-request-bytes to let the server decide");
        }
    }

    private void printKeptKeys(WritePlan plan) {
        if (keptWithoutDelete > 0) {
            plan.print("Keys that are not in the file, and are kept without --delete: %d.", keptWithoutDelete);
        }
        if (keptLeased > 0) {
            plan.print("Keys that are not in the file, and are kept because they have a lease: %d.", keptLeased);
        }
    }

    private void confirm(CommandContext context, boolean piped) {
        if (piped) {
            confirmation.requireFlag(context, "the file was read from standard input");
        } else {
            confirmation.require(context, "Import?");
        }
    }

    private static WritePlan.Wording wording(ByteString prefix, long base) {
        return new WritePlan.Wording(
                "imported",
                Quoted.of(prefix) + " to revision " + base,
                "it exceeds the server's request limit",
                "the keys that are marked with ! were not written",
                "keys that have a lease in the cluster cannot be imported",
                "after those keys have expired or have been deleted");
    }
}
