/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.trace;

import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.rpc.ForwardingCall;
import dev.nightjar.server.rpc.UnaryCall.TracedCall;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Headers;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.common.AttributesBuilder;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.exporter.otlp.trace.OtlpGrpcSpanExporter;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import io.opentelemetry.sdk.trace.samplers.Sampler;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Makes a span of each call that is to be traced: because the caller traces it, as its metadata {@code traceparent}
 * says, or by chance. Any thread.
 */
public final class Tracing implements AutoCloseable {
    /** Spans that wait for the collector, some hundred bytes each; what comes beyond them is dropped. */
    private static final int QUEUE = 2048;

    /** For the last spans, when the server ends: the first connection of a program takes a second or two. */
    private static final int GOODBYE_SECONDS = 3;

    private static final double MILLION = 1e6;

    private final SdkTracerProvider provider;
    private final Tracer tracer;

    private Tracing(SdkTracerProvider provider) {
        this.provider = provider;
        this.tracer = provider.get("dev.nightjar.server");
    }

    /** Begins to trace; a collector that is not there is looked for again and again. */
    public static Tracing start(ServerConfig.Tracing config) {
        SpanExporter collector = new PatientExporter(
                OtlpGrpcSpanExporter.builder()
                        .setEndpoint("http://" + config.address())
                        .setRetryPolicy(null) // the next spans are soon there, and an end need not wait for long
                        .build(),
                config.address(),
                System::nanoTime);
        AttributesBuilder self = Attributes.builder().put("service.name", config.serviceName());
        if (!config.instanceId().isEmpty()) {
            var _ = self.put("service.instance.id", config.instanceId());
        }
        return new Tracing(SdkTracerProvider.builder()
                .setResource(Resource.getDefault().merge(Resource.create(self.build())))
                .setSampler(Sampler.parentBased(Sampler.traceIdRatioBased(config.samplesPerMillion() / MILLION)))
                .addSpanProcessor(BatchSpanProcessor.builder(collector)
                        .setMaxQueueSize(QUEUE)
                        .build())
                .build());
    }

    /**
     * The handler of a method, with a span around each call.
     *
     * @param method its full name, {@code package.Service/Name}
     */
    public RawHandler trace(String method, RawHandler handler) {
        Attributes attributes = Attributes.of(
                AttributeKey.stringKey("rpc.system.name"), "grpc", AttributeKey.stringKey("rpc.method"), method);
        return (call, headers) -> {
            Span span = tracer.spanBuilder(method)
                    .setParent(callersContext(headers))
                    .setSpanKind(SpanKind.SERVER)
                    .setAllAttributes(attributes)
                    .startSpan();
            if (!span.isRecording()) {
                return handler.start(call, headers);
            }
            SpannedCall spanned = new SpannedCall(call, span, tracer);
            return spanned.listenThrough(handler.start(spanned, headers));
        };
    }

    private static Context callersContext(Http2Headers headers) {
        return W3CTraceContextPropagator.getInstance().extract(Context.root(), headers, HeaderGetter.INSTANCE);
    }

    /** Sends what waits, if the collector takes it at once. */
    @Override
    public void close() {
        var _ = provider.shutdown().join(GOODBYE_SECONDS, TimeUnit.SECONDS);
    }

    /** Reads the caller's context from a call's metadata. Stateless. */
    private enum HeaderGetter implements TextMapGetter<Http2Headers> {
        INSTANCE;

        @Override
        public @Nullable String get(@Nullable Http2Headers headers, String key) {
            CharSequence value = headers == null ? null : headers.get(key);
            return value == null ? null : value.toString();
        }
    }

    /**
     * A call that is traced: passes everything on, and ends its span with the call. Owned by the call's loop; steps may
     * be told of on other threads.
     */
    private static final class SpannedCall extends ForwardingCall implements TracedCall {
        private final Span span;
        private final Tracer tracer;

        /** What to add to times of {@link System#nanoTime} for those of spans. */
        private final long epochNanos = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis()) - System.nanoTime();

        SpannedCall(RawCall call, Span span, Tracer tracer) {
            super(call);
            this.span = span;
            this.tracer = tracer;
            if (call.remoteAddress() instanceof InetSocketAddress client) {
                var _ = span.setAttribute("network.peer.address", client.getHostString())
                        .setAttribute("network.peer.port", client.getPort());
            }
        }

        /** Does nothing after the first time. */
        @Override
        protected void ended(Status status) {
            if (span.isRecording()) {
                var _ = span.setAttribute(
                        "rpc.response.status_code", status.getCode().name());
                if (!status.isOk()) {
                    String text = status.getDescription();
                    var _ = span.setStatus(StatusCode.ERROR, text == null ? "" : text);
                }
                span.end();
            }
        }

        @Override
        public void step(String name, long startNanos, long endNanos) {
            tracer.spanBuilder(name)
                    .setParent(Context.root().with(span))
                    .setStartTimestamp(epochNanos + startNanos, TimeUnit.NANOSECONDS)
                    .startSpan()
                    .end(epochNanos + endNanos, TimeUnit.NANOSECONDS);
        }
    }
}
