/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.grpc.GrpcHeaders;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Serves the paths under {@code /v3/} and {@code /nightjar/v1/} by translating each HTTP request into a call of a gRPC
 * handler. Immutable; called on event loops.
 */
public final class Gateway implements HttpHandler {

    private static final Pattern LENGTH = Pattern.compile("[0-9]{1,9}");

    private static final String PREFIX = "/v3/";

    /** An alias of {@link #PREFIX} for older clients. */
    private static final String BETA_PREFIX = "/v3beta/";

    private static final String OPEN_API = "/v3/openapi.json";
    private static final String METADATA_PREFIX = "grpc-metadata-";
    private static final String BEARER = "Bearer";
    private static final String HAS_LEADER = "hasleader";

    private static final Status NOT_FOUND = Status.NOT_FOUND.withDescription("Not Found");
    private static final Status NOT_ALLOWED = Status.UNIMPLEMENTED.withDescription("Method Not Allowed");

    private final Map<String, RawHandler> handlers;
    private final WireObserver observer;
    private final int maxMessageBytes;
    private final int maxTxnOps;
    private final Executor conversionExecutor;
    private final BooleanSupplier authEnabled;

    /**
     * Creates a gateway.
     *
     * @param handlers the gRPC handlers, by full method name
     * @param observer records gateway calls like gRPC calls
     * @param maxMessageBytes the maximum size of a request, as protobuf
     * @param maxTxnOps the maximum length of each list in a transaction
     * @param conversionExecutor converts large messages to and from JSON; each call has at most two tasks on it
     * @param authEnabled whether authentication is enabled; if so, the handler can reject a call before any JSON is
     *     parsed
     */
    public Gateway(
            Map<String, RawHandler> handlers,
            WireObserver observer,
            int maxMessageBytes,
            int maxTxnOps,
            Executor conversionExecutor,
            BooleanSupplier authEnabled) {
        this.handlers = handlers;
        this.observer = observer;
        this.maxMessageBytes = maxMessageBytes;
        this.maxTxnOps = maxTxnOps;
        this.conversionExecutor = conversionExecutor;
        this.authEnabled = authEnabled;
    }

    @Override
    public void handle(HttpExchange exchange) {
        String requestPath = exchange.path();
        String path = requestPath.startsWith(BETA_PREFIX)
                ? PREFIX + requestPath.substring(BETA_PREFIX.length())
                : requestPath;
        if (path.equals(OPEN_API) && exchange.method().equals("GET")) {
            exchange.respond(200, "application/json", OpenApi.DOCUMENT.getBytes(StandardCharsets.UTF_8), Map.of());
            return;
        }
        if (path.equals(SubscribeQuery.PATH)) {
            subscribe(exchange);
            return;
        }
        MethodDescriptor<?, ?> method = Route.METHODS.get(path);
        if (method == null) {
            reject(exchange, NOT_FOUND);
        } else if (exchange.method().equals("POST") || exchange.isWebSocketUpgrade()) {
            Http2Headers metadata = metadata(exchange);
            open(exchange, method, (http, route) -> new JsonCall(http, route, new GrpcGatewayFormat(route), metadata));
        } else {
            reject(exchange, NOT_ALLOWED);
        }
    }

    /** Serves a subscription as Server-Sent Events. */
    private void subscribe(HttpExchange exchange) {
        if (!exchange.method().equals("GET") || exchange.isWebSocketUpgrade()) {
            reject(exchange, Status.UNIMPLEMENTED.withDescription("Method Not Allowed; use a plain GET"));
            return;
        }
        SubscribeQuery query;
        try {
            query = SubscribeQuery.parse(exchange.target(), exchange.header(SubscribeQuery.LAST_EVENT_ID));
        } catch (StatusException e) {
            reject(exchange, e.getStatus());
            return;
        }
        Http2Headers metadata = metadata(exchange);
        if (!query.token().isEmpty() && !metadata.contains("authorization")) {
            metadata.set("authorization", query.token());
        }
        if (!metadata.contains(HAS_LEADER)) {
            metadata.set(HAS_LEADER, "true"); // moves a client behind a load balancer off a partitioned member
        }
        open(exchange, SubscriptionGrpc.getSubscribeMethod(), (http, route) -> {
            var call = new JsonCall(http, route, new EventStreamFormat(query.encoding()), metadata);
            call.useRequest(query.request());
            return call;
        });
    }

    private void open(
            HttpExchange exchange, MethodDescriptor<?, ?> method, BiFunction<HttpCall, Route, JsonCall> factory) {
        RawHandler handler = handlers.get(method.getFullMethodName());
        if (handler == null) {
            reject(
                    exchange,
                    Status.UNIMPLEMENTED.withDescription("unknown method " + method.getBareMethodName()
                            + " for service " + method.getServiceName()));
            return;
        }
        String timeout = exchange.header("grpc-timeout");
        long nanos = timeout == null ? Long.MAX_VALUE : GrpcHeaders.parseTimeoutNanos(timeout);
        if (nanos == GrpcHeaders.MALFORMED_TIMEOUT) {
            reject(exchange, Status.INVALID_ARGUMENT.withDescription("invalid grpc-timeout: " + timeout));
            return;
        }
        var route = new Route(method, handler, observer, maxMessageBytes, maxTxnOps, conversionExecutor);
        exchange.open(http -> {
            JsonCall call = factory.apply(http, route);
            if (authEnabled.getAsBoolean()) {
                call.startBeforeParsing();
            } else {
                call.memory().connection().markAuthenticated("");
            }
            String length = exchange.header("content-length");
            if (length != null && LENGTH.matcher(length).matches() && !exchange.isWebSocketUpgrade()) {
                call.setContentLength(Long.parseLong(length));
            }
            if (timeout != null) {
                call.setTimeout(nanos);
            }
            return call;
        });
    }

    /** Extracts the gRPC metadata from the HTTP headers. */
    private static Http2Headers metadata(HttpExchange exchange) {
        Http2Headers metadata = new DefaultHttp2Headers(false);
        exchange.forEachHeader((name, value) -> {
            if (name.startsWith(METADATA_PREFIX)) {
                metadata.add(name.substring(METADATA_PREFIX.length()), value);
            } else if (name.equals("authorization")) {
                metadata.add(name, value);
            }
        });
        String token = exchange.isWebSocketUpgrade() ? webSocketToken(exchange.header("sec-websocket-protocol")) : null;
        if (token != null) {
            metadata.set("authorization", BEARER + " " + token);
        }
        return metadata;
    }

    /** Browsers cannot set headers on a WebSocket, so they pass the token as a subprotocol: {@code Bearer, TOKEN}. */
    private static @Nullable String webSocketToken(@Nullable String protocols) {
        String[] names = protocols == null ? new String[0] : protocols.split(",", -1);
        return names.length == 2 && names[0].strip().equals(BEARER) ? names[1].strip() : null;
    }

    private static void reject(HttpExchange exchange, Status status) {
        byte[] body = JsonResponseWriter.errorBody(status).toString().getBytes(StandardCharsets.UTF_8);
        exchange.respond(JsonResponseWriter.httpStatus(status.getCode()), "application/json", body, Map.of());
    }
}
