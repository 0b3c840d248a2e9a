/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Prometheus metrics under etcd's names. Start with {@link dev.nightjar.server.metrics.Metrics}, which defines them and
 * renders {@code /metrics}. The other {@code *Metrics} classes implement the observer interfaces of the lower layers,
 * which therefore do not depend on the Prometheus client. This package starts no threads.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server.metrics;
