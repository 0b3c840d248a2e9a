/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.log;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import dev.nightjar.verify.driver.BytesCall;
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

/** Takes traces as OTLP has them, over gRPC, and keeps their spans. Any thread. */
public final class TraceCollector implements AutoCloseable {
    private static final String SERVICE = "opentelemetry.proto.collector.trace.v1.TraceService";

    /** A span; ids in hexadecimal, {@code parent} empty for none, {@code kind} 2 for a server's. */
    public record Span(
            String name, String trace, String id, String parent, long kind, Map<String, String> attributes) {}

    private final List<Span> spans = new CopyOnWriteArrayList<>();
    private final List<Map<String, String>> senders = new CopyOnWriteArrayList<>();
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
                        .addMethod(export, ServerCalls.asyncUnaryCall((request, answer) -> {
                            take(request);
                            answer.onNext(new byte[0]);
                            answer.onCompleted();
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

    /** What those say of themselves who sent spans. */
    List<Map<String, String>> senders() {
        return List.copyOf(senders);
    }

    private void take(byte[] request) {
        for (UnknownFieldSet resource : messages(parse(ByteString.copyFrom(request)), 1)) {
            senders.add(attributes(messages(resource, 1).getFirst(), 1));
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

    private static Map<String, String> attributes(UnknownFieldSet owner, int field) {
        Map<String, String> all = new HashMap<>();
        for (UnknownFieldSet attribute : messages(owner, field)) {
            UnknownFieldSet value = messages(attribute, 2).getFirst();
            List<Long> number = value.getField(3).getVarintList();
            all.put(
                    text(attribute, 1),
                    number.isEmpty() ? text(value, 1) : number.getFirst().toString());
        }
        return all;
    }

    private static List<UnknownFieldSet> messages(UnknownFieldSet owner, int field) {
        return owner.getField(field).getLengthDelimitedList().stream()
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

    private static ByteString bytes(UnknownFieldSet owner, int field) {
        List<ByteString> found = owner.getField(field).getLengthDelimitedList();
        return found.isEmpty() ? ByteString.EMPTY : found.getFirst();
    }

    private static String text(UnknownFieldSet owner, int field) {
        return bytes(owner, field).toStringUtf8();
    }

    private static String hex(UnknownFieldSet owner, int field) {
        return HexFormat.of().formatHex(bytes(owner, field).toByteArray());
    }

    @Override
    public void close() {
        var _ = server.shutdownNow();
    }
}
