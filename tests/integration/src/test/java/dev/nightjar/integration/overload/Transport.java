/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.IOException;
import java.nio.ByteBuffer;

/** The ways in which an {@link Attacker} can call a method. */
enum Transport {
    /** Stalled by HTTP/2 flow control. */
    GRPC,
    /** Stalled only by TCP. */
    GRPC_LARGE_WINDOW,
    /** JSON, or Server-Sent Events for a subscription. */
    HTTP1,
    /** JSON, or Server-Sent Events for a subscription. */
    HTTP2,
    WEBSOCKET,
    /** Needs an {@link InProcessHost}. */
    IN_PROCESS;

    /**
     * A request in the encodings of all transports.
     *
     * @param verb the HTTP method of the gateway, or empty if the gateway does not serve the RPC
     * @param target the path and query for the gateway
     */
    record Request(String method, String token, ByteString message, String verb, String target, String json) {
        /** Returns a request that exceeds the size limit of every transport. */
        Request oversized() {
            String padding = "A".repeat(4_300_000);
            ByteString large =
                    BytesValue.of(ByteString.copyFrom(new byte[2_200_000])).toByteString();
            return verb.equals("GET")
                    ? new Request(method, token, large, verb, target + padding.substring(0, 100_000), "")
                    : new Request(method, token, large, verb, target, "{\"key\":\"" + padding + "\"}");
        }
    }

    boolean supports(Request request) {
        return switch (this) {
            case GRPC, GRPC_LARGE_WINDOW -> true;
            case IN_PROCESS -> !request.method().startsWith("grpc.");
            case HTTP1, HTTP2 -> !request.verb().isEmpty();
            case WEBSOCKET -> request.verb().equals("POST");
        };
    }

    /** Returns a script that sends the request {@code count} times on its connection and reads no response. */
    Attacker.Script script(Request request, int count) {
        return connection -> {
            var _ = switch (this) {
                case GRPC, HTTP2 -> connection.http2(4096);
                case GRPC_LARGE_WINDOW -> connection.http2(1 << 30);
                case HTTP1, IN_PROCESS -> connection;
                case WEBSOCKET -> connection.webSocket(request.target(), "Authorization: " + request.token() + "\r\n");
            };
            for (int i = 0; i < (this == IN_PROCESS ? 1 : count); i++) {
                send(connection, request);
            }
        };
    }

    private void send(Attacker.Connection connection, Request request) throws IOException {
        String json = request.json();
        switch (this) {
            case GRPC, GRPC_LARGE_WINDOW -> {
                byte[] message = request.message().toByteArray();
                ByteBuffer framed = ByteBuffer.allocate(5 + message.length)
                        .putInt(1, message.length)
                        .put(5, message);
                connection
                        .headers(Attacker.grpc("/" + request.method()).set("token", request.token()), 0)
                        .data(framed.array(), Attacker.END_STREAM);
            }
            case HTTP1 ->
                connection
                        .sendText("%s %s HTTP/1.1\r\nHost: x\r\nAuthorization: %s\r\nContent-Length: %d\r\n\r\n"
                                .formatted(request.verb(), request.target(), request.token(), json.length()))
                        .sendText(json);
            case HTTP2 -> {
                Http2Headers headers =
                        Attacker.request(request.verb(), request.target()).set("authorization", request.token());
                connection
                        .headers(headers, json.isEmpty() ? Attacker.END_STREAM : 0)
                        .data(json.getBytes(UTF_8), Attacker.END_STREAM);
            }
            case IN_PROCESS ->
                connection.inProcess(
                        request.method(), request.token(), request.message().toByteArray());
            case WEBSOCKET ->
                connection.sendBytes(textFrameHeader(json.length())).sendText(json);
        }
    }

    /** The masking key is zero, which leaves the payload as it is. */
    private static byte[] textFrameHeader(int length) {
        if (length < 126) {
            return ByteBuffer.allocate(6).putShort((short) (0x8180 | length)).array();
        }
        return length <= 0xffff
                ? ByteBuffer.allocate(8).putInt(0x81fe_0000 | length).array()
                : ByteBuffer.allocate(14)
                        .putShort((short) 0x81ff)
                        .putLong(length)
                        .array();
    }
}
