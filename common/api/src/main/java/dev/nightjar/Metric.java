/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.Map;

/**
 * The value of one series of a member's metrics. Immutable.
 *
 * @param name as on the server's {@code /metrics} page, such as {@code etcd_server_has_leader}; it includes the unit
 * @param description the help text
 * @param type how to read the value
 * @param labels the label values by name
 * @param value the current value; for a distribution, the sum of its observations
 * @param count the number of observations of a distribution; otherwise 0
 */
public record Metric(String name, String description, Type type, Map<String, String> labels, double value, long count) {
    /** Copies the labels. */
    public Metric {
        labels = Map.copyOf(labels);
    }

    /** The kinds of metrics. Counters and distributions start at 0 with each start of the member. */
    public enum Type {
        /** A value that only rises. */
        COUNTER,
        /** A value that rises and falls. */
        GAUGE,
        /** A histogram, without its buckets. */
        DISTRIBUTION
    }
}
