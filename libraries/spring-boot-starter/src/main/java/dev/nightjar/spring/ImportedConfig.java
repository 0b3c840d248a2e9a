/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.KeyValue;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.WeakHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.cloud.bootstrap.encrypt.DecryptEnvironmentPostProcessor;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.util.ClassUtils;

/**
 * The documents of all imports at one revision. Immutable.
 *
 * <p>Spring interprets the documents. Its processing of configuration data runs on a copy of the environment and
 * selects the active sections, which then become separate property sources next to their markers. Spring Cloud decrypts
 * their values.
 *
 * <p>Spring creates its own loaders for this processing, as Spring Cloud does for {@code /actuator/refresh}. The
 * loaders find the documents by an ID in the default properties, which Spring Cloud preserves during a refresh.
 */
final class ImportedConfig {
    static final String ID_PROPERTY = "nightjar.config.id";

    /** The name of the source in which Spring Cloud keeps the plain text of encrypted values. */
    static final String DECRYPTED = "decrypted";

    private static final String DEFAULT_PROPERTIES = "defaultProperties";

    private static final boolean CLOUD_PRESENT = ClassUtils.isPresent(
            "org.springframework.cloud.bootstrap.encrypt.DecryptEnvironmentPostProcessor",
            ImportedConfig.class.getClassLoader());

    /** An entry lasts for as long as an environment has its ID. */
    private static final Map<String, ImportedConfig> BY_ID = Collections.synchronizedMap(new WeakHashMap<>());

    /** The lists are in ascending order of precedence. */
    private final Map<ConfigLocation, List<MapPropertySource>> documents = new LinkedHashMap<>();

    private final List<ConfigLocation> missing;

    /** @throws IllegalArgumentException with the key of a malformed document */
    ImportedConfig(List<ConfigLocation> locations, ConfigFormat format, Collection<KeyValue> entries) {
        locations.forEach(location -> documents.put(location, format.parse(location, entries)));
        // Like a directory, a prefix may have only the configuration of a profile. Like a file, a document must exist.
        Set<String> found = locations.stream()
                .filter(location -> location.profile() == null || !location.isDocument(format))
                .filter(location -> entries.stream().anyMatch(entry -> location.has(entry, format)))
                .map(ConfigLocation::declaration)
                .collect(Collectors.toSet());
        missing = locations.stream()
                .filter(location -> location.isRequired() && !found.contains(location.declaration()))
                .toList();
    }

    /** Returns the required imports that have no keys. */
    List<ConfigLocation> missing() {
        return missing;
    }

    static List<MapPropertySource> documentsOf(@Nullable String id, ConfigLocation location) {
        ImportedConfig config = BY_ID.get(id);
        return config == null ? List.of() : config.documentsOf(location);
    }

    List<MapPropertySource> documentsOf(ConfigLocation location) {
        return documents.getOrDefault(location, List.of());
    }

    /**
     * Replaces the imported properties, one source at a time, as Spring Cloud does for files.
     *
     * @throws RuntimeException if Spring rejects a document or cannot decrypt a value; nothing has changed then
     */
    void applyTo(ConfigurableEnvironment environment) {
        String id = UUID.randomUUID().toString();
        BY_ID.put(id, this);
        Predicate<String> active = selectActive(environment, id);
        ConfigurableEnvironment next = withoutImports(environment);
        documents.forEach((location, sources) -> {
            String lower = location.markerName();
            for (MapPropertySource source : sources) {
                if (active.test(source.getName())) {
                    next.getPropertySources().addBefore(lower, source);
                    lower = source.getName();
                }
            }
        });
        if (CLOUD_PRESENT) {
            Cloud.decrypt(next);
        }

        MutablePropertySources target = environment.getPropertySources();
        if (target.get(DEFAULT_PROPERTIES) instanceof MapPropertySource defaults) {
            defaults.getSource().put(ID_PROPERTY, id);
        } else if (!target.contains(DEFAULT_PROPERTIES)) {
            target.addLast(new MapPropertySource(DEFAULT_PROPERTIES, new HashMap<>(Map.of(ID_PROPERTY, id))));
        }
        update(target, next.getPropertySources());
    }

    /** Returns a test for the names of the active sections. */
    private Predicate<String> selectActive(ConfigurableEnvironment environment, String id) {
        ConfigurableEnvironment pass = withoutImports(environment);
        List<String> declarations = documents.keySet().stream()
                .map(ConfigLocation::declaration)
                .distinct()
                .toList();
        Map<String, Object> settings = new HashMap<>();
        settings.put(ID_PROPERTY, id);
        settings.put("spring.config.location", declarations);
        settings.put("spring.config.additional-location", "");
        settings.put("spring.config.import", "");
        // Placeholders in the profile settings must not be resolved again, with imported values.
        settings.put("spring.profiles.active", String.join(",", environment.getActiveProfiles()));
        settings.put("spring.profiles.default", String.join(",", environment.getDefaultProfiles()));
        pass.getPropertySources().addFirst(new MapPropertySource(id, settings));
        ConfigDataEnvironmentPostProcessor.applyTo(pass);
        return pass.getPropertySources()::contains;
    }

    private static ConfigurableEnvironment withoutImports(ConfigurableEnvironment environment) {
        ConfigurableEnvironment copy = new AbstractEnvironment() {};
        copy.merge(environment);
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (source.getName().startsWith(ConfigLocation.SCHEME)
                    || ConfigurationPropertySources.isAttachedConfigurationPropertySource(source)) {
                copy.getPropertySources().remove(source.getName());
            }
        }
        return copy;
    }

    /** Returns whether {@link #applyTo} replaces a source. */
    static boolean isManaged(PropertySource<?> source) {
        return source.getName().startsWith(ConfigLocation.SCHEME)
                || source.getName().equals(DECRYPTED);
    }

    private static void update(MutablePropertySources target, MutablePropertySources next) {
        String higher = null;
        for (PropertySource<?> source : next) {
            String name = source.getName();
            if (isManaged(source)) {
                if (target.contains(name)) {
                    target.replace(name, source);
                } else if (higher == null) {
                    target.addFirst(source);
                } else {
                    target.addAfter(higher, source);
                }
            }
            higher = ConfigurationPropertySources.isAttachedConfigurationPropertySource(source) ? higher : name;
        }
        for (PropertySource<?> source : target) {
            if (isManaged(source) && !next.contains(source.getName())) {
                target.remove(source.getName());
            }
        }
    }

    /** A separate class, which is not loaded without Spring Cloud. */
    private static final class Cloud {
        static void decrypt(ConfigurableEnvironment environment) {
            new DecryptEnvironmentPostProcessor().postProcessEnvironment(environment, /* application= */ null);
        }
    }
}
