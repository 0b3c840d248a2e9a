/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code diff} command. */
@Command(
        name = "diff",
        description = {
            "Prints how single keys, or the keys with a prefix, differ between two revisions or times.",
            "Each line starts with + for a created, - for a deleted, or ~ for a modified key."
        })
public final class DiffCommand extends CtlCommand {

    @Mixin
    private final KeyArguments keys = new KeyArguments();

    @Option(
            names = "--from",
            paramLabel = "REV|TIME",
            description = "The revision, or a time such as 14:05 or 10m, to start from. Required without"
                    + " --from-endpoints; with that flag, it refers to the copy's history and defaults to"
                    + " the copy's latest state.")
    private @Nullable Moment from;

    @Option(
            names = "--to",
            paramLabel = "REV|TIME",
            description = "The revision or time to compare with. Default: the current one.")
    private @Nullable Moment to;

    @Mixin
    private final CopyOptions copy = new CopyOptions();

    @Override
    protected void run(CommandContext context) {
        List<KeyRange> ranges = keys.ranges();
        copy.validate("--from", from);
        if (to != null) {
            RangeHistory.requireRevision("--to", to);
        }
        Consumer<Difference> printer = printer(context);
        try (Connection connection = context.connect();
                OldState old = copy.open(context, connection, ranges, "--from", from)) {
            RangeHistory history = new RangeHistory(connection, ranges);
            try (Snapshot target =
                    to == null ? history.readCurrent() : history.read(history.resolve("--to", to, context.console()))) {
                keys.rejectMistakenPrefix(old, history, target);
                RangeHistory.diff(old.snapshot().keys(), target.keys(), printer);
            }
        }
    }

    private static Consumer<Difference> printer(CommandContext context) {
        if (context.format() == OutputFormat.SIMPLE) {
            return difference -> {
                context.console().out().print(difference.describe(context.hex()) + "\n");
                context.output().flush();
            };
        }
        Printer printer = context.printer(Printer.Kind.KV);
        return difference -> printer.watch(
                WatchResponse.newBuilder().addEvents(event(difference)).build());
    }

    private static Event event(Difference difference) {
        Event.Builder event = Event.newBuilder();
        if (difference.from() != null) {
            event.setPrevKv(difference.from());
        }
        return difference.to() != null
                ? event.setKv(difference.to()).build()
                : event.setType(Event.EventType.DELETE)
                        .setKv(KeyValue.newBuilder().setKey(difference.key()))
                        .build();
    }
}
