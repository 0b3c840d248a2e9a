/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.net.URI;
import java.util.Map;

/**
 * An entry of a {@link ServiceRegistry}.
 *
 * @param service the name of the service; not empty, and without a slash
 * @param id identifies the instance within its service; not empty
 * @param uri its address, with a scheme and a host, such as {@code https://10.0.0.7:8443}
 * @param metadata any further properties
 */
public record ServiceInstance(String service, String id, URI uri, Map<String, String> metadata) {
    /** Copies the map, and throws {@link IllegalArgumentException} if a component is malformed. */
    public ServiceInstance {
        if (service.isEmpty() || service.contains("/") || id.isEmpty()) {
            throw new IllegalArgumentException("invalid service name or id: \"" + service + "\", \"" + id + "\"");
        }
        if (uri.getScheme() == null || uri.getHost() == null) {
            throw new IllegalArgumentException("the URI lacks a scheme or a valid host: " + uri);
        }
        metadata = Map.copyOf(metadata);
    }

    /** Creates an instance without metadata. */
    public ServiceInstance(String service, String id, URI uri) {
        this(service, id, uri, Map.of());
    }

    /** Returns the host of the URI. */
    public String host() {
        return uri.getHost();
    }

    /** Returns the port of the URI, or -1 if it has none. */
    public int port() {
        return uri.getPort();
    }
}
