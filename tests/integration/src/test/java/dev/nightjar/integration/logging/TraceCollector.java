/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import dev.nightjar.integration.support.driver.BytesCall;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCalls;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;

/** An OTLP/gRPC collector that keeps the received spans in memory. Thread-safe. */
public final class TraceCollector implements AutoCloseable {
    private static final String SERVICE = "opentelemetry.proto.collector.trace.v1.TraceService";

    /**
     * A received span. IDs are hexadecimal, {@code parent} is empty for a root span, and {@code kind} is 2 for a server
     * span.
     */
    public record Span(
            String name, String traceId, String id, String parent, long kind, Map<String, String> attributes) {}

    private final List<Span> spans = new CopyOnWriteArrayList<>();
    private final List<Map<String, String>> resources = new CopyOnWriteArrayList<>();
    private final Server server;

    public TraceCollector() throws IOException {
        MethodDescriptor<byte[], byte[]> export = MethodDescriptor.<byte[], byte[]>newBuilder()
                .setType(MethodDescriptor.MethodType.UNARY)
                .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE, "Export"))
                .setRequestMarshaller(BytesCall.BYTES)
                .setResponseMarshaller(BytesCall.BYTES)
                .build();
        server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(ServerServiceDefinition.builder(SERVICE)
                        .addMethod(export, ServerCalls.asyncUnaryCall((request, responseObserver) -> {
                            onExport(request);
                            responseObserver.onNext(new byte[0]);
                            responseObserver.onCompleted();
                        }))
                        .build())
                .build()
                .start();
    }

    public String address() {
        return "127.0.0.1:" + server.getPort();
    }

    public List<Span> spans() {
        return List.copyOf(spans);
    }

    /** Returns the resource attributes of the received exports. */
    List<Map<String, String>> resources() {
        return List.copyOf(resources);
    }

    private void onExport(byte[] request) {
        for (UnknownFieldSet resource : messages(parse(ByteString.copyFrom(request)), 1)) {
            resources.add(attributes(messages(resource, 1).getFirst(), 1));
            for (UnknownFieldSet scope : messages(resource, 2)) {
                messages(scope, 2).forEach(span -> spans.add(span(span)));
            }
        }
    }

    private static Span span(UnknownFieldSet span) {
        return new Span(
                text(span, 5),
                hex(span, 1),
                hex(span, 2),
                hex(span, 4),
                span.getField(6).getVarintList().getFirst(),
                attributes(span, 9));
    }

    private static Map<String, String> attributes(UnknownFieldSet message, int field) {
        Map<String, String> attributes = new HashMap<>();
        for (UnknownFieldSet attribute : messages(message, field)) {
            UnknownFieldSet value = messages(attribute, 2).getFirst();
            List<Long> number = value.getField(3).getVarintList();
            attributes.put(
                    text(attribute, 1),
                    number.isEmpty() ? text(value, 1) : number.getFirst().toString());
        }
        return attributes;
    }

    private static List<UnknownFieldSet> messages(UnknownFieldSet message, int field) {
        return message.getField(field).getLengthDelimitedList().stream()
                .map(TraceCollector::parse)
                .toList();
    }

    private static UnknownFieldSet parse(ByteString bytes) {
        try {
            return UnknownFieldSet.parseFrom(bytes);
        } catch (InvalidProtocolBufferException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static ByteString bytes(UnknownFieldSet message, int field) {
        List<ByteString> values = message.getField(field).getLengthDelimitedList();
        return values.isEmpty() ? ByteString.EMPTY : values.getFirst();
    }

    private static String text(UnknownFieldSet message, int field) {
        return bytes(message, field).toStringUtf8();
    }

    private static String hex(UnknownFieldSet message, int field) {
        return HexFormat.of().formatHex(bytes(message, field).toByteArray());
    }

    @Override
    public void close() {
        var _ = server.shutdownNow();
    }
}
