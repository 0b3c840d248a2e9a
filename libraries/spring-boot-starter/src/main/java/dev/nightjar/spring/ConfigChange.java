/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.PropertySources;

/**
 * What a change of the imported sources means for the application.
 *
 * @param effective the properties that Spring now binds to another value
 * @param stale the effective properties, and the properties that differ only if they are looked up by their exact name,
 *     as by {@code ${hosts[1]}} when a shorter list overrides {@code hosts}
 * @param overridden the changed properties that have kept their value, by the name of the source that overrides them
 */
record ConfigChange(Set<String> effective, Set<String> stale, Map<String, Set<String>> overridden) {
    static ConfigChange between(PropertySources before, PropertySources after) {
        Map<String, Set<String>> sourcesByProperty = new TreeMap<>();
        addDifferences(before, after, sourcesByProperty);
        addDifferences(after, before, sourcesByProperty);
        List<Source> oldSources = Source.allOf(before);
        List<Source> newSources = Source.allOf(after);

        var change = new ConfigChange(new TreeSet<>(), new TreeSet<>(), new TreeMap<>());
        sourcesByProperty.forEach((name, changedSources) -> {
            if (!boundValue(oldSources, name).equals(boundValue(newSources, name))) {
                change.effective.add(name);
                change.stale.add(name);
                return;
            }
            if (!exactValue(oldSources, name).equals(exactValue(newSources, name))) {
                change.stale.add(name);
            }
            origin(newSources, name)
                    .filter(origin -> !changedSources.contains(origin))
                    .filter(origin -> origin(oldSources, name).equals(Optional.of(origin)))
                    .ifPresent(origin -> change.overridden
                            .computeIfAbsent(origin, unused -> new TreeSet<>())
                            .add(name));
        });
        return change;
    }

    /**
     * Adds each imported property of {@code side} whose value is different or missing in the source of the same name in
     * {@code other}.
     */
    private static void addDifferences(PropertySources side, PropertySources other, Map<String, Set<String>> changed) {
        for (PropertySource<?> source : side) {
            if (ImportedConfig.isManaged(source) && source instanceof EnumerablePropertySource<?> properties) {
                PropertySource<?> counterpart = other.get(source.getName());
                for (String name : properties.getPropertyNames()) {
                    if (counterpart == null
                            || !Objects.equals(source.getProperty(name), counterpart.getProperty(name))) {
                        changed.computeIfAbsent(name, unused -> new TreeSet<>()).add(source.getName());
                    }
                }
            }
        }
    }

    private static Optional<String> boundValue(List<Source> sources, String name) {
        return sources.stream()
                .filter(source -> source.decides(name))
                .findFirst()
                .map(source -> source.value(name))
                .map(Object::toString);
    }

    private static Optional<String> exactValue(List<Source> sources, String name) {
        return sources.stream()
                .flatMap(source -> Stream.ofNullable(source.exact.getProperty(name)))
                .findFirst()
                .map(Object::toString);
    }

    /**
     * Returns the name of the source that supplies the value of a property. For a decrypted value, returns the source
     * of its ciphertext.
     */
    private static Optional<String> origin(List<Source> sources, String name) {
        return sources.stream()
                .filter(source -> source.decides(name))
                .map(source -> source.exact.getName())
                .filter(source -> !source.equals(ImportedConfig.DECRYPTED))
                .findFirst();
    }

    /** A property source, with the view of it that matches relaxed names. */
    private record Source(PropertySource<?> exact, ConfigurationPropertySource relaxed) {
        static List<Source> allOf(PropertySources sources) {
            return sources.stream()
                    .filter(source -> !ConfigurationPropertySources.isAttachedConfigurationPropertySource(source))
                    .map(source -> new Source(source, ConfigurationPropertySource.from(source)))
                    .toList();
        }

        @Nullable
        Object value(String name) {
            Object value = exact.getProperty(name);
            if (value != null) {
                return value;
            }
            ConfigurationProperty property =
                    relaxed.getConfigurationProperty(ConfigurationPropertyName.adapt(name, '.'));
            return property == null ? null : property.getValue();
        }

        /** Returns whether this source hides the property in later ones. Spring takes a whole list from one source. */
        boolean decides(String name) {
            String list = name.replaceFirst("\\[\\d+].*", "");
            ConfigurationPropertyName first = ConfigurationPropertyName.adapt(list + "[0]", '.');
            return value(name) != null
                    || value(list) != null
                    || relaxed.getConfigurationProperty(first) != null
                    || relaxed.containsDescendantOf(first) == ConfigurationPropertyState.PRESENT;
        }
    }
}
