/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.net.URI;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Converts between a {@link ServiceInstance} and an entry of etcd's Go package {@code naming/endpoints}.
 *
 * <p>The metadata is written as a string that contains a JSON object. Older versions of etcd's resolver, such as 3.5.21,
 * pass the decoded value to grpc-go, which compares it with {@code ==} and panics if it is a map.
 *
 * <p>{@code Addr} has no scheme or path, so any URI other than {@code http://<Addr>} is stored in a further field, which Go
 * ignores.
 */
final class EndpointCodec {
    private static final Map<String, Integer> DEFAULT_PORTS = Map.of("http", 80, "https", 443);

    private EndpointCodec() {}

    static String key(ServiceInstance instance) {
        return instance.service() + "/" + instance.id();
    }

    static String value(ServiceInstance instance) {
        String uri = instance.uri().toString();
        int port = instance.port() >= 0
                ? instance.port()
                : DEFAULT_PORTS.getOrDefault(instance.uri().getScheme().toLowerCase(Locale.ROOT), -1);
        String address = instance.host() + (port >= 0 ? ":" + port : "");
        String metadata = instance.metadata().isEmpty() ? "null" : Json.quote(Json.object(instance.metadata()));
        return "{\"Op\":0,\"Addr\":" + Json.quote(address) + ",\"Metadata\":" + metadata
                + (uri.equals("http://" + address) ? "" : ",\"URI\":" + Json.quote(uri)) + "}";
    }

    /** Throws {@link IllegalArgumentException} if the entry is malformed, or if its address has no host. */
    static ServiceInstance decode(String key, String value) {
        String[] name = key.split("/", 2);
        if (name.length < 2) {
            throw new IllegalArgumentException("\"/\" is missing");
        }
        // Like Go, this matches field names in any case, and ignores Op.
        Map<String, String> fields = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        fields.putAll(Json.members(value));
        String uri = fields.get("URI");
        return new ServiceInstance(
                name[0],
                name[1],
                uri != null ? URI.create(Json.unquote(uri)) : toUri(Json.unquote(fields.getOrDefault("Addr", "null"))),
                metadata(fields.getOrDefault("Metadata", "null")));
    }

    private static URI toUri(String address) {
        if (address.startsWith("http://") || address.startsWith("https://")) {
            return URI.create(address);
        }
        URI uri = URI.create("http://" + address);
        if (!address.equals(uri.getRawAuthority())) {
            throw new IllegalArgumentException("the address is not host:port");
        }
        return uri;
    }

    private static Map<String, String> metadata(String json) {
        if (json.equals("null")) {
            return Map.of();
        }
        String text = text(json);
        try {
            Map<String, String> members = Json.members(text);
            members.replaceAll((name, value) -> text(value));
            return members;
        } catch (IllegalArgumentException notAnObject) {
            return Map.of("value", text);
        }
    }

    private static String text(String json) {
        return json.startsWith("\"") ? Json.unquote(json) : json;
    }
}
