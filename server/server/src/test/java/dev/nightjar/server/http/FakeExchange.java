/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.TlsSession;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** An in-memory exchange that records the response and fails on a second one. Not thread-safe. */
final class FakeExchange implements HttpExchange {
    private final String method;
    private final URI target;
    private final Map<String, String> requestHeaders = new HashMap<>();
    private boolean loopback;
    private int status;
    private String contentType = "";
    private byte[] body = new byte[0];
    private final Map<String, String> headers = new HashMap<>();
    private @Nullable TlsSession session;

    private final Consumer<byte[]> onResponse;

    FakeExchange(String method, String target) {
        this(method, target, body -> {});
    }

    /** @param onResponse receives the response body, on the responding thread */
    FakeExchange(String method, String target, Consumer<byte[]> onResponse) {
        this.onResponse = onResponse;
        this.method = method;
        this.target = URI.create(target);
    }

    /** Marks the request as received over TLS. */
    void useTls() {
        session = new TlsSession("");
    }

    void useLoopback() {
        loopback = true;
    }

    @Override
    public boolean isFromLoopback() {
        return loopback;
    }

    void requestHeader(String name, String value) {
        requestHeaders.put(name, value);
    }

    @Override
    public boolean isWebSocketUpgrade() {
        return requestHeaders.containsKey("upgrade");
    }

    @Override
    public String method() {
        return method;
    }

    @Override
    public String target() {
        return target.toString();
    }

    @Override
    public String path() {
        return target.getPath();
    }

    @Override
    public Map<String, List<String>> query() {
        Map<String, List<String>> query = new HashMap<>();
        String text = target.getQuery();
        if (text != null) {
            for (String part : text.split("&", -1)) {
                int equals = part.indexOf('=');
                query.computeIfAbsent(equals < 0 ? part : part.substring(0, equals), _ -> new ArrayList<>())
                        .add(equals < 0 ? "" : part.substring(equals + 1));
            }
        }
        return query;
    }

    @Override
    public @Nullable String header(String name) {
        return requestHeaders.get(name);
    }

    @Override
    public void forEachHeader(BiConsumer<String, String> header) {
        requestHeaders.forEach(header);
    }

    @Override
    public void open(Function<HttpCall, HttpCall.Listener> handler) {
        throw new UnsupportedOperationException("streaming is not supported");
    }

    @Override
    public @Nullable TlsSession tlsSession() {
        return session;
    }

    @Override
    public void setResponseHeader(String name, String value) {
        headers.put(name, value);
    }

    @Override
    public void respond(int status, String contentType, byte[] body, Map<String, String> headers) {
        assertThat(hasResponded()).as("responded twice").isFalse();
        this.status = status;
        this.contentType = contentType;
        this.body = body;
        this.headers.putAll(headers);
        onResponse.accept(body);
    }

    byte[] body() {
        return body;
    }

    boolean hasResponded() {
        return status != 0;
    }

    int status() {
        return status;
    }

    String contentType() {
        return contentType;
    }

    Map<String, String> headers() {
        return headers;
    }

    String text() {
        return new String(body, StandardCharsets.UTF_8);
    }
}
