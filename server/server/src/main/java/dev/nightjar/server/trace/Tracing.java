/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.trace;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.network.dns.GrpcChannels;
import dev.nightjar.services.ForwardingCall;
import dev.nightjar.services.UnaryCall.TracedCall;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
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
 * Creates a span for each sampled call. A call with a {@code traceparent} header follows the client's sampling
 * decision; others are sampled at the configured rate. Thread-safe.
 */
public final class Tracing implements AutoCloseable {
    /** Spans beyond this are dropped. Each takes a few hundred bytes. */
    private static final int MAX_QUEUED_SPANS = 2048;

    /** Allows for the final export, whose connection may take a second or two to establish. */
    private static final int SHUTDOWN_TIMEOUT_SECONDS = 3;

    private static final double MILLION = 1e6;

    private final SdkTracerProvider provider;
    private final ManagedChannel channel;
    private final Tracer tracer;

    private Tracing(SdkTracerProvider provider, ManagedChannel channel) {
        this.channel = channel;
        this.provider = provider;
        this.tracer = provider.get("dev.nightjar.server"); // the exported scope name, not a package
    }

    /** Starts tracing. The collector does not have to be reachable. */
    @SuppressWarnings("deprecation") // setEndpoint, which replaces setChannel, fails for host names with an underscore
    public static Tracing start(ServerConfig.Tracing config) {
        ManagedChannel channel = GrpcChannels.builder(config.address(), InsecureChannelCredentials.create())
                .build();
        SpanExporter collector = new WarningSpanExporter(
                OtlpGrpcSpanExporter.builder()
                        .setChannel(channel)
                        .setRetryPolicy(null) // retries would delay shutdown; failed batches are dropped
                        .build(),
                config.address(),
                System::nanoTime);
        AttributesBuilder resource = Attributes.builder().put("service.name", config.serviceName());
        if (!config.instanceId().isEmpty()) {
            var _ = resource.put("service.instance.id", config.instanceId());
        }
        return new Tracing(
                SdkTracerProvider.builder()
                        .setResource(Resource.getDefault().merge(Resource.create(resource.build())))
                        .setSampler(
                                Sampler.parentBased(Sampler.traceIdRatioBased(config.samplesPerMillion() / MILLION)))
                        .addSpanProcessor(BatchSpanProcessor.builder(collector)
                                .setMaxQueueSize(MAX_QUEUED_SPANS)
                                .build())
                        .build(),
                channel);
    }

    /**
     * Wraps a handler so that its calls are traced.
     *
     * @param method the full method name, {@code package.Service/Method}
     */
    public RawHandler trace(String method, RawHandler handler) {
        Attributes attributes = Attributes.of(
                AttributeKey.stringKey("rpc.system.name"), "grpc", AttributeKey.stringKey("rpc.method"), method);
        return (call, headers) -> {
            Span span = tracer.spanBuilder(method)
                    .setParent(extractContext(headers))
                    .setSpanKind(SpanKind.SERVER)
                    .setAllAttributes(attributes)
                    .startSpan();
            if (!span.isRecording()) {
                return handler.start(call, headers);
            }
            CallWithSpan traced = new CallWithSpan(call, span, tracer);
            return traced.wrapListener(handler.start(traced, headers));
        };
    }

    private static Context extractContext(Http2Headers headers) {
        return W3CTraceContextPropagator.getInstance().extract(Context.root(), headers, HeaderGetter.INSTANCE);
    }

    /** Flushes the queued spans, waiting at most a few seconds. */
    @Override
    public void close() {
        var _ = provider.shutdown().join(SHUTDOWN_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        channel.shutdownNow();
    }

    /** Reads the trace context from request headers. */
    private enum HeaderGetter implements TextMapGetter<Http2Headers> {
        INSTANCE;

        @Override
        public @Nullable String get(@Nullable Http2Headers headers, String key) {
            CharSequence value = headers == null ? null : headers.get(key);
            return value == null ? null : value.toString();
        }
    }

    /** Ends a span when its call ends. Confined to the call's event loop, except for {@link #step}. */
    private static final class CallWithSpan extends ForwardingCall implements TracedCall {
        private final Span span;
        private final Tracer tracer;

        /** The offset from {@link System#nanoTime} to Unix time. */
        private final long epochOffsetNanos =
                TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis()) - System.nanoTime();

        CallWithSpan(RawCall call, Span span, Tracer tracer) {
            super(call);
            this.span = span;
            this.tracer = tracer;
            if (call.remoteAddress() instanceof InetSocketAddress client) {
                var _ = span.setAttribute("network.peer.address", client.getHostString())
                        .setAttribute("network.peer.port", client.getPort());
            }
        }

        /** Idempotent. */
        @Override
        protected void onClose(Status status) {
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
                    .setStartTimestamp(epochOffsetNanos + startNanos, TimeUnit.NANOSECONDS)
                    .startSpan()
                    .end(epochOffsetNanos + endNanos, TimeUnit.NANOSECONDS);
        }
    }
}
