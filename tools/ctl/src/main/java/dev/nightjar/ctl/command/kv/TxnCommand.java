/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CommandLines;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.LineReader;
import dev.nightjar.ctl.command.Tokenizer;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.io.InputStream;
import java.util.List;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code txn} command. */
@Command(
        name = "txn",
        description = {
            "Runs a transaction read from standard input.",
            "The input has three sections, each terminated by an empty line:",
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
        TxnRequest request = read(context.console());
        try (Connection connection = context.connect()) {
            printer.txn(connection.kv().txn(request));
        }
    }

    private TxnRequest read(Console console) {
        LineReader lines = new LineReader(console.in());
        TxnRequest.Builder request = TxnRequest.newBuilder();
        prompt(console, "compares:");
        readList(lines, line -> request.addCompare(CompareParser.parse(line)));
        prompt(console, "success requests (get, put, del):");
        readList(lines, line -> request.addSuccess(operation(line)));
        prompt(console, "failure requests (get, put, del):");
        readList(lines, line -> request.addFailure(operation(line)));
        return request.build();
    }

    private void prompt(Console console, String text) {
        if (interactive) {
            console.out().print(text + "\n");
            console.out().flush();
        }
    }

    /** Passes each line to {@code reader} until an empty line is read. */
    private static void readList(LineReader lines, Consumer<String> reader) {
        for (String line = lines.readLine(); ; line = lines.readLine()) {
            if (line == null) {
                throw new CtlException(ExitCode.INVALID_INPUT, "EOF");
            }
            if (line.isBlank()) {
                return;
            }
            reader.accept(line.strip());
        }
    }

    private static RequestOp operation(String line) {
        List<String> words = Tokenizer.split(line);
        List<String> arguments = words.subList(1, words.size());
        RequestOp.Builder operation = RequestOp.newBuilder();
        switch (words.getFirst()) {
            case "get" ->
                operation.setRequestRange(CommandLines.parse(new GetCommand(), arguments, ExitCode.INVALID_INPUT)
                        .txnRequest());
            case "put" ->
                operation.setRequestPut(CommandLines.parse(new PutCommand(), arguments, ExitCode.INVALID_INPUT)
                        .request(InputStream.nullInputStream()));
            case "del" ->
                operation.setRequestDeleteRange(CommandLines.parse(new DelCommand(), arguments, ExitCode.INVALID_INPUT)
                        .request());
            default -> throw new CtlException(ExitCode.INVALID_INPUT, "invalid txn request: " + line);
        }
        return operation.build();
    }
}
