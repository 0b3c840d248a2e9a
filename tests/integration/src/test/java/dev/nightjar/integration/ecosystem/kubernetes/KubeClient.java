/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;

/** A client of the Kubernetes HTTP API on a loopback port. Request bodies are YAML or JSON. Thread-safe. */
public final class KubeClient implements AutoCloseable {
    /** Generous, because it only has to detect hangs. */
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** A watch event: its type, and the name and resource version of its object. */
    public record Event(String type, String name, long version) {
        public Event(String type, KubeObject object) {
            this(type, object.name(), object.version());
        }
    }

    private static final Pattern MANIFEST_TYPE = Pattern.compile("(?m)^apiVersion: (\\S+)\\Rkind: (\\w+)");

    private final String baseUrl;
    private final HttpClient http;

    KubeClient(int port, CertificateFiles certificates) throws SSLException {
        baseUrl = "https://127.0.0.1:" + port;
        JdkSslContext tls = (JdkSslContext) SslContextBuilder.forClient()
                .sslProvider(SslProvider.JDK)
                .trustManager(certificates.authority().toFile())
                .keyManager(
                        certificates.certificate("admin").toFile(),
                        certificates.key("admin").toFile())
                .build();
        http = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .sslContext(tls.context())
                .build();
    }

    public KubeObject get(String path) {
        return expect(200, send("GET", path, ""));
    }

    public KubeObject create(String collection, String body) {
        return expect(201, send("POST", collection, body));
    }

    KubeObject update(String path, String body) {
        return expect(200, send("PUT", path, body));
    }

    void delete(String path) {
        var _ = expect(200, send("DELETE", path, ""));
    }

    private static KubeObject expect(int status, HttpResponse<String> response) {
        assertThat(response.statusCode())
                .as("%s: %s", response.request(), response.body())
                .isEqualTo(status);
        return KubeObject.parse(response.body());
    }

    /** Sends a request and returns the response, whatever its status. */
    public HttpResponse<String> send(String method, String path, String body) {
        return send(method, path, body, HttpResponse.BodyHandlers.ofString());
    }

    /**
     * Opens a watch. The stream blocks until the next event, ends after {@code timeout}, and fails on an ERROR event.
     * The caller must close it.
     *
     * @param collection path of the watched objects, without a query
     * @param version the resource version after which events are delivered
     */
    public Stream<Event> watch(String collection, long version, Duration timeout) {
        String path = "%s?watch=true&allowWatchBookmarks=true&resourceVersion=%d&timeoutSeconds=%d"
                .formatted(collection, version, timeout.toSeconds());
        HttpResponse<Stream<String>> response = send("GET", path, "", HttpResponse.BodyHandlers.ofLines());
        assertThat(response.statusCode()).as(path).isEqualTo(200);
        return response.body().map(line -> {
            KubeObject event = KubeObject.parse(line);
            assertThat(event.text("type")).as(line).isNotEqualTo("ERROR");
            return new Event(event.text("type"), new KubeObject(event.json().getAsJsonObject("object")));
        });
    }

    /** Like client-go, retries on status 429, which the API server returns while it fills a watch cache. */
    private <T> HttpResponse<T> send(String method, String path, String body, HttpResponse.BodyHandler<T> handler) {
        HttpRequest request = HttpRequest.newBuilder(URI.create(baseUrl + path))
                .method(method, HttpRequest.BodyPublishers.ofString(body))
                .header("Content-Type", "application/yaml")
                .timeout(TIMEOUT)
                .build();
        AtomicReference<HttpResponse<T>> response = new AtomicReference<>();
        Await.until(request + " is not throttled", TIMEOUT, () -> {
            response.set(exchange(request, handler));
            return response.get().statusCode() != 429;
        });
        return Objects.requireNonNull(response.get());
    }

    private <T> HttpResponse<T> exchange(HttpRequest request, HttpResponse.BodyHandler<T> handler) {
        try {
            return http.send(request, handler);
        } catch (IOException e) {
            throw new UncheckedIOException(request.toString(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted during " + request, e);
        }
    }

    /** Creates an object from YAML, with strict field validation. */
    HttpResponse<String> submit(String namespace, String manifest) {
        Matcher type = MANIFEST_TYPE.matcher(manifest);
        assertThat(type.find()).as("apiVersion and kind in %s", manifest).isTrue();
        String api = (type.group(1).equals("v1") ? "/api/" : "/apis/") + type.group(1);
        String resource = type.group(2).toLowerCase(Locale.ROOT).replaceFirst("y$", "ie") + "s";
        return send("POST", "%s/namespaces/%s/%s?fieldValidation=Strict".formatted(api, namespace, resource), manifest);
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
