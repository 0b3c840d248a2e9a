/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.LineReader;
import dev.nightjar.ctl.command.Moments;
import dev.nightjar.ctl.command.watch.WatchRunner.WatchTarget;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code watch} command. */
@Command(
        name = "watch",
        description = {
            "Prints the events of a key or range until interrupted.",
            "PROGRAM runs for each event and receives it in ETCD_WATCH_KEY, ETCD_WATCH_VALUE,"
                    + " ETCD_WATCH_EVENT_TYPE and ETCD_WATCH_REVISION. To continue later without a gap, save"
                    + " ETCD_WATCH_NEXT_REVISION after handling the event, and pass it to --rev.",
            "KEY and RANGE_END can also be set with ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END."
        })
public final class WatchCommand extends CtlCommand {

    private static final String KEY_VARIABLE = "ETCDCTL_WATCH_KEY";
    private static final String END_VARIABLE = "ETCDCTL_WATCH_RANGE_END";
    private static final String SEPARATOR = "--";

    @Parameters(paramLabel = "[KEY [RANGE_END]] [-- PROGRAM [ARGUMENT...]]", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = {"-i", "--interactive"},
            description = "Read 'watch' and 'progress' commands from standard input.")
    private boolean interactive;

    @Option(names = "--prefix", description = "Watch keys with the prefix KEY.")
    private boolean prefix;

    @Option(
            names = "--rev",
            paramLabel = "REVISION|TIME",
            description = "Revision to start watching from, or a time such as 14:05 or 10m.")
    private Moment revision = Moment.UNSET;

    @Option(names = "--prev-kv", description = "Print the previous key-value pair.")
    private boolean prevKv;

    @Option(names = "--progress-notify", description = "Print periodic progress notifications.")
    private boolean progressNotify;

    @Override
    protected void run(CommandContext context) {
        Printer printer = context.printer(Printer.Kind.KV);
        List<WatchTarget> targets =
                interactive ? List.of() : List.of(target(context.console().environment()));
        try (Connection connection =
                interactive ? context.connectForInput(context.connectionOptions()) : context.connect()) {
            WatchRunner runner = new WatchRunner(connection, printer, context.console());
            if (interactive) {
                runner.readRequests(new LineReader(context.console().in()));
            }
            runner.run(targets.stream()
                    .map(target -> resolve(target, connection, context.console()))
                    .toList());
        }
    }

    /** If {@code --rev} is a time, starts the target with the first change after the state at that time. */
    WatchTarget resolve(WatchTarget target, Connection connection, Console console) {
        if (revision.time() == null) {
            return target;
        }
        long start = Moments.resolve(revision, connection, console) + 1;
        return new WatchTarget(
                target.request().toBuilder().setStartRevision(start).build(), target.program());
    }

    /** Builds the watch target from the arguments and the environment. */
    WatchTarget target(Map<String, String> environment) {
        int separator = countArgumentsAfterSeparator();
        List<String> keyArguments = arguments.subList(0, arguments.size() - Math.max(separator, 0));
        List<String> program = arguments.subList(keyArguments.size(), arguments.size());
        if (separator == 0) {
            throw CtlException.badArguments("bad number of arguments (found separator --, but no commands)");
        }
        KeyRange range = range(keyArguments(keyArguments, environment));
        return new WatchTarget(
                WatchCreateRequest.newBuilder()
                        .setKey(range.key())
                        .setRangeEnd(range.end())
                        .setStartRevision(revision.revision())
                        .setPrevKv(prevKv)
                        .setProgressNotify(progressNotify)
                        .build(),
                new WatchProgram(program));
    }

    /** Returns the number of arguments after {@code --}, or -1 if there is no separator. */
    private int countArgumentsAfterSeparator() {
        List<String> all = spec().commandLine().getParseResult().originalArgs();
        int index = all.indexOf(SEPARATOR);
        return index < 0 ? -1 : all.size() - index - 1;
    }

    private static List<String> keyArguments(List<String> arguments, Map<String, String> environment) {
        String key = environment.getOrDefault(KEY_VARIABLE, "");
        String end = environment.getOrDefault(END_VARIABLE, "");
        if (key.isEmpty() && !end.isEmpty()) {
            throw CtlException.badArguments(KEY_VARIABLE + " is empty but got " + END_VARIABLE + "=\"" + end + "\"");
        }
        if (key.isEmpty()) {
            return arguments;
        }
        if (!arguments.isEmpty()) {
            throw CtlException.badArguments("bad number of arguments (found conflicting environment key)");
        }
        return end.isEmpty() ? List.of(key) : List.of(key, end);
    }

    private KeyRange range(List<String> keyArguments) {
        if (keyArguments.isEmpty() || keyArguments.size() > 2) {
            throw CtlException.badArguments("bad number of arguments");
        }
        if (keyArguments.size() == 2 && prefix) {
            throw CtlException.badArguments("`range_end` and `--prefix` are mutually exclusive");
        }
        String key = keyArguments.getFirst();
        if (keyArguments.size() == 2) {
            return KeyRange.between(key, keyArguments.getLast());
        }
        return prefix ? KeyRange.prefix(key) : KeyRange.single(key);
    }
}
