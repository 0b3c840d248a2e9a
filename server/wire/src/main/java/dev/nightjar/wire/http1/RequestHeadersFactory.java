/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpHeadersFactory;

/**
 * Creates request headers that merge identical Content-Length fields and reject conflicting ones, as Go does. Netty
 * would reject both in HTTP/1.1, and use the first of conflicting lengths in HTTP/1.0. Immutable.
 */
final class RequestHeadersFactory implements HttpHeadersFactory {
    @Override
    public HttpHeaders newHeaders() {
        return new DefaultHttpHeaders() {
            @Override
            public HttpHeaders add(CharSequence name, Object value) {
                String length = HttpHeaderNames.CONTENT_LENGTH.contentEqualsIgnoreCase(name) ? get(name) : null;
                if (length == null) {
                    return super.add(name, value);
                }
                if (!length.equals(value)) {
                    throw new IllegalArgumentException("conflicting Content-Length headers");
                }
                return this;
            }
        };
    }

    @Override
    public HttpHeaders newEmptyHeaders() {
        return newHeaders();
    }
}
