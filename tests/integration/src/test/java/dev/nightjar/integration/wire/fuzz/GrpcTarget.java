/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import com.google.common.primitives.Bytes;
import com.google.protobuf.Descriptors.MethodDescriptor;
import io.netty.handler.codec.http2.Http2FrameTypes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Fuzzes HTTP/2, gRPC framing, gzip, and the request messages of all methods. */
final class GrpcTarget implements FuzzTarget {
    private static final String GRPC = "application/grpc";

    private enum Mode {
        /** The payload is the {@link Template} of one message. */
        MESSAGE,
        /** Like {@code MESSAGE}, but compressed with gzip. */
        GZIP_MESSAGE,
        /** The payload is the content of a call's DATA frames. */
        STREAM,
        /** The payload follows the connection preface. */
        FRAMES
    }

    private final FuzzedServer server = new FuzzedServer();

    @Override
    public List<byte[]> seeds() {
        List<byte[]> seeds = new ArrayList<>();
        for (MethodDescriptor method : Samples.METHODS) {
            seeds.add(seed(
                    Mode.MESSAGE, method, Samples.valid(method.getInputType()).toByteArray()));
        }
        for (var costly : Samples.costlyMessages()) {
            seeds.add(seed(Mode.GZIP_MESSAGE, Samples.method(costly.getKey()), costly.getValue()));
        }
        MethodDescriptor watch = Samples.method("Watch");
        byte[] create = Samples.valid(watch.getInputType()).toByteArray();
        byte[] messages = Bytes.concat(Http2Frames.grpcMessage(false, create), Http2Frames.grpcMessage(true, create));
        seeds.add(seed(Mode.STREAM, watch, messages));
        seeds.add(seed(Mode.STREAM, watch, Http2Frames.grpcPrefix(false, Samples.MAX_MESSAGE_BYTES)));
        seeds.add(seed(Mode.STREAM, watch, Http2Frames.grpcPrefix(true, Integer.MAX_VALUE)));
        seeds.add(seed(
                Mode.FRAMES,
                watch,
                Bytes.concat(
                        Http2Frames.headers(
                                1, Samples.path(watch), GRPC, "grpc-encoding", "gzip", "grpc-timeout", "5S"),
                        Http2Frames.data(1, 0, messages),
                        Http2Frames.frame(Http2FrameTypes.PING, 0, 0, new byte[8]),
                        Http2Frames.frame(Http2FrameTypes.PRIORITY, 0, 1, new byte[5]),
                        Http2Frames.frame(Http2FrameTypes.SETTINGS, 0, 0, new byte[] {0, 4, 0, 0, 0, 1}),
                        Http2Frames.frame(Http2FrameTypes.WINDOW_UPDATE, 0, 1, new byte[] {0, 0, 0, 9}),
                        Http2Frames.frame(Http2FrameTypes.RST_STREAM, 0, 1, new byte[4]),
                        Http2Frames.frame(Http2FrameTypes.GO_AWAY, 0, 0, new byte[8]))));
        seeds.add(seed(
                Mode.FRAMES,
                watch,
                Bytes.concat(
                        Http2Frames.headers(1, "/grpc.health.v1.Health/Check", GRPC, "token", "a.1", "x-bin", "AAEC"),
                        Http2Frames.headers(3, "/v3/kv/range", "application/json"),
                        Http2Frames.data(3, Http2Frames.END_STREAM, JsonSamples.valid("/v3/kv/range")),
                        Http2Frames.data(1, Http2Frames.END_STREAM, Http2Frames.grpcMessage(false, new byte[0])))));
        return seeds;
    }

    private static byte[] seed(Mode mode, MethodDescriptor method, byte[] payload) {
        return Input.of(mode, Samples.METHODS.indexOf(method), payload);
    }

    @Override
    public void checkValidRequest() throws IOException {
        MethodDescriptor put = Samples.method("Put");
        byte[] message =
                Http2Frames.grpcMessage(true, Samples.valid(put.getInputType()).toByteArray());
        try (var connection = server.connectAsClient()) {
            connection.expect(call(put, message), GRPC); // the response headers are sent with the result
        }
        try (var connection = server.connectAsClient()) {
            connection.expect(call(put, message), "value"); // the previous value, written by the first put
        }
    }

    @Override
    public void prepare(boolean reset) throws Exception {
        server.prepare(reset);
    }

    @Override
    public Traffic run(byte[] bytes) throws IOException {
        Input input = Input.parse(bytes);
        Mode mode = input.mode(Mode.values());
        MethodDescriptor method = input.select(Samples.METHODS);
        if (mode == Mode.MESSAGE || mode == Mode.GZIP_MESSAGE) {
            byte[] message = Template.expand(input.payload(), Samples.MAX_MESSAGE_BYTES);
            byte[] request = call(method, Http2Frames.grpcMessage(mode == Mode.GZIP_MESSAGE, message));
            return new Traffic(message.length + server.sendAsClient(request), 1);
        }
        byte[] request = mode == Mode.STREAM
                ? call(method, input.payload())
                : Bytes.concat(Http2Frames.PREFACE, input.payload());
        int requests = 1 + (mode == Mode.FRAMES ? Http2Frames.countRequests(input.payload()) : 0);
        long maxInflatedBytes = (long) input.count("\u001f\u008b") * Samples.MAX_MESSAGE_BYTES;
        return new Traffic(request.length + maxInflatedBytes + server.sendAsClient(request), requests);
    }

    private static byte[] call(MethodDescriptor method, byte[] messages) {
        // Half-closing a client stream immediately would end the call before the responses are sent.
        int flags = method.toProto().getClientStreaming() ? 0 : Http2Frames.END_STREAM;
        return Bytes.concat(
                Http2Frames.PREFACE,
                Http2Frames.headers(1, Samples.path(method), GRPC, "grpc-encoding", "gzip"),
                Http2Frames.data(1, flags, messages));
    }

    @Override
    public void close() {
        server.close();
    }
}
