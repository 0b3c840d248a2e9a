/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.MapPropertySource;

/** An imported key prefix, and the mapping of its keys to a property source. */
record ConfigPrefix(String prefix) {
    static final String SCHEME = "nightjar:";
    private static final ConfigurationPropertyName CONNECTION = ConfigurationPropertyName.of("nightjar");

    /** Parses a location or the name of a source. A slash is added, so that {@code app} excludes {@code apple/}. */
    static ConfigPrefix parse(String location) {
        String prefix = location.substring(SCHEME.length());
        return new ConfigPrefix(prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/");
    }

    KeyRange range() {
        return KeyRange.prefix(prefix);
    }

    MapPropertySource toSource(Collection<KeyValue> entries) {
        Map<String, Object> properties = new LinkedHashMap<>();
        for (KeyValue entry : entries) {
            String name = entry.key().toString().substring(prefix.length()).replace('/', '.');
            // With imported connection settings, a refresh would read other keys than the import did.
            if (!name.isEmpty() && !CONNECTION.isAncestorOf(ConfigurationPropertyName.adapt(name, '.'))) {
                properties.put(name, entry.value().toString());
            }
        }
        return new MapPropertySource(toString(), properties);
    }

    @Override
    public String toString() {
        return SCHEME + prefix;
    }
}
