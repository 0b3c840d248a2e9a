/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.RequestText;
import dev.nightjar.core.apply.Result;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Warns of commands and reads that took longer than they should, and has them counted. One that takes long holds up
 * all others behind it. Any thread.
 */
final class SlowApplies {
    private static final Logger LOG = LoggerFactory.getLogger(SlowApplies.class);

    private final Duration limit;
    private final long limitNanos;
    private final CounterDataPoint counter;

    SlowApplies(Metrics metrics, Duration limit) {
        this.limit = limit;
        this.limitNanos = limit.toNanos();
        this.counter = metrics.slowApplies;
    }

    /** A command was carried out in this time. */
    void command(CommandType type, byte[] body, Result result, long nanos) {
        if (nanos > limitNanos) {
            LoggingEventBuilder line = line(nanos, "", RequestText.ofCommand(type, body));
            (result instanceof Result.Failed failed
                            ? line.addKeyValue("error", failed.error().text())
                            : line.addKeyValue("response", "size:" + bytes(result)))
                    .log("apply request took too long");
        }
    }

    /**
     * Something was read in this time.
     *
     * @param kind {@code range} or {@code txn}
     * @param parser of the request
     */
    void read(String kind, Parser<? extends Message> parser, byte[] request, long nanos) {
        if (nanos > limitNanos) {
            line(nanos, "read-only " + kind + " ", new RequestText(parser, request))
                    .log("apply request took too long");
        }
    }

    private LoggingEventBuilder line(long nanos, String prefix, Object request) {
        counter.inc();
        return LOG.atWarn()
                .addKeyValue("took", Duration.ofNanos(nanos))
                .addKeyValue("expected-duration", limit)
                .addKeyValue("prefix", prefix)
                .addKeyValue("request", request);
    }

    /** What the answer has besides its header. */
    private static long bytes(Result result) {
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
