/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.trace;

import dev.nightjar.server.rpc.ForwardingCall;
import dev.nightjar.server.rpc.UnaryCall.TracedCall;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;

/**
 * A call that is traced: passes everything on, and ends its span with the call. Owned by the call's loop; steps may be
 * told of on other threads.
 */
final class SpannedCall extends ForwardingCall implements TracedCall {
    private final Span span;
    private final Tracer tracer;

    /** What to add to times of {@link System#nanoTime} for those of spans. */
    private final long epochNanos = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis()) - System.nanoTime();

    SpannedCall(RawCall call, Span span, Tracer tracer) {
        super(call);
        this.span = span;
        this.tracer = tracer;
        if (call.remoteAddress() instanceof InetSocketAddress client) {
            var _ = span.setAttribute("network.peer.address", client.getHostString())
                    .setAttribute("network.peer.port", client.getPort());
        }
    }

    /** Does nothing after the first time. */
    @Override
    protected void ended(Status status) {
        if (span.isRecording()) {
            var _ = span.setAttribute(
                    "rpc.response.status_code", status.getCode().name());
            if (!status.isOk()) {
                String text = status.getDescription();
                var _ = span.setStatus(StatusCode.ERROR, text == null ? "" : text);
            }
            span.end();
        }
    }

    @Override
    public void step(String name, long startNanos, long endNanos) {
        tracer.spanBuilder(name)
                .setParent(Context.root().with(span))
                .setStartTimestamp(epochNanos + startNanos, TimeUnit.NANOSECONDS)
                .startSpan()
                .end(epochNanos + endNanos, TimeUnit.NANOSECONDS);
    }
}
