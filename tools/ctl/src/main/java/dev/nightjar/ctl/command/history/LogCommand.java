/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.api.v1.LogEntry;
import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.ConnectionOptions;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.client.JavaClient;
import dev.nightjar.ctl.client.KeyRange;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.print.LogPrinter;
import dev.nightjar.ctl.print.Times;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code log} command, a Nightjar extension. */
@Command(
        name = "log",
        description = {
            "Lists who changed the keys with a prefix, and when, newest first.",
            "A TIME is RFC 3339, a local date or time such as 14:05, or an age such as 10m or 2d."
        })
public final class LogCommand extends CtlCommand {
    @Parameters(paramLabel = "[PREFIX]", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(names = "--since", paramLabel = "REV|TIME", description = "List the changes from this revision or time on.")
    private Moment since = Moment.UNSET;

    @Option(
            names = "--until",
            paramLabel = "REV|TIME",
            description = "List the changes up to this revision, or before this time.")
    private Moment until = Moment.UNSET;

    @Option(
            names = "--author",
            paramLabel = "NAME",
            description = "List only the changes of this user, certificate name, IP address or expired lease.")
    private @Nullable String author;

    @Option(names = "--kind", paramLabel = "put|delete", description = "List only changes of this kind.")
    private @Nullable String kind;

    @Option(names = "--limit", paramLabel = "COUNT", description = "List only the newest COUNT matching revisions.")
    private long limit;

    @Option(names = "--diff", description = "List each key, with the difference between its values.")
    private boolean diff;

    @Option(
            names = {"-f", "--follow"},
            description = "Print new changes until interrupted, after those of --since or --limit, oldest first.")
    private boolean follow;

    @Override
    protected void run(CommandContext context) {
        List<String> prefix = Arguments.require(arguments, 0, 1, "log command takes at most one argument as prefix");
        KeyRange keys = KeyRange.prefix(prefix.isEmpty() ? "" : prefix.getFirst());
        var range = dev.nightjar.api.v1.KeyRange.newBuilder()
                .setKey(keys.key())
                .setRangeEnd(keys.end())
                .build();
        validate();
        Console console = context.console();
        LogFilter filter = new LogFilter(author, kind, console);
        LogPrinter printer = new LogPrinter(context.output(), context.format());
        ConnectionOptions options = context.connectionOptions();
        LogReader.Start start;
        try (Connection connection = Connection.open(options)) {
            start = list(new LogReader(connection, range, filter, console), printer);
        }
        if (follow) {
            if (since.revision() > start.revision() + 1) {
                throw CtlException.badArguments("--since is a future revision; the current one is " + start.revision());
            }
            SubscribeRequest.Builder request = SubscribeRequest.newBuilder()
                    .addRanges(range)
                    .setChangesAfter(start.revision())
                    .setTimes(true)
                    .setAuthors(start.authors())
                    .setKeysOnly(!diff)
                    .setPrevKv(diff);
            try (JavaClient client = new JavaClient(options, _ -> {})) {
                new LogFollower(request, filter, printer, console).run(client.rpc());
            }
        }
    }

    private void validate() {
        if (limit < 0 || since.revision() < 0 || until.revision() < 0) {
            throw CtlException.badArguments("--limit, --since and --until must not be negative");
        }
        if (until.revision() != 0 && since.revision() > until.revision()) {
            throw CtlException.badArguments("--since is after --until");
        }
        if (follow && !until.equals(Moment.UNSET)) {
            throw CtlException.badArguments("--follow and --until cannot be set at the same time");
        }
        if (since.time() != null && until.time() != null && !since.time().isBefore(until.time())) {
            throw CtlException.badArguments("--since (%s) is not before --until (%s)"
                    .formatted(
                            Times.local(since.time().toEpochMilli()),
                            Times.local(until.time().toEpochMilli())));
        }
    }

    private LogReader.Start list(LogReader reader, LogPrinter printer) {
        boolean onlyNew = follow && limit == 0 && since.equals(Moment.UNSET);
        reader.select(onlyNew ? new Moment(Long.MAX_VALUE, null) : since, until);
        long revisions = limit == 0 ? Long.MAX_VALUE : limit;
        Consumer<List<LogEntry>> print = page -> {
            page.forEach(printer::fit);
            page.forEach(entry -> printer.add(entry, diff ? reader.values(entry) : null));
            printer.flush();
        };
        LogReader.Start start;
        if (follow && !onlyNew) {
            try (LogBacklog backlog = new LogBacklog()) {
                start = reader.read(revisions, backlog::add);
                backlog.forEachOldestFirst(print);
            } catch (IOException | UncheckedIOException e) {
                throw new CtlException(
                        ExitCode.IO, "cannot keep the backlog in a temporary file: " + e.getMessage(), e);
            }
        } else {
            start = reader.read(revisions, print);
        }
        printer.endRow();
        printer.flush();
        reader.reportCompaction();
        return start;
    }
}
