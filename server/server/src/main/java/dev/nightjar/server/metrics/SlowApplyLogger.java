/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.state.apply.CommandCodec.Command;
import dev.nightjar.state.apply.RequestText;
import dev.nightjar.state.apply.Result;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/** Logs and counts applies and reads that exceed {@code --warning-apply-duration}. Thread-safe. */
final class SlowApplyLogger {
    private static final Logger LOG = LoggerFactory.getLogger(SlowApplyLogger.class);

    private final Duration threshold;
    private final long thresholdNanos;
    private final CounterDataPoint counter;

    SlowApplyLogger(Metrics metrics, Duration threshold) {
        this.threshold = threshold;
        this.thresholdNanos = threshold.toNanos();
        this.counter = metrics.slowApplies;
    }

    void onApply(Command command, Result result, long nanos) {
        if (nanos > thresholdNanos) {
            LoggingEventBuilder warning = warning(nanos, "", RequestText.ofCommand(command.type(), command.body()));
            (result instanceof Result.Failed failed
                            ? warning.addKeyValue("error", failed.error().text())
                            : warning.addKeyValue("response", "size:" + responseBytes(result)))
                    .log("apply request took too long");
        }
    }

    /** @param kind {@code range} or {@code txn} */
    void onRead(String kind, Parser<? extends Message> parser, byte[] request, long nanos) {
        if (nanos > thresholdNanos) {
            warning(nanos, "read-only " + kind + " ", new RequestText(parser, request))
                    .log("apply request took too long");
        }
    }

    private LoggingEventBuilder warning(long nanos, String prefix, Object request) {
        counter.inc();
        return LOG.atWarn()
                .addKeyValue("took", Duration.ofNanos(nanos))
                .addKeyValue("expected-duration", threshold)
                .addKeyValue("prefix", prefix)
                .addKeyValue("request", request);
    }

    /** Returns the size of the response without its header. */
    private static long responseBytes(Result result) {
        return switch (result) {
            case Result.Txn txn -> txn.response().getSerializedSize();
            case Result.Put put -> put.previous() == null ? 0 : put.previous().length;
            case Result.Deleted deleted ->
                deleted.previous().stream()
                        .mapToLong(previous -> previous.length)
                        .sum();
            default -> 0;
        };
    }
}
