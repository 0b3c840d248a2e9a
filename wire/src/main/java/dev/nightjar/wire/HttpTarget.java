/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.List;
import java.util.Map;

/**
 * The decoded target of a request.
 *
 * @param path decoded, without query
 * @param raw path and query as sent
 */
record HttpTarget(String path, String raw) {

    /**
     * Decodes a target: a path and what follows it, or a whole URL, as a proxy is sent it; its host does not matter.
     *
     * @throws IllegalArgumentException if an escape is malformed
     */
    static HttpTarget parse(String target) {
        var decoder = new QueryStringDecoder(target.substring(hostEnd(target)));
        var _ = decoder.parameters(); // validates them
        return new HttpTarget(decoder.path(), decoder.uri());
    }

    /** Returns the parameters in the order sent. They are not cached: decoded, they take forty times the memory. */
    Map<String, List<String>> query() {
        return new QueryStringDecoder(raw).parameters();
    }

    private static int hostEnd(String target) {
        int scheme = target.indexOf("://");
        if (scheme < 0 || target.startsWith("/")) {
            return 0;
        }
        int end = scheme + "://".length();
        while (end < target.length() && "/?".indexOf(target.charAt(end)) < 0) {
            end++;
        }
        return end;
    }
}
