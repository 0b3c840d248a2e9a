/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.trace;

import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.util.Collection;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decorates an exporter to log export failures at most once every ten minutes. Thread-safe. */
final class WarningSpanExporter implements SpanExporter {
    private static final Logger LOG = LoggerFactory.getLogger(WarningSpanExporter.class);

    static final long WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(10);

    private final SpanExporter delegate;
    private final String address;
    private final LongSupplier nanoClock;
    private final AtomicLong nextWarning;

    WarningSpanExporter(SpanExporter delegate, String address, LongSupplier nanoClock) {
        this.delegate = delegate;
        this.address = address;
        this.nanoClock = nanoClock;
        this.nextWarning = new AtomicLong(nanoClock.getAsLong());
    }

    @Override
    public CompletableResultCode export(Collection<SpanData> spans) {
        CompletableResultCode result = delegate.export(spans);
        return result.whenComplete(() -> {
            if (!result.isSuccess()) {
                warn(result.getFailureThrowable());
            }
        });
    }

    private void warn(@Nullable Throwable failure) {
        long now = nanoClock.getAsLong();
        long next = nextWarning.get();
        if (now - next >= 0 && nextWarning.compareAndSet(next, now + WARNING_INTERVAL_NANOS)) {
            LOG.atWarn()
                    .addKeyValue("address", address)
                    .addKeyValue("error", String.valueOf(failure))
                    .log("failed to send traces; dropping spans until the collector is available");
        }
    }

    @Override
    public CompletableResultCode flush() {
        return delegate.flush();
    }

    @Override
    public CompletableResultCode shutdown() {
        return delegate.shutdown();
    }
}
