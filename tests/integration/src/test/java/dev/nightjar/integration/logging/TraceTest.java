/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.KeyRange;
import dev.nightjar.Store;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.logging.TraceCollector.Span;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the spans that a server exports to an OTLP collector. */
@OnEveryServer(ClusterSize.ONE)
@Tag("operations")
class TraceTest {
    private static final String TRACE_ID = "0af7651916cd43dd8448eb211c80319c";
    private static final String CALLER_SPAN_ID = "b7ad6b7169203331";
    private static final ByteString KEY = ByteString.copyFromUtf8("a");

    private final ServerKind kind;
    private Path directory;
    private TraceCollector collector;

    TraceTest(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeEach
    void startCollector() throws IOException {
        directory = FreshServer.newDirectory();
        collector = new TraceCollector();
    }

    @AfterEach
    void tearDown() {
        collector.close();
        FreshServer.deleteTree(directory);
    }

    private ServerUnderTest newServer(String... flags) {
        List<String> tracingFlags = List.of(
                "--enable-distributed-tracing",
                "--distributed-tracing-address=" + collector.address(),
                "--distributed-tracing-service-name=store",
                "--distributed-tracing-instance-id=one");
        return kind.newServer(
                directory,
                Stream.concat(tracingFlags.stream(), Stream.of(flags)).toList());
    }

    /** Runs a server and sends it one put and one range with a trace context, and two puts without. */
    private void call(String... flags) {
        Metadata traceContext = new Metadata();
        traceContext.put(
                Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER),
                "00-" + TRACE_ID + "-" + CALLER_SPAN_ID + "-01");
        try (ServerUnderTest server = newServer(flags);
                ApiClient api = new ApiClient(server.endpoint())) {
            server.start();
            var _ = api.put("a", "1");
            var _ = api.kv()
                    .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(traceContext))
                    .put(PutRequest.newBuilder().setKey(KEY).build());
            var _ = api.kv()
                    .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(traceContext))
                    .range(RangeRequest.newBuilder().setKey(KEY).build());
            var _ = api.put("a", "2");
            var _ = server.terminate(); // flushes the pending spans
        }
    }

    private List<Span> serverSpans() {
        return collector.spans().stream().filter(span -> span.kind() == 2).toList();
    }

    @Test
    void call_with_a_trace_context_joins_the_callers_trace() {
        call();
        assertThat(serverSpans())
                .extracting(Span::name)
                .containsExactly("etcdserverpb.KV/Put", "etcdserverpb.KV/Range");
        assertThat(serverSpans()).allSatisfy(span -> {
            assertThat(span.traceId()).isEqualTo(TRACE_ID);
            assertThat(span.parent()).isEqualTo(CALLER_SPAN_ID);
            assertThat(span.attributes())
                    .containsAllEntriesOf(Map.of(
                            "rpc.system.name", "grpc",
                            "rpc.method", span.name(),
                            "rpc.response.status_code", "OK"));
        });
        assertThat(collector.resources().getFirst())
                .containsAllEntriesOf(Map.of("service.name", "store", "service.instance.id", "one"));
        if (kind.isNightjar()) {
            assertChildSpans(serverSpans().getFirst(), "commit", "apply");
            assertChildSpans(serverSpans().getLast(), "read barrier", "read");
        }
    }

    @Test
    void java_client_carries_the_trace_to_the_server_and_into_callbacks() {
        var discard = SimpleSpanProcessor.create(SpanExporter.composite()); // without any, the SDK creates no spans
        try (SdkTracerProvider tracing =
                        SdkTracerProvider.builder().addSpanProcessor(discard).build();
                ServerUnderTest server = newServer()) {
            Tracer tracer = tracing.get("test");
            var order = tracer.spanBuilder("order").startSpan();
            String traceId = order.getSpanContext().getTraceId();
            try (NightjarClient client = NightjarClient.builder()
                            .endpoints(server.endpoint())
                            .requestTimeout(Duration.ofMinutes(1))
                            .observer(new TracingObserver(tracer))
                            .build();
                    var _ = order.makeCurrent()) {
                Store store = client.store();
                // The server starts later, so this callback runs on a thread of the client.
                var read = store.async().put("a", "1").thenApply(_ -> store.get("a"));
                server.start();
                assertThat(read).succeedsWithin(Duration.ofMinutes(1));
                assertThat(store.scan(KeyRange.all())).hasSize(1);
            }

            Await.until(
                    "three spans", Duration.ofMinutes(1), () -> serverSpans().size() >= 3);
            assertThat(serverSpans()).extracting(Span::traceId).containsOnly(traceId);
            assertThat(serverSpans())
                    .extracting(Span::name)
                    .containsOnly("etcdserverpb.KV/Put", "etcdserverpb.KV/Range");
        }
    }

    private void assertChildSpans(Span call, String... names) {
        assertThat(collector.spans())
                .filteredOn(span -> span.parent().equals(call.id()))
                .extracting(Span::name)
                .containsExactly(names);
    }

    @Test
    void sampling_rate_applies_to_calls_without_a_trace_context() {
        call("--distributed-tracing-sampling-rate=1000000");
        assertThat(serverSpans())
                .extracting(Span::name)
                .filteredOn(name -> name.equals("etcdserverpb.KV/Put"))
                .hasSize(3);
    }
}
