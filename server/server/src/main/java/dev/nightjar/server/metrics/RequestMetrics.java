/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.AuthChange;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.OperationCounts;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Records request latency and outcomes. Thread-safe. */
public final class RequestMetrics implements RequestObserver {
    /** The gRPC code of all errors for proposals that Raft did not commit; other errors are apply results. */
    private static final int UNAVAILABLE = 14;

    /** The success and failure series of a histogram, created on first use because each series slows down scrapes. */
    private static final class Series {
        private final Function<Boolean, DistributionDataPoint> factory;
        private volatile @Nullable DistributionDataPoint success;
        private volatile @Nullable DistributionDataPoint failure;

        Series(Function<Boolean, DistributionDataPoint> factory) {
            this.factory = factory;
        }

        void observe(boolean succeeded, long nanos) {
            DistributionDataPoint series = succeeded ? success : failure;
            if (series == null) {
                series = factory.apply(succeeded); // benign race: all threads get the same instance
                if (succeeded) {
                    success = series;
                } else {
                    failure = series;
                }
            }
            series.observe(Metrics.seconds(nanos));
        }
    }

    private final Metrics metrics;
    private final Map<String, Series> writes = new HashMap<>();
    private final Series ranges;
    private final Series txnReads;
    private final Series rangeReads;
    private final CounterDataPoint watchRequestsFailed;
    private final OperationCounts counts;
    private final SlowApplyLogger slowApplies;

    public RequestMetrics(Metrics metrics, OperationCounts counts, Duration slowThreshold) {
        this.metrics = metrics;
        this.slowApplies = new SlowApplyLogger(metrics, slowThreshold);
        Stream.concat(
                        Arrays.stream(CommandType.values()).map(CommandType::label),
                        Arrays.stream(AuthChange.values()).map(AuthChange::label))
                .forEach(type -> writes.put(type, requestSeries(metrics, type)));
        this.ranges = requestSeries(metrics, "Range");
        this.txnReads = requestSeries(metrics, "ReadonlyTxn");
        this.rangeReads = new Series(success -> metrics.rangeDuration.labelValues(success.toString()));
        this.watchRequestsFailed = metrics.streamFailures.labelValues("watch", "receive");
        this.counts = counts;
        // Exports the series from the start, so that the first reset shows as an increase.
        Stream.of(Reset.Reason.INITIAL, Reset.Reason.COMPACTED, Reset.Reason.DIVERGED)
                .forEach(reason -> resets(metrics, reason));
    }

    private static Series requestSeries(Metrics metrics, String type) {
        return new Series(success -> metrics.requestDuration.labelValues(success.toString(), type));
    }

    @Override
    public void onWrite(String type, @Nullable ApiError error, long nanos) {
        // As in etcd, a write that was applied with an error, such as an unknown lease, counts as a success.
        boolean failed = error != null && error.code() == UNAVAILABLE;
        Objects.requireNonNull(writes.get(type)).observe(!failed, nanos);
        if (failed) {
            metrics.proposalsFailed.inc();
        }
    }

    @Override
    public void onRange(boolean success, long nanos, byte[] request) {
        slowApplies.onRead("range", RangeRequest.parser(), request, nanos);
        counts.ranges.increment();
        ranges.observe(success, nanos);
        rangeReads.observe(success, nanos);
    }

    @Override
    public void onReadOnlyTxn(boolean success, long nanos, byte[] request) {
        slowApplies.onRead("txn", TxnRequest.parser(), request, nanos);
        txnReads.observe(success, nanos);
    }

    @Override
    public void onLeaseGranted(long ttlSeconds) {
        metrics.leaseTtl.observe((double) ttlSeconds);
    }

    @Override
    public void onLeaseRenewed() {
        metrics.leasesRenewed.inc();
    }

    @Override
    public void onPromotion(@Nullable ApiError error) {
        if (error == null) {
            metrics.learnersPromoted.inc();
        } else {
            metrics.promotionFailures.labelValues(error.text()).inc();
        }
    }

    @Override
    public void onWatchRequestFailed() {
        watchRequestsFailed.inc();
    }

    @Override
    public void onSubscriptionCountChanged(int delta) {
        metrics.subscriptions.inc(delta);
    }

    @Override
    public void onSubscriptionReset(Reset.Reason reason) {
        resets(metrics, reason).inc();
    }

    private static CounterDataPoint resets(Metrics metrics, Reset.Reason reason) {
        return metrics.subscriptionResets.labelValues(reason.name().toLowerCase(Locale.ROOT));
    }
}
