/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.api.etcdserverpb.DowngradeRequest;
import dev.nightjar.api.etcdserverpb.DowngradeResponse;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.cluster.ClusterVersion;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.proposal.PendingWrite;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of the Maintenance service that lowers the cluster's version, and takes that back. Runs on the calls' loops.
 */
final class DowngradeService {
    private static final Logger LOG = LoggerFactory.getLogger(DowngradeService.class);
    private static final Status UNKNOWN_ACTION = Status.UNKNOWN.withDescription("etcdserver: unknown method");

    private final Node node;
    private final HeaderWriter headers;

    DowngradeService(Node node, HeaderWriter headers) {
        this.node = node;
        this.headers = headers;
    }

    /** {@code Maintenance.Downgrade}; the answer has the version that held when the request came. */
    void downgrade(UnaryCall call, ByteBuf message) {
        DowngradeRequest request = call.parse(DowngradeRequest.parser(), message);
        if (request == null) {
            return;
        }
        switch (request.getAction()) {
            case VALIDATE ->
                call.afterReadBarrier(node, () -> {
                    ApiError error = version().check(request.getVersion());
                    if (error == null) {
                        reply(call, version().current());
                    } else {
                        reject(call, error);
                    }
                });
            case ENABLE, CANCEL -> change(call, request);
            case UNRECOGNIZED -> call.finish(UNKNOWN_ACTION);
        }
    }

    private void change(UnaryCall call, DowngradeRequest request) {
        String before = version().current();
        byte[] command = request.toByteArray();
        node.submit(PendingWrite.of(CommandType.DOWNGRADE, command, call.raw().loop(), result -> {
            if (result instanceof Result.VersionSet) {
                reply(call, before);
            } else if (result instanceof Result.Failed failed && failed.error() == ApiError.NO_DOWNGRADE) {
                // What is not under way is over: etcd's clients are told so, and only its log complains.
                LOG.atWarn().addKeyValue("error", failed.error().text()).log("failed to cancel downgrade");
                reply(call, before);
            } else if (result instanceof Result.Failed failed) {
                reject(call, failed.error());
            } else {
                throw new IllegalStateException("not an answer to a downgrade: " + result);
            }
        }));
    }

    private static void reject(UnaryCall call, ApiError error) {
        LOG.atWarn().addKeyValue("error", error.text()).log("reject downgrade request");
        call.fail(error);
    }

    private void reply(UnaryCall call, String version) {
        DowngradeResponse response = DowngradeResponse.newBuilder()
                .setHeader(headers.message(node.store().publishedRevision()))
                .setVersion(version)
                .build();
        call.reply(Messages.frame(call.raw(), response));
    }

    private ClusterVersion version() {
        return node.registries().version();
    }
}
