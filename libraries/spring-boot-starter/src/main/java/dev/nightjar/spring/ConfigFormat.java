/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.KeyValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.env.OriginTrackedMapPropertySource;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.util.StringUtils;

/**
 * Maps keys to property sources: one for each section of a document, and one for the other keys of a prefix.
 *
 * @param dataFormat the extension that the key {@code data} stands for; empty for none
 */
record ConfigFormat(String dataFormat) {
    /** In ascending order of precedence, as Spring orders files that differ only in their extension. */
    private static final List<String> EXTENSIONS = List.of("yaml", "yml", "properties");

    private static final Pattern PROFILE_DOCUMENT = Pattern.compile("application-([^/]+)\\.\\w+");
    private static final ConfigurationPropertyName CONNECTION = ConfigurationPropertyName.of("nightjar");

    static ConfigFormat of(Environment environment) {
        return new ConfigFormat(
                environment.getProperty("nightjar.config.format", "").toLowerCase(Locale.ROOT));
    }

    boolean isDocument(String key) {
        return EXTENSIONS.contains(extension(key));
    }

    private String extension(String key) {
        return key.equals("data") || key.endsWith("/data")
                ? dataFormat
                : Objects.toString(StringUtils.getFilenameExtension(key), "");
    }

    /**
     * Returns the sources of a location in ascending order of precedence, whether they are active or not.
     *
     * @param entries the entries of all locations
     * @throws IllegalArgumentException with the key of a malformed document
     */
    List<MapPropertySource> parse(ConfigLocation location, Collection<KeyValue> entries) {
        String path = location.key(this);
        List<MapPropertySource> sources = new ArrayList<>();
        if (location.isDocument(this)) {
            entries.stream()
                    .filter(entry -> location.has(entry, this))
                    .forEach(entry -> sources.addAll(parseDocument(location, entry)));
            return sources;
        }
        String base = location.basePrefix();
        List<KeyValue> documents = new ArrayList<>();
        Map<String, Object> properties = new LinkedHashMap<>();
        for (KeyValue entry : entries) {
            String key = keyOf(entry);
            String profile = key.startsWith(base) ? profileOf(key.substring(base.length())) : null;
            if (profile != null ? profile.equals(location.profile()) : location.has(entry, this)) {
                if (profile != null || isDocumentIn(path, key)) {
                    documents.add(entry);
                } else {
                    properties.put(
                            key.substring(path.length()).replace('/', '.'),
                            entry.value().toString());
                }
            }
        }
        documents.sort(Comparator.comparing((KeyValue entry) -> keyOf(entry).startsWith(path))
                .thenComparing(entry -> StringUtils.stripFilenameExtension(keyOf(entry)) + ".")
                .thenComparingInt(entry -> EXTENSIONS.indexOf(extension(keyOf(entry)))));
        documents.forEach(entry -> sources.addAll(parseDocument(location, entry)));
        if (!properties.isEmpty()) {
            sources.add(toSource(location.toString(), properties));
        }
        return sources;
    }

    private static String keyOf(KeyValue entry) {
        return entry.key().toString();
    }

    /**
     * A key named {@code data} is a document only directly under the prefix. At a deeper level, {@code data} is the
     * last part of a property name.
     */
    private boolean isDocumentIn(String prefix, String key) {
        return isDocument(key) && !key.substring(prefix.length()).endsWith("/data");
    }

    /** Returns {@code dev} for {@code application-dev.yaml}. */
    private @Nullable String profileOf(String name) {
        Matcher matcher = PROFILE_DOCUMENT.matcher(name);
        return matcher.matches() && isDocument(name) ? matcher.group(1) : null;
    }

    @SuppressWarnings("UnusedException")
    private List<MapPropertySource> parseDocument(ConfigLocation location, KeyValue entry) {
        String key = keyOf(entry);
        String name = location + " [" + key + "]";
        try {
            List<PropertySource<?>> sections = extension(key).equals("properties")
                    ? new PropertiesPropertySourceLoader().load(name, new ByteArrayResource(toAscii(entry), key))
                    : new YamlPropertySourceLoader()
                            .load(name, new ByteArrayResource(entry.value().toByteArray(), key));
            List<MapPropertySource> sources = new ArrayList<>();
            for (PropertySource<?> section : sections) {
                Map<String, Object> properties = ((MapPropertySource) section).getSource();
                // Spring loads YAML that is not a map as a property named "document".
                if (!properties.isEmpty()
                        && properties.keySet().stream().allMatch(property -> property.matches("document(\\[.*)?"))) {
                    throw new IllegalArgumentException("it is not a map");
                }
                sources.add(toSource(section.getName(), properties));
            }
            return sources;
        } catch (IOException | RuntimeException e) {
            // The indented lines quote the document, which may hold secrets. So would the cause.
            String reason = String.valueOf(e.getMessage()).replaceAll("\\R {4}.*", "");
            throw new IllegalArgumentException("the document at the key " + key + " is malformed: " + reason);
        }
    }

    /** With imported connection settings, a refresh would read other keys than the import did. */
    private static MapPropertySource toSource(String name, Map<String, Object> properties) {
        Map<String, Object> kept = new LinkedHashMap<>(properties);
        kept.keySet()
                .removeIf(key -> key.isEmpty() || CONNECTION.isAncestorOf(ConfigurationPropertyName.adapt(key, '.')));
        return new OriginTrackedMapPropertySource(name, kept, true);
    }

    /** A value is in UTF-8, which Spring does not expect of properties. */
    private static byte[] toAscii(KeyValue entry) {
        return entry.value()
                .toString()
                .chars()
                .mapToObj(c -> c < 0x80 ? Character.toString(c) : "\\u%04x".formatted(c))
                .collect(Collectors.joining())
                .getBytes(StandardCharsets.US_ASCII);
    }
}
