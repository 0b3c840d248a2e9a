/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.Subscription;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.history.LogFilter;
import dev.nightjar.cli.history.LogOptions;
import dev.nightjar.cli.history.LogPrinter;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.Output;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.proto.v1.LogEntry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code log} command, a Nightjar extension. */
@Command(
        name = "log",
        description = {
            "Lists who changed a key, the keys with a prefix, or any key, and when, newest first.",
            "A TIME is RFC 3339, a local date or time such as 14:05, or an age such as 10m or 2d."
        })
public final class LogCommand extends CtlCommand {
    @Mixin
    private final KeyArguments arguments = new KeyArguments();

    @Mixin
    private LogOptions selection = new LogOptions();

    @Option(
            names = {"-f", "--follow"},
            description = "Keep printing new changes until interrupted. Changes selected by --since or --limit"
                    + " are printed first, oldest first.")
    private boolean follow;

    @Override
    protected void run(CommandContext context) {
        arguments.defaultToAllKeys();
        KeyRange keys = arguments.ranges().getFirst();
        validate();
        Console console = context.console();
        LogFilter filter = selection.filter(console::notice);
        LogPrinter printer = printer(context);
        ConnectionOptions options = context.connectionOptions();
        LogReader.Start start;
        try (Connection connection = Connection.open(options)) {
            start = list(new LogReader(connection, keys, filter, console), printer);
        }
        if (follow) {
            Subscription keysAndTimes =
                    Subscription.of(JavaClient.keyRange(keys)).withTimes();
            Subscription changes = selection.diff() ? keysAndTimes.withPrevious() : keysAndTimes.withKeysOnly();
            try (JavaClient client = new JavaClient(options, _ -> {})) {
                new LogFollower(start.authors() ? changes.withAuthors() : changes, filter, printer, console)
                        .run(client.rpc(), start.revision());
            }
        }
    }

    private void validate() {
        if (arguments.ranges().size() > 1) {
            throw CtlException.badArguments("log command takes at most one key or prefix");
        }
        selection.validate(CtlException::badArguments);
        if (follow && !selection.until().equals(Moment.UNSET)) {
            throw CtlException.badArguments("--follow and --until cannot be set at the same time");
        }
    }

    private static LogPrinter printer(CommandContext context) {
        OutputFormat format = context.format();
        if (format == OutputFormat.FIELDS || format == OutputFormat.PROTOBUF) {
            throw new CtlException(ExitCode.UNSUPPORTED, "log supports only the simple, table and json output formats");
        }
        Output output = context.output();
        return new LogPrinter(output::line, output::flush, format == OutputFormat.JSON);
    }

    private LogReader.Start list(LogReader reader, LogPrinter printer) {
        reader.rejectFuture(selection.since(), selection.until());
        long revisions = selection.limit();
        boolean onlyNew =
                follow && revisions == Long.MAX_VALUE && selection.since().equals(Moment.UNSET);
        reader.select(onlyNew ? new Moment(Long.MAX_VALUE, null) : selection.since(), selection.until());
        Consumer<List<LogEntry>> print = page -> {
            page.forEach(entry -> printer.fit(LogReader.toChange(entry)));
            if (selection.diff()) {
                reader.withValues(
                        page, (entry, values) -> printer.add(LogReader.toChange(entry), values), printer::flush);
            } else {
                page.forEach(entry -> printer.add(LogReader.toChange(entry), null));
            }
            printer.flush();
        };
        LogReader.Start start;
        if (follow && !onlyNew) {
            try (LogBacklog backlog = new LogBacklog()) {
                start = reader.read(revisions, backlog::add);
                backlog.forEachOldestFirst(print);
            } catch (IOException | UncheckedIOException e) {
                throw new CtlException(
                        ExitCode.IO, "cannot buffer the earlier changes in a temporary file: " + e.getMessage(), e);
            }
        } else {
            start = reader.read(revisions, print);
        }
        printer.endRow();
        printer.flush();
        if (!reader.hasSeenChanges()) {
            arguments.rejectMistakenPrefix(reader::hasHistory);
        }
        reader.reportCompaction();
        return start;
    }
}
