/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.cli.Moment;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.Moments;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.v1.KeysGrpc;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import io.grpc.Status;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code ls} command. */
@Command(
        name = "ls",
        description = {
            "Lists the keys and folders under a prefix, at one revision and without values.",
            "A folder ends in a slash, and stands for all keys that start with it. To list its content, end PREFIX with"
                    + " the slash."
        })
public final class LsCommand extends CtlCommand {

    @Parameters(paramLabel = "[PREFIX]", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = {"-r", "--recursive"},
            description = "List the content of each folder instead of the folder.")
    private boolean recursive;

    @Option(
            names = "--depth",
            paramLabel = "N",
            description = "List N levels, with the folders of the last one. Implies --recursive. Default: all levels"
                    + " with --recursive, and otherwise one.")
    private @Nullable Integer depth;

    @Option(
            names = "--rev",
            paramLabel = "REV|TIME",
            description = "List this revision, or a time such as 14:05 or 10m. Default: the current revision.")
    private @Nullable Moment moment;

    @Override
    protected void run(CommandContext context) {
        List<String> prefix = Arguments.require(arguments, 0, 1, "ls command takes at most one argument as prefix");
        if (depth != null && depth < 1) {
            throw CtlException.badArguments("--depth must be at least 1");
        }
        if (moment != null && moment.time() == null && moment.revision() < 0) {
            throw CtlException.badArguments("--rev must not be negative");
        }
        Printer printer = context.printer(Printer.Kind.LISTING);
        ConnectionOptions options = context.connectionOptions();
        ListKeysRequest request = ListKeysRequest.newBuilder()
                .setPrefix(RawText.bytes(prefix.isEmpty() ? "" : prefix.getFirst()))
                .setDepth(depth != null ? depth : recursive ? Integer.MAX_VALUE : 1)
                .setRevision(revision(context, options))
                .build();
        try (JavaClient client = new JavaClient(options, _ -> {})) {
            try {
                list(client.rpc(), request, printer);
            } catch (RpcException e) {
                throw client.rpc().convert(e);
            }
        }
    }

    private long revision(CommandContext context, ConnectionOptions options) {
        if (moment == null || moment.time() == null) {
            return moment == null ? 0 : moment.revision();
        }
        try (Connection connection = Connection.open(options)) {
            return Moments.resolve(moment, connection, context.console());
        }
    }

    private static void list(Rpc rpc, ListKeysRequest first, Printer printer) {
        RangeLister fallback = null;
        for (ListKeysRequest request = first; ; ) {
            ListKeysResponse page;
            try {
                page = fallback == null ? listKeys(rpc, request) : fallback.nextPage();
            } catch (RpcException e) {
                if (fallback != null || e.status().getCode() != Status.Code.UNIMPLEMENTED) {
                    throw e;
                }
                fallback = new RangeLister((range, maxBytes) -> range(rpc, range, maxBytes), request);
                continue;
            }
            printer.listing(page.getEntriesList());
            if (page.getNext().isEmpty()) {
                return;
            }
            request = request.toBuilder()
                    .setStart(page.getNext())
                    .setRevision(page.getRevision())
                    .build();
        }
    }

    private static ListKeysResponse listKeys(Rpc rpc, ListKeysRequest request) {
        Request page = Request.of(KeysGrpc.getListKeysMethod(), request, Request.Kind.PAGE, true);
        return Rpc.parse(ListKeysResponse.parser(), rpc.await(page).message());
    }

    private static RangeResponse range(Rpc rpc, RangeRequest request, int maxResponseBytes) {
        Request page = Request.of(KVGrpc.getRangeMethod(), request, Request.Kind.PAGE, true)
                .withMaxResponseBytes(maxResponseBytes);
        return Rpc.parse(RangeResponse.parser(), rpc.await(page).message());
    }
}
