/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the web console's static files. The console calls the public API from the browser, so this handler has no
 * access to the member. Called on event loops; the first request loads all files on an executor.
 */
public final class ConsoleHandler implements HttpHandler {

    /** The path of the console's page. */
    public static final String PATH = "/console/";

    private static final Logger LOG = LoggerFactory.getLogger(ConsoleHandler.class);

    /** Keys and values are untrusted. With Trusted Types, only lit-html's templates can be parsed as markup. */
    private static final String CONTENT_SECURITY_POLICY = "default-src 'none'; script-src 'self'; style-src 'self';"
            + " img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
            + " require-trusted-types-for 'script'; trusted-types lit-html";

    private static final List<String> PROXY_HEADERS =
            List.of("forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip");

    private final Executor executor;
    private final boolean servesGrpc;

    /** Null until the first request. */
    @GuardedBy("this")
    private @Nullable CompletableFuture<Map<String, ConsoleFile>> files;

    /**
     * @param executor loads the files; a rejection results in status 503
     * @param servesGrpc whether the console's listeners also serve gRPC
     */
    public ConsoleHandler(Executor executor, boolean servesGrpc) {
        this.executor = executor;
        this.servesGrpc = servesGrpc;
    }

    /** Returns whether a request is for the console. At {@code /}, only browsers are. */
    static boolean accepts(HttpExchange exchange) {
        String path = exchange.path();
        if (path.equals("/")) {
            String accept = exchange.header("accept");
            return exchange.method().equals("GET") && accept != null && accept.contains("text/html");
        }
        return path.startsWith(PATH) || path.equals("/console");
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (!exchange.path().startsWith(PATH)) {
            // A relative location also works behind a proxy that adds a path prefix.
            Response.redirect(exchange, PATH.substring(1)).send(exchange);
            return;
        }
        if (!exchange.method().equals("GET") && !exchange.method().equals("HEAD")) {
            Response.error(405, "Method Not Allowed")
                    .withHeader("Allow", "GET, HEAD")
                    .send(exchange);
            return;
        }
        if (exchange.path().equals(PATH + "grpc-origin")) {
            Response.text(200, grpcOrigin(exchange))
                    .withHeader("Cache-Control", "no-store")
                    .withHeader("X-Content-Type-Options", "nosniff")
                    .send(exchange);
            return;
        }
        String name =
                exchange.path().equals(PATH) ? "index.html" : exchange.path().substring(PATH.length());
        String cachedTags = Objects.requireNonNullElse(exchange.header("if-none-match"), "");
        try {
            var _ = files().thenApply(loaded -> response(loaded.get(name), cachedTags))
                    .exceptionally(_ -> Response.error(500, "the console is missing from this installation"))
                    .thenAccept(response -> response.send(exchange));
        } catch (RejectedExecutionException e) {
            Response.unavailable().send(exchange);
        }
    }

    /**
     * Returns the origin that a request was sent to, or an empty string if a gRPC client could not use it. The console
     * needs this for the commands that it shows.
     */
    private String grpcOrigin(HttpExchange exchange) {
        String host = exchange.header("host");
        if (!servesGrpc || host == null || PROXY_HEADERS.stream().anyMatch(name -> exchange.header(name) != null)) {
            return "";
        }
        return (exchange.tlsSession() == null ? "http://" : "https://") + host;
    }

    private synchronized CompletableFuture<Map<String, ConsoleFile>> files() {
        if (files == null) {
            files = CompletableFuture.supplyAsync(ConsoleFile::loadAll, executor)
                    .whenComplete((_, error) -> {
                        if (error != null) {
                            LOG.atError().setCause(error).log("failed to load the console");
                        }
                    });
        }
        return files;
    }

    private static Response response(@Nullable ConsoleFile file, String cachedTags) {
        if (file == null) {
            return Response.notFound();
        }
        Map<String, String> headers = Map.of(
                "Cache-Control", "no-cache",
                "Content-Security-Policy", CONTENT_SECURITY_POLICY,
                "Cross-Origin-Resource-Policy", "same-origin",
                "ETag", file.entityTag(),
                "Referrer-Policy", "no-referrer",
                "X-Content-Type-Options", "nosniff");
        return cachedTags.contains(file.entityTag())
                ? new Response(304, file.contentType(), new byte[0], headers)
                : new Response(200, file.contentType(), file.content(), headers);
    }
}
