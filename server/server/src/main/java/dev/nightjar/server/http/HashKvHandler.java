/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.nightjar.bootstrap.MembersHeaders;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;

/**
 * Serves {@code /members/hashkv} on the peer listener and delegates all other paths. As in etcd, the request is a GET
 * whose JSON body names the revision to hash up to. Called on event loops.
 */
public final class HashKvHandler implements HttpHandler {
    private static final String PATH = "/members/hashkv";

    private static final int MAX_BODY_BYTES = 1024;

    private final String clusterId;
    private final LongSupplier currentRevision;
    private final LongFunction<CompletableFuture<KvHash>> hasher;
    private final HttpHandler next;

    /**
     * @param clusterId the cluster ID in hexadecimal
     * @param currentRevision supplies the current revision
     * @param hasher computes the hash up to a revision, where 0 means the current one
     */
    public HashKvHandler(
            String clusterId,
            LongSupplier currentRevision,
            LongFunction<CompletableFuture<KvHash>> hasher,
            HttpHandler next) {
        this.next = next;
        this.clusterId = clusterId;
        this.currentRevision = currentRevision;
        this.hasher = hasher;
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (exchange.path().equals(PATH)) {
            Response.requireGet(exchange, this::serve);
        } else {
            next.handle(exchange);
        }
    }

    private void serve(HttpExchange exchange) {
        String remoteClusterId = exchange.header("x-etcd-cluster-id");
        if (remoteClusterId != null && !remoteClusterId.isEmpty() && !remoteClusterId.equals(clusterId)) {
            Response.error(412, "cluster ID mismatch").send(exchange);
        } else {
            exchange.open(RequestListener::new);
        }
    }

    /** Computes the response for a complete request body. */
    CompletableFuture<Response> process(String body) {
        long requestedRevision;
        try {
            JsonObject request = JsonParser.parseString(body).getAsJsonObject();
            requestedRevision =
                    request.has("revision") ? request.get("revision").getAsLong() : 0;
        } catch (JsonParseException | IllegalStateException | NumberFormatException | UnsupportedOperationException e) {
            return CompletableFuture.completedFuture(Response.error(400, "error unmarshalling request"));
        }
        return hasher.apply(requestedRevision).handle((hash, failure) -> {
            Throwable reason = failure instanceof CompletionException ? failure.getCause() : failure;
            return reason == null ? toResponse(hash) : Response.error(400, errorText(reason));
        });
    }

    private Response toResponse(KvHash hash) {
        return Response.json("{\"header\":{\"revision\":" + currentRevision.getAsLong() + "},\"hash\":"
                        + Integer.toUnsignedString(hash.hash()) + ",\"compact_revision\":" + hash.compactedRevision()
                        + ",\"hash_revision\":" + hash.revision() + "}")
                .withHeader(MembersHeaders.CLUSTER_ID, clusterId);
    }

    private static String errorText(Throwable reason) {
        return switch (reason) {
            case RevisionCompactedException _ -> "mvcc: required revision has been compacted";
            case FutureRevisionException _ -> "mvcc: required revision is a future revision";
            default -> String.valueOf(reason.getMessage());
        };
    }

    /** Accumulates the body of one request. Confined to the call's event loop. */
    private final class RequestListener implements HttpCall.Listener {
        private final HttpCall call;
        private final StringBuilder body = new StringBuilder();
        private boolean responded;

        RequestListener(HttpCall call) {
            this.call = call;
            call.read();
        }

        @Override
        public void onBody(ByteBuf chunk) {
            if (body.length() + chunk.readableBytes() > MAX_BODY_BYTES) {
                respond(Response.error(400, "error reading body"));
                return;
            }
            body.append(chunk.toString(StandardCharsets.UTF_8));
            call.read();
        }

        @Override
        public void onEnd() {
            if (!responded) {
                var _ = process(body.toString()).thenAcceptAsync(this::respond, call.eventLoop());
            }
        }

        @Override
        public void onInputFailed(Status status) {
            respond(Response.error(400, String.valueOf(status.getDescription())));
        }

        private void respond(Response response) {
            if (!responded) {
                responded = true;
                call.sendHeaders(response.status(), response.contentType(), Map.copyOf(response.headers()));
                call.send(Unpooled.wrappedBuffer(response.body()));
                call.end();
            }
        }

        @Override
        public void onClosed() {
            responded = true;
        }

        @Override
        public void onWritable() {}
    }
}
