/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.Moments;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code diff} command. */
@Command(
        name = "diff",
        description = {
            "Prints how the keys with a prefix differ between two revisions or times.",
            "Each line starts with + for a created, - for a deleted, or ~ for a modified key."
        })
public final class DiffCommand extends CtlCommand {

    @Parameters(paramLabel = "PREFIX", arity = "0..*")
    private List<String> arguments = List.of();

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
        String prefix = Arguments.single(arguments, "diff command needs one argument as prefix");
        List<KeyRange> ranges = List.of(KeyRange.prefix(prefix));
        copy.validate("--from", from);
        if (to != null) {
            RangeHistory.requireRevision("--to", to);
        }
        Consumer<Difference> printer = printer(context);
        try (Connection connection = context.connect();
                OldState old = copy.open(context, connection, ranges, from)) {
            RangeHistory history = new RangeHistory(connection, ranges);
            long revision = to == null ? history.currentRevision() : Moments.resolve(to, connection, context.console());
            RangeHistory.diff(old.keys(), history.keysAt(revision), printer);
        }
    }

    private static Consumer<Difference> printer(CommandContext context) {
        if (context.format() == OutputFormat.SIMPLE) {
            Function<ByteString, String> format =
                    context.hex() ? bytes -> HexFormat.of().formatHex(bytes.toByteArray()) : Quoted::of;
            return difference -> {
                context.console().out().print(difference.describe(format) + "\n");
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
