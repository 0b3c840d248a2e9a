/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.cli.Moment;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.clientcore.export.ExportWriter;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.KeySource;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code export} command. */
@Command(
        name = "export",
        description = {
            "Prints the keys with a prefix, at one revision, as a YAML file for import.",
            "Keys with a lease, such as locks and registrations, are left out, because an import would make them permanent."
        })
public final class ExportCommand extends CtlCommand {

    /** How soon a failed write to standard output is noticed. Each check flushes it. */
    private static final int KEYS_PER_FLUSH = 64;

    @Parameters(paramLabel = "PREFIX", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = "--rev",
            paramLabel = "REV|TIME",
            description = "Export this revision, or a time such as 14:05 or 10m. Default: the current revision.")
    private @Nullable Moment moment;

    @Override
    protected void run(CommandContext context) {
        String prefix = Arguments.single(arguments, "export command needs one argument as prefix");
        if (moment != null) {
            RangeHistory.requireRevision("--rev", moment);
        }
        if (context.format() != OutputFormat.SIMPLE) {
            throw new CtlException(ExitCode.UNSUPPORTED, "export supports only the simple output format");
        }
        try (Connection connection = context.connectPromptingOnStandardError()) {
            RangeHistory history = new RangeHistory(connection, List.of(KeyRange.prefix(prefix)));
            try (Snapshot snapshot = moment == null
                    ? history.readCurrent()
                    : history.read(history.resolve("--rev", moment, context.console()))) {
                export(context, prefix, snapshot.keys(), snapshot.revision());
            }
        } catch (IOException e) {
            throw new CtlException(ExitCode.IO, "cannot write to standard output", e);
        }
    }

    private static void export(CommandContext context, String prefix, KeySource keys, long revision)
            throws IOException {
        Console console = context.console();
        ExportWriter writer = new ExportWriter(console.out(), RawText.bytes(prefix));
        long exported = 0;
        long leased = 0;
        for (KeyValue key = keys.next(); key != null; key = keys.next()) {
            if (key.getLease() != 0) {
                leased++;
                continue;
            }
            writer.write(key.getKey(), key.getValue());
            if (++exported % KEYS_PER_FLUSH == 0) {
                context.output().flush();
            }
        }
        if (leased > 0) {
            writer.noteLeasedKeys();
        }
        context.output().flush(); // a file that has lost some bytes must not get its last line
        writer.end();
        context.output().flush();
        console.notice("Exported " + exported + (exported == 1 ? " key" : " keys") + " at revision " + revision + ".");
        if (leased > 0) {
            console.notice("Keys that are not exported, because they have a lease: " + leased + ".");
        }
    }
}
