/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.wire.WireObserver;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import io.prometheus.metrics.core.metrics.Histogram;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Counts calls and messages for each method, under the names that Go servers use. Called on the event loops; the series
 * of all served methods exist from the start, each with every status code, so counting is a look-up and an addition.
 */
public final class GrpcMetrics implements WireObserver {
    static final String[] LABELS = {"grpc_method", "grpc_service", "grpc_type"};
    static final String[] LABELS_AND_CODE = {"grpc_code", "grpc_method", "grpc_service", "grpc_type"};

    private static final String WATCH = "etcdserverpb.Watch/Watch";

    private final Metrics metrics;
    private final Map<String, Series> byMethod;

    /**
     * Creates the series.
     *
     * @param methods all that the port serves
     * @param timed whether the time that calls take is shown too
     */
    public GrpcMetrics(Metrics metrics, Collection<? extends MethodDescriptor<?, ?>> methods, boolean timed) {
        this.metrics = metrics;
        Histogram handling = timed ? metrics.handlingSeconds() : null;
        Map<String, Series> series = new HashMap<>();
        for (MethodDescriptor<?, ?> method : methods) {
            series.put(method.getFullMethodName(), new Series(metrics, method, handling));
        }
        this.byMethod = Map.copyOf(series);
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
            if (series.handling != null) {
                series.handling.observe(Metrics.seconds(nanos));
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

    /** The series of one method. */
    private static final class Series {
        final LongAdder started = new LongAdder();
        final LongAdder received = new LongAdder();
        final LongAdder sent = new LongAdder();
        final Map<Status.Code, LongAdder> handled = new EnumMap<>(Status.Code.class);
        final @Nullable DistributionDataPoint handling;
        final boolean watch;

        Series(Metrics metrics, MethodDescriptor<?, ?> method, @Nullable Histogram handling) {
            String type = typeName(method.getType());
            String service = text(method.getServiceName());
            String name = text(method.getBareMethodName());
            metrics.grpcStarted.follow(started::sum, name, service, type);
            metrics.grpcReceived.follow(received::sum, name, service, type);
            metrics.grpcSent.follow(sent::sum, name, service, type);
            for (Status.Code code : Status.Code.values()) {
                LongAdder ended = new LongAdder();
                handled.put(code, ended);
                metrics.grpcHandled.follow(ended::sum, codeName(code), name, service, type);
            }
            this.handling = handling == null ? null : handling.labelValues(name, service, type);
            this.watch = method.getFullMethodName().equals(WATCH);
        }

        private static String text(@Nullable String part) {
            return part == null ? "" : part;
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

    /** The code's name in Go: {@code NOT_FOUND} is {@code NotFound}, but {@code OK} stays. */
    static String codeName(Status.Code code) {
        if (code == Status.Code.OK) {
            return "OK";
        }
        if (code == Status.Code.CANCELLED) {
            return "Canceled";
        }
        StringBuilder name = new StringBuilder();
        for (String word : code.name().split("_", -1)) {
            name.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return name.toString();
    }
}
