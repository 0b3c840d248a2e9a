/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Queries a member's HTTP endpoints for data that the gRPC API does not expose. */
public final class MemberHttpClient {

    private static final int OK = 200;
    private static final int NOT_FOUND = 404;

    private MemberHttpClient() {}

    /**
     * Returns the JSON listing of the member's watchers with the largest lag.
     *
     * @throws CtlException if the request fails
     */
    public static String watchers(ConnectionOptions options, Endpoint endpoint, int limit) {
        HttpResponse<String> response = get(options, endpoint, "/debug/watchers?limit=" + limit);
        return switch (response.statusCode()) {
            case OK -> response.body().strip();
            case NOT_FOUND ->
                throw new CtlException(
                        ExitCode.ERROR,
                        "watcher listing is unavailable; it requires a Nightjar server started with --enable-pprof");
            default -> throw new CtlException(ExitCode.ERROR, response.body().strip());
        };
    }

    /**
     * Returns the value of an unlabeled metric.
     *
     * @throws CtlException if the request fails or the metric is missing
     */
    public static double metric(ConnectionOptions options, Endpoint endpoint, String name) {
        return get(options, endpoint, "/metrics")
                .body()
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
                .findFirst()
                .orElseThrow(() -> new CtlException(ExitCode.ERROR, "the server does not export the metric " + name));
    }

    private static HttpResponse<String> get(ConnectionOptions options, Endpoint endpoint, String path) {
        SSLContext tls = ClientTls.forHttp(options.withEndpoint(endpoint));
        return get(URI.create((tls == null ? "http://" : "https://") + endpoint.authority() + path), tls, options);
    }

    private static HttpResponse<String> get(URI uri, @Nullable SSLContext tls, ConnectionOptions options) {
        HttpRequest request = HttpRequest.newBuilder(uri)
                .timeout(positive(options.commandTimeout()))
                .build();
        HttpClient.Builder builder = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .connectTimeout(positive(options.dialTimeout()));
        if (tls != null) {
            builder.sslContext(tls);
        }
        try (HttpClient client = builder.build()) {
            return client.send(request, HttpResponse.BodyHandlers.ofString());
        } catch (SSLException e) {
            throw new CtlException(ExitCode.ERROR, "TLS handshake failed; does this client trust its certificate?", e);
        } catch (IOException e) {
            throw new CtlException(ExitCode.ERROR, "no response; is a server running there?", e);
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        }
    }

    /** HttpClient rejects a zero timeout. */
    private static Duration positive(Duration timeout) {
        return timeout.isPositive() ? timeout : Duration.ofMillis(1);
    }
}
