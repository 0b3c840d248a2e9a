/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Metrics under etcd's names, and helpers for log lines. Starts no threads; counters may be updated on any thread. May
 * depend on config, wire, SLF4J and the Prometheus library, but never on node. Start reading at {@link
 * dev.nightjar.server.observe.Metrics}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server.observe;
