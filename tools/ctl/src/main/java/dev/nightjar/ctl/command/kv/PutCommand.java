/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.base.UserInput;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code put} command. */
@Command(
        name = "put",
        description = {
            "Puts a key-value pair.",
            "If VALUE is omitted, it is read from standard input.",
            "Use -- before a value that starts with a dash: put KEY -- -VALUE."
        })
public final class PutCommand extends CtlCommand {

    private static final String ARGUMENTS = "put command needs 1 argument and input from stdin or 2 arguments";

    /** Far above the server's default limit, and a quarter of the heap. */
    private static final int MAX_VALUE_BYTES = 64 << 20;

    @Parameters(paramLabel = "KEY [VALUE]", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = "--lease",
            paramLabel = "ID",
            defaultValue = "0",
            description = "Hexadecimal ID of the lease to attach to the key.")
    private String lease = "0";

    @Option(names = "--prev-kv", description = "Print the previous key-value pair.")
    private boolean prevKv;

    @Option(names = "--ignore-value", description = "Keep the key's current value.")
    private boolean ignoreValue;

    @Option(names = "--ignore-lease", description = "Keep the key's current lease.")
    private boolean ignoreLease;

    @Override
    protected void run(CommandContext context) {
        var _ = key(); // wrong arguments fail before a prompt
        ConnectionOptions options = context.connectionOptions(); // a password precedes the value
        PutRequest request = request(context.console().in());
        Printer printer = context.printer(Printer.Kind.KV);
        boolean readInput = arguments.size() == 1 && !ignoreValue;
        try (Connection connection = readInput ? context.connectForInput(options) : Connection.open(options)) {
            printer.put(connection.kv().put(request));
        }
    }

    /** Builds the request from the arguments. A missing value is read from {@code in}. */
    PutRequest request(InputStream in) {
        return PutRequest.newBuilder()
                .setKey(RawText.bytes(key()))
                .setValue(ignoreValue ? ByteString.EMPTY : value(in))
                .setLease(Arguments.leaseId(lease))
                .setPrevKv(prevKv)
                .setIgnoreValue(ignoreValue)
                .setIgnoreLease(ignoreLease)
                .build();
    }

    private String key() {
        if (arguments.isEmpty() || arguments.size() > 2) {
            throw CtlException.badArguments(ARGUMENTS);
        }
        if (ignoreValue && arguments.size() != 1) {
            throw CtlException.badArguments("put command needs only 1 argument when 'ignore-value' is set");
        }
        return arguments.getFirst();
    }

    private ByteString value(InputStream in) {
        if (arguments.size() == 2) {
            return RawText.bytes(arguments.getLast());
        }
        try {
            ByteString value = UnsafeByteOperations.unsafeWrap(UserInput.bytes(in, MAX_VALUE_BYTES));
            if (value.isEmpty()) {
                throw CtlException.badArguments(ARGUMENTS);
            }
            return value;
        } catch (UserInput.InvalidException e) {
            throw new CtlException(ExitCode.INVALID_INPUT, "the value is " + e.getMessage(), e);
        } catch (IOException e) {
            throw new CtlException(ExitCode.IO, "cannot read the value: " + e.getMessage(), e);
        }
    }
}
