/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import dev.nightjar.StoreObserver;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The adapter for OpenTelemetry that docs/java/client.md shows. */
@SuppressWarnings({"MustBeClosedChecker", "CheckReturnValue"}) // the store closes the scope
record TracingObserver(Tracer tracer) implements StoreObserver {
    @Override
    public Observation start(String operation) {
        Span span = tracer.spanBuilder(operation).setSpanKind(SpanKind.CLIENT).startSpan();
        return new Observation() {
            @Override
            public Map<String, String> traceContext() {
                Map<String, String> headers = new HashMap<>();
                var propagator = W3CTraceContextPropagator.getInstance();
                propagator.inject(Context.root().with(span), headers, (map, name, value) -> headers.put(name, value));
                return headers;
            }

            @Override
            public void end(@Nullable Throwable error) {
                span.setStatus(error == null ? StatusCode.UNSET : StatusCode.ERROR);
                span.end();
            }
        };
    }

    @Override
    public Supplier<AutoCloseable> captureContext() {
        return Context.current()::makeCurrent;
    }
}
