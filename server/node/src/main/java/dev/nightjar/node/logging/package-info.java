/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Helpers for structured logging: {@link dev.nightjar.node.logging.LogRateLimiter} rate-limits repeated messages, and
 * {@link dev.nightjar.node.logging.JsonValues} renders field values as JSON. The logging backend is configured by the
 * launcher, not here.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.node.logging;
