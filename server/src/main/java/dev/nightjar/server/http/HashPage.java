/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.nightjar.core.mvcc.FutureRevisionException;
import dev.nightjar.core.mvcc.KvHash;
import dev.nightjar.core.mvcc.RevisionCompactedException;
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
 * {@code /members/hashkv}: the hash of this member's history, as etcd's members ask one another for it: a GET whose
 * body names the revision. All else is left to others. Runs on event loops.
 */
public final class HashPage implements HttpHandler {
    private static final String PATH = "/members/hashkv";

    /** Several times what a revision takes. */
    private static final int MOST_BYTES = 1024;

    private final String clusterId;
    private final LongSupplier revision;
    private final LongFunction<CompletableFuture<KvHash>> hashes;
    private final HttpHandler others;

    /**
     * @param clusterId in its text form
     * @param revision the newest one
     * @param hashes computes the hash up to a revision, 0 for the newest
     * @param others serve all other paths
     */
    public HashPage(
            String clusterId,
            LongSupplier revision,
            LongFunction<CompletableFuture<KvHash>> hashes,
            HttpHandler others) {
        this.others = others;
        this.clusterId = clusterId;
        this.revision = revision;
        this.hashes = hashes;
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (exchange.path().equals(PATH)) {
            Response.requireGet(exchange, this::serve);
        } else {
            others.handle(exchange);
        }
    }

    private void serve(HttpExchange exchange) {
        String remoteClusterId = exchange.header("x-etcd-cluster-id");
        if (remoteClusterId != null && !remoteClusterId.isEmpty() && !remoteClusterId.equals(clusterId)) {
            Response.error(412, "cluster ID mismatch").send(exchange);
        } else {
            exchange.open(Question::new);
        }
    }

    /** The answer to a body. */
    CompletableFuture<Response> answer(String body) {
        long asked;
        try {
            JsonObject question = JsonParser.parseString(body).getAsJsonObject();
            asked = question.has("revision") ? question.get("revision").getAsLong() : 0;
        } catch (JsonParseException | IllegalStateException | NumberFormatException | UnsupportedOperationException e) {
            return CompletableFuture.completedFuture(Response.error(400, "error unmarshalling request"));
        }
        return hashes.apply(asked).handle((hash, failure) -> {
            Throwable reason = failure instanceof CompletionException ? failure.getCause() : failure;
            return reason == null ? found(hash) : Response.error(400, text(reason));
        });
    }

    private Response found(KvHash hash) {
        return Response.json("{\"header\":{\"revision\":" + revision.getAsLong() + "},\"hash\":"
                        + Integer.toUnsignedString(hash.hash()) + ",\"compact_revision\":" + hash.compactedRevision()
                        + ",\"hash_revision\":" + hash.revision() + "}")
                .withHeader(PeerFrontend.CLUSTER_ID, clusterId);
    }

    private static String text(Throwable reason) {
        return switch (reason) {
            case RevisionCompactedException _ -> "mvcc: required revision has been compacted";
            case FutureRevisionException _ -> "mvcc: required revision is a future revision";
            default -> String.valueOf(reason.getMessage());
        };
    }

    /** A request whose body is still to come. Owned by its loop. */
    private final class Question implements HttpCall.Listener {
        private final HttpCall call;
        private final StringBuilder body = new StringBuilder();
        private boolean answered;

        Question(HttpCall call) {
            this.call = call;
            call.read();
        }

        @Override
        public void onBody(ByteBuf piece) {
            if (body.length() + piece.readableBytes() > MOST_BYTES) {
                reply(Response.error(400, "error reading body"));
                return;
            }
            body.append(piece.toString(StandardCharsets.UTF_8));
            call.read();
        }

        @Override
        public void onEnd() {
            if (!answered) {
                var _ = answer(body.toString()).thenAcceptAsync(this::reply, call.loop());
            }
        }

        @Override
        public void onInputFailed(Status status) {
            reply(Response.error(400, String.valueOf(status.getDescription())));
        }

        private void reply(Response reply) {
            if (!answered) {
                answered = true;
                call.begin(reply.status(), reply.contentType(), Map.copyOf(reply.headers()));
                call.send(Unpooled.wrappedBuffer(reply.body()));
                call.end();
            }
        }

        @Override
        public void onClosed() {
            answered = true;
        }

        @Override
        public void onWritable() {}
    }
}
