/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.member.http;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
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

    private final Executor executor;

    /** Null until the first request. */
    @GuardedBy("this")
    private @Nullable CompletableFuture<Map<String, ConsoleFile>> files;

    /** @param executor loads the files; a rejection results in status 503 */
    public ConsoleHandler(Executor executor) {
        this.executor = executor;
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
            Response.redirect(exchange, PATH).send(exchange);
            return;
        }
        if (!exchange.method().equals("GET") && !exchange.method().equals("HEAD")) {
            Response.error(405, "Method Not Allowed")
                    .withHeader("Allow", "GET, HEAD")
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
