/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.grpc.GrpcHeaders;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Serves the paths below {@code /v3/}, each a call of a gRPC method. Immutable; called on event loops. */
public final class Gateway implements HttpHandler {

    private static final String PREFIX = "/v3/";

    /** Early clients use it; the rest of the path is the same. */
    private static final String OLD_PREFIX = "/v3beta/";

    private static final String OPEN_API = "/v3/openapi.json";
    private static final String METADATA = "grpc-metadata-";
    private static final String BEARER = "Bearer";

    private static final Status NOT_FOUND = Status.NOT_FOUND.withDescription("Not Found");
    private static final Status NOT_ALLOWED = Status.UNIMPLEMENTED.withDescription("Method Not Allowed");

    private final Map<String, RawHandler> handlers;
    private final WireObserver observer;
    private final int maxMessageBytes;
    private final Executor conversions;
    private final BooleanSupplier authEnabled;

    /**
     * @param handlers by full method name; the same that serve gRPC
     * @param observer counts calls as if they came by gRPC
     * @param maxMessageBytes largest request as a message
     * @param conversions where long messages become JSON, and JSON long messages; a call has two tasks there at most
     * @param authEnabled whether handlers may refuse callers; if so, they are asked before any JSON is parsed
     */
    public Gateway(
            Map<String, RawHandler> handlers,
            WireObserver observer,
            int maxMessageBytes,
            Executor conversions,
            BooleanSupplier authEnabled) {
        this.handlers = handlers;
        this.observer = observer;
        this.maxMessageBytes = maxMessageBytes;
        this.conversions = conversions;
        this.authEnabled = authEnabled;
    }

    @Override
    public void handle(HttpExchange exchange) {
        String sent = exchange.path();
        String path = sent.startsWith(OLD_PREFIX) ? PREFIX + sent.substring(OLD_PREFIX.length()) : sent;
        if (path.equals(OPEN_API) && exchange.method().equals("GET")) {
            exchange.respond(200, "application/json", OpenApi.TEXT.getBytes(StandardCharsets.UTF_8), Map.of());
            return;
        }
        MethodDescriptor<?, ?> method = MethodPaths.ALL.get(path);
        if (method == null) {
            refuse(exchange, NOT_FOUND);
        } else if (exchange.method().equals("POST") || exchange.wantsWebSocket()) {
            call(exchange, method);
        } else {
            refuse(exchange, NOT_ALLOWED);
        }
    }

    private void call(HttpExchange exchange, MethodDescriptor<?, ?> method) {
        RawHandler handler = handlers.get(method.getFullMethodName());
        if (handler == null) {
            refuse(
                    exchange,
                    Status.UNIMPLEMENTED.withDescription("unknown method " + method.getBareMethodName()
                            + " for service " + method.getServiceName()));
            return;
        }
        String timeout = exchange.header("grpc-timeout");
        long nanos = timeout == null ? Long.MAX_VALUE : GrpcHeaders.parseTimeoutNanos(timeout);
        if (nanos == GrpcHeaders.MALFORMED_TIMEOUT) {
            refuse(exchange, Status.INVALID_ARGUMENT.withDescription("invalid grpc-timeout: " + timeout));
            return;
        }
        var target = new Target(method, handler, observer, maxMessageBytes, conversions);
        exchange.open(http -> {
            var call = new JsonCall(http, target, metadata(exchange));
            if (authEnabled.getAsBoolean()) {
                call.beginBeforeParsing();
            } else {
                call.markAuthenticated();
            }
            if (timeout != null) {
                call.endAfter(nanos);
            }
            return call;
        });
    }

    /** What of the request's headers is the call's metadata. */
    private static Http2Headers metadata(HttpExchange exchange) {
        Http2Headers metadata = new DefaultHttp2Headers(false);
        exchange.eachHeader((name, value) -> {
            if (name.startsWith(METADATA)) {
                metadata.add(name.substring(METADATA.length()), value);
            } else if (name.equals("authorization")) {
                metadata.add(name, value);
            }
        });
        String token = exchange.wantsWebSocket() ? socketToken(exchange.header("sec-websocket-protocol")) : null;
        if (token != null) {
            metadata.set("authorization", BEARER + " " + token);
        }
        return metadata;
    }

    /** A page in a browser can give a WebSocket no headers but the names of protocols: {@code Bearer, TOKEN}. */
    private static @Nullable String socketToken(@Nullable String protocols) {
        String[] names = protocols == null ? new String[0] : protocols.split(",", -1);
        return names.length == 2 && names[0].strip().equals(BEARER) ? names[1].strip() : null;
    }

    private static void refuse(HttpExchange exchange, Status status) {
        byte[] body = HttpErrors.body(status).toString().getBytes(StandardCharsets.UTF_8);
        exchange.respond(HttpErrors.http(status.getCode()), "application/json", body, Map.of());
    }
}
