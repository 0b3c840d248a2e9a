/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code del} command. */
@Command(name = "del", description = "Deletes a key or the range [KEY, RANGE_END).")
public final class DelCommand extends CtlCommand {

    /** Time for the user to abort an unconfirmed range deletion. */
    private static final Duration WARNING_DELAY = Duration.ofSeconds(2);

    @Parameters(paramLabel = "KEY [RANGE_END]", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(names = "--prefix", description = "Delete keys with the prefix KEY.")
    private boolean prefix;

    @Option(names = "--from-key", description = "Delete keys greater than or equal to KEY.")
    private boolean fromKey;

    @Option(names = "--range", description = "Delete a range without the warning and delay.")
    private boolean rangeConfirmed;

    @Option(names = "--prev-kv", description = "Print the deleted key-value pairs.")
    private boolean prevKv;

    @Override
    protected void run(CommandContext context) {
        DeleteRangeRequest request = request();
        Printer printer = context.printer(Printer.Kind.KV);
        if (arguments.size() == 2 && !rangeConfirmed) {
            warn(context.console());
        }
        try (Connection connection = context.connect()) {
            printer.delete(connection.kv().deleteRange(request));
        }
    }

    /** Builds the request from the arguments. */
    DeleteRangeRequest request() {
        KeyRange range = Arguments.keyRange("del", arguments, prefix, fromKey);
        return DeleteRangeRequest.newBuilder()
                .setKey(range.key())
                .setRangeEnd(range.end())
                .setPrevKv(prevKv)
                .build();
    }

    private void warn(Console console) {
        console.err()
                .println("Warning: Keys between " + Quoted.of(arguments.getFirst()) + " and "
                        + Quoted.of(arguments.getLast())
                        + " will be deleted. Please interrupt the command within next " + WARNING_DELAY.toSeconds()
                        + " seconds to cancel. You can provide `--range` flag to avoid the delay.");
        console.err().flush();
        console.pause().accept(WARNING_DELAY);
    }
}
