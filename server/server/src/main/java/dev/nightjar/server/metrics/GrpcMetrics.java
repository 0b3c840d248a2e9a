/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.services.Statuses;
import dev.nightjar.wire.WireObserver;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import io.prometheus.metrics.core.metrics.Histogram;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Counts RPCs and messages per method, under the names of go-grpc-prometheus. All series are created up front, so
 * recording is one map lookup and an increment. Thread-safe.
 */
public final class GrpcMetrics implements WireObserver {

    private static final String WATCH = "etcdserverpb.Watch/Watch";

    private final Metrics metrics;
    private final Map<String, Series> byMethod;

    /**
     * @param methods the methods to export; calls of others count only towards the byte totals
     * @param recordLatency whether to export latency histograms
     */
    public GrpcMetrics(Metrics metrics, Collection<? extends MethodDescriptor<?, ?>> methods, boolean recordLatency) {
        this.metrics = metrics;
        MetricRegistry registry = metrics.registry;
        String[] labels = {"grpc_method", "grpc_service", "grpc_type"};
        String[] labelsWithCode = {"grpc_code", "grpc_method", "grpc_service", "grpc_type"};
        CallbackMetric started = registry.callbackCounter("grpc_server_started_total", "RPCs started.", labels);
        CallbackMetric handled = registry.callbackCounter(
                "grpc_server_handled_total", "RPCs completed, by status code.", labelsWithCode);
        CallbackMetric received =
                registry.callbackCounter("grpc_server_msg_received_total", "Messages received from clients.", labels);
        CallbackMetric sent =
                registry.callbackCounter("grpc_server_msg_sent_total", "Messages sent to clients.", labels);
        Histogram latency = recordLatency
                ? registry.histogramWithDefaultBuckets(
                        "grpc_server_handling_seconds", "RPC latency. Requires --metrics=extensive.", labels)
                : null;

        Map<String, Series> seriesByMethod = new HashMap<>();
        for (MethodDescriptor<?, ?> method : methods) {
            String type = typeName(method.getType());
            String service = Objects.requireNonNullElse(method.getServiceName(), "");
            String name = Objects.requireNonNullElse(method.getBareMethodName(), "");
            Series series = new Series(
                    latency == null ? null : latency.labelValues(name, service, type),
                    method.getFullMethodName().equals(WATCH));
            started.bind(series.started::sum, name, service, type);
            received.bind(series.received::sum, name, service, type);
            sent.bind(series.sent::sum, name, service, type);
            series.handled.forEach(
                    (code, count) -> handled.bind(count::sum, Statuses.codeName(code), name, service, type));
            seriesByMethod.put(method.getFullMethodName(), series);
        }
        this.byMethod = Map.copyOf(seriesByMethod);
    }

    @Override
    public void callStarted(String fullMethod) {
        Series series = byMethod.get(fullMethod);
        if (series != null) {
            series.started.increment();
        }
    }

    @Override
    public void callEnded(String fullMethod, Status.Code code, long nanos) {
        Series series = byMethod.get(fullMethod);
        if (series != null) {
            Objects.requireNonNull(series.handled.get(code)).increment();
            if (series.latency != null) {
                series.latency.observe(Metrics.seconds(nanos));
            }
        }
    }

    @Override
    public void messageReceived(String fullMethod, int bytes) {
        metrics.clientBytesReceived.inc(bytes);
        Series series = byMethod.get(fullMethod);
        if (series != null) {
            series.received.increment();
        }
    }

    @Override
    public void messagesSent(String fullMethod, int messages, int bytes) {
        metrics.clientBytesSent.inc(bytes);
        Series series = byMethod.get(fullMethod);
        if (series != null) {
            series.sent.add(messages);
            if (series.watch) {
                metrics.watchBytesSent.inc(bytes);
            }
        }
    }

    private static String typeName(MethodDescriptor.MethodType type) {
        return switch (type) {
            case UNARY -> "unary";
            case CLIENT_STREAMING -> "client_stream";
            case SERVER_STREAMING -> "server_stream";
            case BIDI_STREAMING -> "bidi_stream";
            case UNKNOWN -> "unknown";
        };
    }

    /** The series of one method. */
    private static final class Series {
        final LongAdder started = new LongAdder();
        final LongAdder received = new LongAdder();
        final LongAdder sent = new LongAdder();
        final Map<Status.Code, LongAdder> handled = new EnumMap<>(Status.Code.class);
        final @Nullable DistributionDataPoint latency;
        final boolean watch;

        Series(@Nullable DistributionDataPoint latency, boolean watch) {
            this.latency = latency;
            this.watch = watch;
            for (Status.Code code : Status.Code.values()) {
                handled.put(code, new LongAdder());
            }
        }
    }
}
