/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/** Queries a member's HTTP endpoints for data that the gRPC API does not expose. */
public final class MemberHttpClient {

    private MemberHttpClient() {}

    /**
     * Returns the value of an unlabeled metric.
     *
     * @throws CtlException if the request fails or the metric is missing
     */
    public static double metric(ConnectionOptions options, Endpoint endpoint, String name) {
        return get(options, endpoint, "/metrics")
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
                .findFirst()
                .orElseThrow(() -> new CtlException(ExitCode.ERROR, "the server does not export the metric " + name));
    }

    private static String get(ConnectionOptions options, Endpoint endpoint, String path) {
        try {
            HttpURLConnection connection = open(options, endpoint, path);
            int status = connection.getResponseCode();
            try (InputStream body = status < HttpURLConnection.HTTP_BAD_REQUEST
                    ? connection.getInputStream()
                    : connection.getErrorStream()) {
                return body == null ? "" : new String(body.readAllBytes(), StandardCharsets.UTF_8);
            }
        } catch (SSLException e) {
            throw new CtlException(ExitCode.ERROR, "TLS handshake failed; does this client trust its certificate?", e);
        } catch (IOException e) {
            throw new CtlException(ExitCode.ERROR, "no response; is a server running there?", e);
        }
    }

    /** {@code java.net.http.HttpClient} is not used because it rejects host names with an underscore. */
    private static HttpURLConnection open(ConnectionOptions options, Endpoint endpoint, String path)
            throws IOException {
        SSLContext tls = ClientTls.context(options.withEndpoint(endpoint), endpoint.host());
        URI uri = URI.create(endpoint.address(tls != null) + path);
        var connection = (HttpURLConnection) uri.toURL().openConnection();
        if (tls != null) {
            ((HttpsURLConnection) connection).setSSLSocketFactory(tls.getSocketFactory());
        }
        connection.setInstanceFollowRedirects(false);
        connection.setConnectTimeout(timeoutMillis(options.dialTimeout()));
        connection.setReadTimeout(timeoutMillis(options.commandTimeout()));
        return connection;
    }

    /** Zero would disable the timeout. */
    private static int timeoutMillis(Duration timeout) {
        return Math.clamp(timeout.toMillis(), 1, Integer.MAX_VALUE);
    }
}
