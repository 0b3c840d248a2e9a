/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.replication.HealthSource;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves {@code /metrics} and routes to the health endpoints. Called on event loops; scrapes run on an executor. */
public final class MonitoringHandler implements HttpHandler {

    private static final Logger LOG = LoggerFactory.getLogger(MonitoringHandler.class);

    private final HealthHandler health;
    private final Metrics metrics;
    private final Executor executor;

    /** @param executor runs scrapes; a rejection results in status 503 */
    public MonitoringHandler(HealthSource source, Metrics metrics, Executor executor) {
        this.health = new HealthHandler(source, metrics);
        this.metrics = metrics;
        this.executor = executor;
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (!exchange.path().equals("/metrics")) {
            health.handle(exchange);
            return;
        }
        try {
            executor.execute(() -> scrape(exchange));
        } catch (RejectedExecutionException e) {
            metrics.recordScrape(503);
            Response.unavailable().send(exchange);
        }
    }

    private void scrape(HttpExchange exchange) {
        metrics.scrapesInFlight.inc();
        Response response;
        try {
            byte[] text = metrics.text().getBytes(StandardCharsets.UTF_8);
            String acceptEncoding = exchange.header("accept-encoding");
            response = acceptEncoding != null && acceptsGzip(acceptEncoding)
                    ? new Response(200, Metrics.CONTENT_TYPE, gzip(text), Map.of("Content-Encoding", "gzip"))
                    : new Response(200, Metrics.CONTENT_TYPE, text, Map.of());
        } catch (RuntimeException e) {
            LOG.atError().setCause(e).log("failed to collect metrics");
            response = Response.error(500, "failed to collect metrics: " + e.getMessage());
        } finally {
            metrics.scrapesInFlight.dec();
        }
        metrics.recordScrape(response.status());
        response.send(exchange);
    }

    /** Returns whether an {@code Accept-Encoding} value lists gzip with a non-zero quality. */
    static boolean acceptsGzip(String acceptEncoding) {
        for (String part : acceptEncoding.split(",", -1)) {
            String coding = part.strip();
            if (coding.equals("gzip") || coding.startsWith("gzip;")) {
                return !coding.replace(" ", "").matches("gzip;q=0(\\.0*)?");
            }
        }
        return false;
    }

    private static byte[] gzip(byte[] text) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(text.length / 8);
        try (GZIPOutputStream out = new FastGzipOutputStream(bytes)) {
            out.write(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e); // not thrown by an in-memory stream
        }
        return bytes.toByteArray();
    }

    /** Uses the fastest level, which halves the CPU time and still compresses metrics well. */
    private static final class FastGzipOutputStream extends GZIPOutputStream {
        FastGzipOutputStream(OutputStream out) throws IOException {
            super(out);
            def.setLevel(Deflater.BEST_SPEED);
        }
    }
}
