/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code txn} command. */
@Command(
        name = "txn",
        description = {
            "Runs a transaction read from standard input.",
            "The input has three sections, separated by one empty line:",
            "1. Comparisons, such as mod(\"KEY\") > \"0\" (mod, create, version, value or lease; =, !=, < or >).",
            "2. Requests to run if all comparisons succeed: get, put and del with their flags.",
            "3. Requests to run otherwise."
        })
public final class TxnCommand extends CtlCommand {

    @Parameters(hidden = true, arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = {"-i", "--interactive"},
            description = "Prompt for each section.")
    private boolean interactive;

    @Override
    protected void run(CommandContext context) {
        if (!arguments.isEmpty()) {
            throw CtlException.badArguments("txn command does not accept argument");
        }
        Printer printer = context.printer(Printer.Kind.KV);
        ConnectionOptions options = context.connectionOptions(); // a password precedes the transaction
        TxnRequest request = new TxnInput(context.console(), interactive).read();
        try (Connection connection = context.connectForInput(options)) {
            TxnResponse response = connection.kv().txn(request);
            printer.txn(response);
            if (response.getSucceeded() && request.getSuccessCount() == 0 && request.getFailureCount() > 0) {
                context.console()
                        .notice("No request was run: those after two empty lines run only if a comparison fails.");
            }
        }
    }
}
