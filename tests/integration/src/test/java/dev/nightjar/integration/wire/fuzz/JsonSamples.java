/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import com.google.common.primitives.Bytes;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.util.JsonFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Sample requests for the JSON gateway, shared by the HTTP and WebSocket targets. */
final class JsonSamples {
    private static final Map<String, MethodDescriptor> METHODS = Samples.gatewayPaths();

    static final List<String> PATHS = List.copyOf(METHODS.keySet());

    /** Lower expansion limit for streams, which can hold any number of messages that each have a fixed cost. */
    private static final int MAX_STREAM_BYTES = 12 << 10;

    /** A message on an open stream is allowed this fraction of the cost of a request, which includes its connection. */
    private static final int MESSAGES_PER_REQUEST = 32;

    private JsonSamples() {}

    private static MethodDescriptor method(String path) {
        return Objects.requireNonNull(METHODS.get(path), path);
    }

    /** Expands a template into a request body. */
    static byte[] body(String path, byte[] template) {
        return Template.expand(template, isStream(path) ? MAX_STREAM_BYTES : 2 * Samples.MAX_MESSAGE_BYTES);
    }

    /** Returns how many requests the messages in the bytes are worth at most, if they are sent on a stream. */
    static int streamedRequests(byte[] bytes) {
        return (int) Bytes.asList(bytes).stream().filter(b -> b == '{').count() / MESSAGES_PER_REQUEST;
    }

    /** Like {@link #streamedRequests(byte[])}, but 0 for a path that takes a single message. */
    static int streamedRequests(String path, byte[] bytes) {
        return isStream(path) ? streamedRequests(bytes) : 0;
    }

    private static boolean isStream(String path) {
        return method(path).toProto().getClientStreaming();
    }

    static byte[] valid(String path) {
        try {
            return Template.text(JsonFormat.printer()
                    .omittingInsignificantWhitespace()
                    .preservingProtoFieldNames()
                    .print(Samples.valid(method(path).getInputType())));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns a valid request for every path, plus requests that are expensive to parse. */
    static List<byte[]> seeds(Enum<?> mode) {
        List<byte[]> seeds = new ArrayList<>();
        for (String path : PATHS) {
            seeds.add(Input.of(mode, PATHS.indexOf(path), valid(path)));
        }
        String nestedTxn = "{\"success\":[{\"request_txn\":";
        List.of(
                        shape("/v3/kv/range", "{\"unknown\":", 20, "[", ""),
                        shape("/v3/kv/range", "{\"unknown\":[", 19, "{},", "{}]}"),
                        shape("/v3/kv/range", "{", 17, "\"key\":\"aw==\",", "\"limit\":1}"),
                        shape("/v3/kv/range", "{\"limit\":", 20, "9", "}"),
                        shape("/v3/kv/range", "{\"limit\":\"1e", 3, "9", "\"}"),
                        shape("/v3/kv/put", "{\"key\":\"aw==\",\"value\":\"", 18, "dmFs", "\"}"),
                        shape("/v3/kv/put", "{\"key\":\"", 20, "a", ""),
                        shape("/v3/kv/txn", "{\"success\":[", 19, "{},", "{}]}"),
                        shape("/v3/kv/txn", "", 15, nestedTxn, ""),
                        shape("/v3/cluster/member/add", "{\"peerURLs\":[", 19, "\"\",", "\"\"]}"),
                        shape("/v3/auth/authenticate", "{\"name\":\"", 17, "\\u00e9", "\"}"),
                        shape("/v3/watch", "", 8, "{\"create_request\":{\"key\":\"aw==\"}}", ""),
                        shape("/v3/watch", "", 10, "{}", ""),
                        shape("/v3/lease/keepalive", "", 10, "{}", ""))
                .forEach(shape -> seeds.add(Input.of(mode, PATHS.indexOf(shape.getKey()), shape.getValue())));
        return seeds;
    }

    private static Map.Entry<String, byte[]> shape(String path, String head, int exponent, String unit, String tail) {
        return Map.entry(
                path,
                Bytes.concat(Template.text(head), Template.repeat(exponent, Template.text(unit)), Template.text(tail)));
    }
}
