/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.trace;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.testing.LogCapture;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

final class WarningSpanExporterTest {
    @RegisterExtension
    final LogCapture lines = LogCapture.of(WarningSpanExporter.class);

    private long now;

    /** An exporter whose collector is unreachable. */
    private static final class FailingExporter implements SpanExporter {
        @Override
        public CompletableResultCode export(Collection<SpanData> spans) {
            return CompletableResultCode.ofExceptionalFailure(new IOException("connection refused"));
        }

        @Override
        public CompletableResultCode flush() {
            return CompletableResultCode.ofSuccess();
        }

        @Override
        public CompletableResultCode shutdown() {
            return CompletableResultCode.ofSuccess();
        }
    }

    @Test
    void export_failures_are_logged_once_per_interval() {
        try (WarningSpanExporter exporter =
                new WarningSpanExporter(new FailingExporter(), "localhost:4317", () -> now)) {
            for (int i = 0; i < 100; i++) {
                assertThat(exporter.export(List.of()).isSuccess()).isFalse();
            }
            assertThat(lines.events()).hasSize(1);
            now += WarningSpanExporter.WARNING_INTERVAL_NANOS;
            assertThat(exporter.export(List.of()).isSuccess()).isFalse();
            assertThat(lines.events()).hasSize(2);
        }
    }
}
