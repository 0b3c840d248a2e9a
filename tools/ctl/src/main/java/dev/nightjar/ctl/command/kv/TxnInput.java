/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.base.UserInput;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.CommandLines;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.LineReader;
import dev.nightjar.ctl.command.Tokenizer;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads one transaction in etcdctl's format: comparisons, success requests and failure requests, each ended by an empty
 * line. Not thread-safe.
 *
 * <p>One empty line too many moves the requests after it into the next section or out of the transaction, which then
 * succeeds without them. Input that may have such a line is therefore refused.
 */
final class TxnInput {
    private static final int MAX_LINES = 100_000;

    /** A terminal or a pipe may stay open after the transaction. */
    private static final long END_OF_INPUT_MILLIS = 1000;

    private final Console console;
    private final boolean interactive;
    private final LineReader lines;

    /** The number of the last line that was read. */
    private volatile int number;

    private long bytes;
    private boolean ended;

    /** @param interactive whether to prompt for each section, which leaves no doubt about it */
    TxnInput(Console console, boolean interactive) {
        this.console = console;
        this.interactive = interactive;
        lines = new LineReader(console.in());
    }

    TxnRequest read() {
        TxnRequest.Builder request = TxnRequest.newBuilder().addAllCompare(section("compares:", CompareParser::parse));
        request.addAllSuccess(section("success requests (get, put, del):", TxnInput::operation));
        int failureLine = number + 1;
        request.addAllFailure(section("failure requests (get, put, del):", TxnInput::operation));
        if (ended && request.getSuccessCount() + request.getFailureCount() == 0) {
            throw invalid("the input ends before the requests, which follow the comparisons and an empty line");
        }
        if (interactive) {
            return request.build();
        }
        int lastLine = number;
        boolean terminated = !ended;
        requireEnd();
        if (request.getFailureCount() > 0) {
            String problem = "line " + failureLine + " would run only if a comparison fails";
            if (request.getCompareCount() == 0) {
                throw invalid(problem + ", and there is none; remove the empty line before it");
            }
            if (request.getSuccessCount() == 0 && (!terminated || number > lastLine)) {
                throw invalid(problem + "; remove one of the two empty lines before it."
                        + " If it is meant so, end the input with exactly one empty line");
            }
        }
        return request.build();
    }

    private <T> List<T> section(String prompt, Function<String, T> parser) {
        if (interactive) {
            console.out().print(prompt + "\n");
            console.out().flush();
        }
        List<String> section = new ArrayList<>();
        for (String line = next(); line != null && !line.isBlank(); line = next()) {
            if (interactive) {
                var _ = parse(line.strip(), parser); // reports a typing error at once
            }
            section.add(line.strip());
        }
        if (interactive && ended) {
            throw invalid("EOF");
        }
        return section.stream().map(line -> parse(line, parser)).toList();
    }

    /** A valid line may have any bytes in its keys and values. For an invalid one, the encoding is the likely cause. */
    private static <T> T parse(String line, Function<String, T> parser) {
        try {
            return parser.apply(line);
        } catch (CtlException malformed) {
            try {
                UserInput.text(RawText.bytes(line).toByteArray());
            } catch (UserInput.InvalidException e) {
                throw new CtlException(ExitCode.INVALID_INPUT, "the input is " + e.getMessage(), malformed);
            }
            throw malformed;
        }
    }

    private void requireEnd() {
        Runnable rest = () -> {
            for (String line = next(); line != null; line = next()) {
                if (!line.isBlank()) {
                    throw invalid("line " + number + " follows the end of the transaction;"
                            + " separate its three sections by one empty line each");
                }
            }
        };
        try {
            CompletableFuture.runAsync(
                            rest, task -> Thread.ofPlatform().daemon().start(task))
                    .completeOnTimeout(null, END_OF_INPUT_MILLIS, TimeUnit.MILLISECONDS)
                    .join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof CtlException refusal ? refusal : e;
        }
    }

    private @Nullable String next() {
        String line = ended ? null : lines.readLine();
        ended = line == null;
        if (line != null) {
            int count = number + 1;
            number = count;
            bytes += RawText.bytes(line).size();
            if (count > MAX_LINES || bytes > LineReader.MAX_LINE_BYTES) {
                throw invalid("the input is larger than the limit of " + MAX_LINES + " lines or "
                        + LineReader.MAX_LINE_BYTES + " bytes");
            }
        }
        return line;
    }

    private static CtlException invalid(String message) {
        return new CtlException(ExitCode.INVALID_INPUT, message);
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
