/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.DataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.prometheus.metrics.model.snapshots.SummarySnapshot;
import java.math.BigDecimal;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/**
 * Writes the Prometheus text format 0.0.4 exactly as the Go client does.
 *
 * <p>The Java client's writer is unsuitable because it appends {@code _total} to counters that lack it, such as
 * {@code etcd_server_health_success}.
 */
final class MetricsText {

    private MetricsText() {}

    static String write(MetricSnapshots snapshots) {
        StringBuilder out = new StringBuilder(64 * 1024);
        snapshots.stream()
                .filter(family -> !family.getDataPoints().isEmpty()) // etcd omits families without series
                .sorted(Comparator.comparing(MetricsText::name))
                .forEach(family -> append(out, family));
        return out.toString();
    }

    private static String name(MetricSnapshot family) {
        return family.getMetadata().getOriginalName();
    }

    private static void append(StringBuilder out, MetricSnapshot family) {
        String name = name(family);
        switch (family) {
            case CounterSnapshot counter -> {
                appendHeader(out, family, "counter");
                counter.getDataPoints().forEach(point -> appendSample(out, name, point.getLabels(), point.getValue()));
            }
            case GaugeSnapshot gauge -> {
                appendHeader(out, family, "gauge");
                gauge.getDataPoints().forEach(point -> appendSample(out, name, point.getLabels(), point.getValue()));
            }
            case HistogramSnapshot histogram -> {
                appendHeader(out, family, "histogram");
                histogram.getDataPoints().forEach(point -> appendHistogram(out, name, point));
            }
            case SummarySnapshot summary -> {
                appendHeader(out, family, "summary");
                summary.getDataPoints()
                        .forEach(point ->
                                appendSumAndCount(out, name, point, point.getSum(), (double) point.getCount()));
            }
            default -> throw new IllegalStateException("no text form for " + family.getClass());
        }
    }

    private static void appendHistogram(
            StringBuilder out, String name, HistogramSnapshot.HistogramDataPointSnapshot point) {
        ClassicHistogramBuckets buckets = point.getClassicBuckets();
        double cumulative = 0;
        for (int i = 0; i < buckets.size(); i++) {
            cumulative += (double) buckets.getCount(i);
            StringBuilder bound = new StringBuilder();
            appendFloat(bound, buckets.getUpperBound(i));
            appendSample(out, name + "_bucket", point.getLabels(), bound.toString(), cumulative);
        }
        appendSumAndCount(out, name, point, point.getSum(), cumulative);
    }

    private static void appendSumAndCount(
            StringBuilder out, String name, DataPointSnapshot point, double sum, double count) {
        appendSample(out, name + "_sum", point.getLabels(), sum);
        appendSample(out, name + "_count", point.getLabels(), count);
    }

    private static void appendHeader(StringBuilder out, MetricSnapshot family, String type) {
        String name = name(family);
        String help = family.getMetadata().getHelp();
        out.append("# HELP ").append(name).append(' ');
        out.append((help == null ? "" : help).replace("\\", "\\\\").replace("\n", "\\n"));
        out.append("\n# TYPE ").append(name).append(' ').append(type).append('\n');
    }

    private static void appendSample(StringBuilder out, String name, Labels labels, double value) {
        appendSample(out, name, labels, null, value);
    }

    private static void appendSample(
            StringBuilder out, String name, Labels labels, @Nullable String bound, double value) {
        out.append(name);
        char separator = '{';
        for (int i = 0; i < labels.size(); i++) {
            out.append(separator).append(labels.getName(i)).append("=\"");
            out.append(labels.getValue(i)
                    .replace("\\", "\\\\")
                    .replace("\"", "\\\"")
                    .replace("\n", "\\n"));
            out.append('"');
            separator = ',';
        }
        if (bound != null) {
            out.append(separator).append("le=\"").append(bound).append('"');
            separator = ',';
        }
        if (separator == ',') {
            out.append('}');
        }
        out.append(' ');
        appendFloat(out, value);
        out.append('\n');
    }

    /**
     * Formats a number like Go's {@code strconv.FormatFloat(f, 'g', -1, 64)}: {@code 2}, {@code 0.001},
     * {@code 2.5e+09}.
     */
    static void appendFloat(StringBuilder out, double number) {
        if (Double.isNaN(number)) {
            out.append("NaN");
        } else if (Double.isInfinite(number)) {
            out.append(number > 0 ? "+Inf" : "-Inf");
        } else if (number == 0) {
            out.append('0');
        } else if (number == (int) number && Math.abs(number) < 1_000_000) {
            out.append((int) number);
        } else {
            appendDecimal(out, new BigDecimal(Double.toString(number)).stripTrailingZeros());
        }
    }

    /** Uses an exponent below 1e-4 and from 1e6 upwards. */
    private static void appendDecimal(StringBuilder out, BigDecimal number) {
        int exponent = number.precision() - number.scale() - 1;
        if (exponent >= -4 && exponent < 6) {
            out.append(number.toPlainString());
            return;
        }
        String digits = number.unscaledValue().abs().toString();
        out.append(number.signum() < 0 ? "-" : "").append(digits.charAt(0));
        if (digits.length() > 1) {
            out.append('.').append(digits, 1, digits.length());
        }
        out.append('e').append(exponent < 0 ? '-' : '+');
        if (Math.abs(exponent) < 10) {
            out.append('0');
        }
        out.append(Math.abs(exponent));
    }
}
