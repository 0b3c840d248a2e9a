/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.AuthException;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Store;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.util.StringUtils;

/** An imported key prefix, and the mapping of its keys to a property source. */
record ConfigPrefix(String prefix) {
    static final String SCHEME = "nightjar:";
    private static final ConfigurationPropertyName CONNECTION = ConfigurationPropertyName.of("nightjar");
    private static final Pattern INDEX = Pattern.compile("\\[\\d+].*");

    /** Parses a location or the name of a source. A slash is added, so that {@code app} excludes {@code apple/}. */
    static ConfigPrefix parse(String location) {
        String prefix = location.substring(SCHEME.length());
        return new ConfigPrefix(prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/");
    }

    KeyRange range() {
        return KeyRange.prefix(prefix);
    }

    /** Returns the prefixes of the active profiles, such as {@code app,dev/} for {@code app/}, by rising precedence. */
    List<ConfigPrefix> forProfiles(Environment environment) {
        return Stream.of(environment.getActiveProfiles())
                .filter(profile -> prefix.length() > 1)
                .map(profile -> new ConfigPrefix(prefix.substring(0, prefix.length() - 1) + "," + profile + "/"))
                .toList();
    }

    /**
     * Returns the properties of the documents, in key order, and then those of the other keys. Later ones win.
     *
     * @throws IllegalArgumentException with the key of a malformed document
     */
    @SuppressWarnings("UnusedException")
    MapPropertySource toSource(Collection<KeyValue> entries, Environment environment) {
        Map<String, Object> properties = new LinkedHashMap<>();
        Map<String, Object> single = new LinkedHashMap<>();
        String dataFormat =
                environment.getProperty("nightjar.config.format", "").toLowerCase(Locale.ROOT);
        for (KeyValue entry : entries) {
            String name = entry.key().toString().substring(prefix.length()).replace('/', '.');
            String extension = Objects.toString(
                    StringUtils.getFilenameExtension(entry.key().toString()));
            try {
                switch (name.equals("data") ? dataFormat : extension) {
                    case "yaml", "yml" ->
                        merge(
                                properties,
                                new YamlPropertySourceLoader()
                                        .load(
                                                name,
                                                new ByteArrayResource(
                                                        entry.value().toByteArray())),
                                environment);
                    case "properties" ->
                        merge(properties, new PropertiesPropertySourceLoader().load(name, toAscii(entry)), environment);
                    default -> single.put(name, entry.value().toString());
                }
            } catch (IOException | RuntimeException e) {
                // The indented lines quote the document, which may hold secrets. So would the cause.
                String reason = String.valueOf(e.getMessage()).replaceAll("\\R {4}.*", "");
                throw new IllegalArgumentException(
                        "the document at the key " + entry.key() + " is malformed: " + reason);
            }
        }
        properties.putAll(single);
        // With imported connection settings, a refresh would read other keys than the import did.
        properties
                .keySet()
                .removeIf(
                        name -> name.isEmpty() || CONNECTION.isAncestorOf(ConfigurationPropertyName.adapt(name, '.')));
        return new MapPropertySource(toString(), properties);
    }

    /** Adds the active sections of a document. As between files, a list replaces an earlier one as a whole. */
    private static void merge(
            Map<String, Object> properties, List<PropertySource<?>> sections, Environment environment) {
        for (PropertySource<?> section : sections) {
            List<String> names = List.of(((EnumerablePropertySource<?>) section).getPropertyNames());
            Set<String> roots = names.stream().map(ConfigPrefix::withoutIndex).collect(Collectors.toSet());
            if (roots.equals(Set.of("document"))) { // Spring's name for any other YAML
                throw new IllegalArgumentException("it is not a map");
            }
            String[] profiles = new Binder(ConfigurationPropertySources.from(section))
                    .bind("spring.config.activate.on-profile", String[].class)
                    .orElse(new String[0]);
            if (profiles.length == 0 || environment.matchesProfiles(profiles)) {
                properties.keySet().removeIf(name -> roots.contains(withoutIndex(name)));
                names.forEach(name -> properties.put(name, Objects.requireNonNullElse(section.getProperty(name), "")));
            }
        }
    }

    private static String withoutIndex(String name) {
        return INDEX.matcher(name).replaceFirst("");
    }

    /** A value is in UTF-8, which Spring does not expect of properties. */
    private static ByteArrayResource toAscii(KeyValue entry) {
        return new ByteArrayResource(entry.value()
                .toString()
                .chars()
                .mapToObj(c -> c < 0x80 ? Character.toString(c) : "\\u%04x".formatted(c))
                .collect(Collectors.joining())
                .getBytes(StandardCharsets.US_ASCII));
    }

    /** Returns the prefixes that the user may not read, of those that the profiles add. */
    static List<ConfigPrefix> deniedForProfiles(
            Collection<ConfigPrefix> prefixes, Environment environment, Store store) {
        return prefixes.stream()
                .flatMap(prefix -> prefix.forProfiles(environment).stream())
                .filter(prefix -> prefixes.contains(prefix) && prefix.isDenied(store))
                .toList();
    }

    private boolean isDenied(Store store) {
        try {
            store.range(Op.range(range()).withCountOnly());
            return false;
        } catch (AuthException e) {
            return true;
        }
    }

    @Override
    public String toString() {
        return SCHEME + prefix;
    }
}
