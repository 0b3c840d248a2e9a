/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Exports traces of client calls over OTLP; see {@link dev.nightjar.server.trace.Tracing}. These classes and
 * OpenTelemetry are loaded only if tracing is enabled.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server.trace;
