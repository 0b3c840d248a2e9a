/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.http2.Http2Exchange;
import dev.nightjar.wire.http2.Http2ServerHandler;
import dev.nightjar.wire.http2.ServerStream;
import io.grpc.Status;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.AsciiString;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Routes new HTTP/2 streams: validates gRPC requests and starts a {@link GrpcCall} for them, and passes all other
 * requests to the HTTP handler. The error messages are those of grpc-go. Immutable.
 */
public final class GrpcRouter implements Http2ServerHandler.StreamRouter {
    private record Method(String fullName, RawHandler handler) {}

    private final Map<AsciiString, Method> methodsByPath = new HashMap<>();
    private final Set<String> services = new HashSet<>();

    /** @param handlers by full method name, {@code package.Service/Name} */
    public GrpcRouter(Map<String, RawHandler> handlers) {
        handlers.forEach((fullName, handler) -> {
            int slash = fullName.lastIndexOf('/');
            if (slash <= 0 || fullName.startsWith("/")) {
                throw new IllegalArgumentException("expected a method name like package.Service/Name: " + fullName);
            }
            methodsByPath.put(AsciiString.of("/" + fullName), new Method(fullName, handler));
            services.add(fullName.substring(0, slash));
        });
    }

    @Override
    public void route(ServerStream stream, Http2Headers headers) {
        @Nullable CharSequence path = headers.path();
        if (path == null) {
            respond(stream, HttpResponseStatus.METHOD_NOT_ALLOWED, Status.UNIMPLEMENTED);
            return;
        }
        Method method = methodsByPath.get(AsciiString.of(path));
        if (isGrpc(headers)) {
            startCall(stream, headers, method);
        } else if (method != null) {
            Status status = Status.INVALID_ARGUMENT.withDescription(
                    "invalid gRPC request content-type \"" + headers.get(GrpcHeaders.CONTENT_TYPE, "") + "\"");
            respond(stream, HttpResponseStatus.UNSUPPORTED_MEDIA_TYPE, status);
        } else {
            Http2Exchange.serve(stream, headers);
        }
    }

    @Override
    public void reject(ServerStream stream, Http2Headers headers, Status status) {
        respond(stream, isGrpc(headers) ? HttpResponseStatus.OK : HttpResponseStatus.TOO_MANY_REQUESTS, status);
    }

    private static boolean isGrpc(Http2Headers headers) {
        return GrpcHeaders.isGrpc(headers.get(GrpcHeaders.CONTENT_TYPE, ""));
    }

    private void startCall(ServerStream stream, Http2Headers headers, @Nullable Method method) {
        if (!AsciiString.contentEquals(headers.method(), GrpcHeaders.POST)) {
            Status status = Status.INTERNAL.withDescription(
                    "Received a HEADERS frame with :method \"" + headers.method() + "\" which should be POST");
            respond(stream, HttpResponseStatus.METHOD_NOT_ALLOWED, status);
            return;
        }
        if (method == null) {
            String description = describeUnknown(headers.path().toString());
            respond(stream, HttpResponseStatus.OK, Status.UNIMPLEMENTED.withDescription(description));
            return;
        }
        @Nullable CharSequence timeout = headers.get(GrpcHeaders.TIMEOUT);
        long timeoutNanos = timeout == null ? GrpcCall.NO_TIMEOUT : GrpcHeaders.parseTimeoutNanos(timeout);
        if (timeoutNanos == GrpcHeaders.MALFORMED_TIMEOUT) {
            Status status = Status.INTERNAL.withDescription("malformed grpc-timeout: \"" + timeout + "\"");
            respond(stream, HttpResponseStatus.BAD_REQUEST, status);
            return;
        }
        CharSequence encoding = headers.get(GrpcHeaders.ENCODING, GrpcHeaders.IDENTITY);
        boolean gzip = AsciiString.contentEquals(encoding, GrpcHeaders.GZIP);
        if (!gzip && !AsciiString.contentEquals(encoding, GrpcHeaders.IDENTITY)) {
            Status status = Status.UNIMPLEMENTED.withDescription(
                    "grpc: Decompressor is not installed for grpc-encoding \"" + encoding + "\"");
            respond(stream, HttpResponseStatus.OK, status);
            return;
        }
        new GrpcCall(stream, method.fullName(), gzip, timeoutNanos).start(method.handler(), headers);
    }

    private String describeUnknown(String path) {
        String fullName = path.startsWith("/") ? path.substring(1) : path;
        int slash = fullName.lastIndexOf('/');
        if (slash < 0) {
            return "malformed method name: \"" + path + "\"";
        }
        String service = fullName.substring(0, slash);
        return services.contains(service)
                ? "unknown method " + fullName.substring(slash + 1) + " for service " + service
                : "unknown service " + service;
    }

    private static void respond(ServerStream stream, HttpResponseStatus httpStatus, Status status) {
        stream.writeHeaders(GrpcHeaders.trailersOnly(httpStatus.code(), status), true);
    }
}
