/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.cli.Moment;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.Moments;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.ctl.print.SimplePrinter;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortOrder;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortTarget;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code get} command. */
@Command(name = "get", description = "Gets a key or the range [KEY, RANGE_END).")
public final class GetCommand extends CtlCommand {

    @Parameters(paramLabel = "KEY [RANGE_END]", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = "--consistency",
            paramLabel = "l|s",
            defaultValue = "l",
            description = "Linearizable (l) or serializable (s).")
    private String consistency = "l";

    @Option(names = "--prefix", description = "Get keys with the prefix KEY.")
    private boolean prefix;

    @Option(names = "--from-key", description = "Get keys greater than or equal to KEY.")
    private boolean fromKey;

    @Option(
            names = "--rev",
            paramLabel = "REVISION|TIME",
            description = "Read at this revision, or at a time such as 14:05 or 10m.")
    private Moment revision = Moment.UNSET;

    @Option(names = "--limit", paramLabel = "COUNT", description = "Maximum number of keys.")
    private long limit;

    @Option(names = "--order", paramLabel = "ORDER", defaultValue = "", description = "ASCEND or DESCEND.")
    private String order = "";

    @Option(
            names = "--sort-by",
            paramLabel = "TARGET",
            defaultValue = "",
            description = "CREATE, KEY, MODIFY, VALUE or VERSION.")
    private String sortBy = "";

    @Option(names = "--keys-only", description = "Get only the keys.")
    private boolean keysOnly;

    @Option(names = "--count-only", description = "Get only the count; requires --write-out=fields.")
    private boolean countOnly;

    @Option(names = "--print-value-only", description = "Print only the values; requires --write-out=simple.")
    private boolean printValueOnly;

    @Option(names = "--min-create-rev", paramLabel = "REVISION", description = "Minimum create revision.")
    private long minCreateRevision;

    @Option(names = "--max-create-rev", paramLabel = "REVISION", description = "Maximum create revision.")
    private long maxCreateRevision;

    @Option(names = "--min-mod-rev", paramLabel = "REVISION", description = "Minimum modification revision.")
    private long minModRevision;

    @Option(names = "--max-mod-rev", paramLabel = "REVISION", description = "Maximum modification revision.")
    private long maxModRevision;

    @Option(names = "--stream", description = "Receive the result in chunks, with the RangeStream RPC.")
    private boolean stream;

    @Override
    protected void run(CommandContext context) {
        RangeRequest request = request();
        Printer printer = printer(context);
        try (Connection connection = context.connect()) {
            if (revision.time() != null) {
                request = request.toBuilder()
                        .setRevision(Moments.resolve(revision, connection, context.console()))
                        .build();
            }
            try (RangeSpool range = read(connection, request, context.maxResponseBytes() > 0)) {
                range.print(printer);
                context.output().flush();
            }
        }
    }

    /** @param isLimited whether the user has limited the size of the response, which pages would evade */
    private RangeSpool read(Connection connection, RangeRequest request, boolean isLimited) {
        if (stream) {
            return RangeSpool.of(spool -> connection
                    .kv()
                    .rangeStream(request)
                    .forEachRemaining(chunk -> spool.add(chunk.getRangeResponse())));
        }
        RangeReader reader = new RangeReader((range, maxBytes) -> {
            try {
                return connection.kv().withMaxInboundMessageSize(maxBytes).range(range);
            } catch (StatusRuntimeException e) {
                throw new RpcException(e.getStatus(), false);
            }
        });
        try {
            return isLimited ? reader.readAtOnce(request) : reader.read(request);
        } catch (RpcException e) {
            throw e.status().asRuntimeException();
        }
    }

    /** Builds the request for a transaction, which is parsed before there is a connection. */
    RangeRequest txnRequest() {
        if (revision.time() != null) {
            throw new CtlException(ExitCode.INVALID_INPUT, "in a transaction, --rev needs a revision, not a time");
        }
        return request();
    }

    private RangeRequest request() {
        if (keysOnly && countOnly) {
            throw CtlException.badArguments(
                    "`--keys-only` and `--count-only` cannot be set at the same time, choose one");
        }
        KeyRange range = Arguments.keyRange("get", arguments, prefix, fromKey);
        return RangeRequest.newBuilder()
                .setKey(range.key())
                .setRangeEnd(range.end())
                .setSerializable(!Arguments.isLinearizable(consistency))
                .setRevision(Math.max(revision.revision(), 0))
                .setLimit(limit)
                .setSortOrder(
                        sortTarget() == SortTarget.KEY && sortOrder() == SortOrder.ASCEND
                                ? SortOrder.NONE
                                : sortOrder())
                .setSortTarget(sortTarget())
                .setKeysOnly(keysOnly)
                .setCountOnly(countOnly)
                .setMinCreateRevision(minCreateRevision)
                .setMaxCreateRevision(maxCreateRevision)
                .setMinModRevision(minModRevision)
                .setMaxModRevision(maxModRevision)
                .build();
    }

    private Printer printer(CommandContext context) {
        OutputFormat format = context.format();
        if (countOnly && format != OutputFormat.FIELDS) {
            throw CtlException.badArguments("--count-only is only for `--write-out=fields`");
        }
        if (!printValueOnly) {
            return context.printer(Printer.Kind.KV);
        }
        if (format != OutputFormat.SIMPLE) {
            throw CtlException.badArguments("print-value-only is only for `--write-out=simple`");
        }
        return new SimplePrinter(context.output(), context.hex(), true);
    }

    private SortOrder sortOrder() {
        return switch (order.toUpperCase(Locale.ROOT)) {
            case "" -> SortOrder.NONE;
            case "ASCEND" -> SortOrder.ASCEND;
            case "DESCEND" -> SortOrder.DESCEND;
            default -> throw new CtlException(ExitCode.UNSUPPORTED, "bad sort order " + order);
        };
    }

    private SortTarget sortTarget() {
        return switch (sortBy.toUpperCase(Locale.ROOT)) {
            case "", "KEY" -> SortTarget.KEY;
            case "CREATE" -> SortTarget.CREATE;
            case "MODIFY" -> SortTarget.MOD;
            case "VALUE" -> SortTarget.VALUE;
            case "VERSION" -> SortTarget.VERSION;
            default -> throw new CtlException(ExitCode.UNSUPPORTED, "bad sort target " + sortBy);
        };
    }
}
