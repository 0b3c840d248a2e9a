/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.config.ConfigData;
import org.springframework.boot.context.config.ConfigDataLoader;
import org.springframework.boot.context.config.ConfigDataLoaderContext;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.ConfigDataResource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;

/** A {@code nightjar:} location in {@code spring.config.import}. It loads as a marker for {@link ConfigImporter}. */
final class ConfigLocation extends ConfigDataResource {
    private final ConfigPrefix prefix;
    private final boolean required;

    private ConfigLocation(ConfigDataLocation location) {
        this.prefix = ConfigPrefix.parse(location.getValue());
        this.required = !location.isOptional();
    }

    /** Returns its prefix and those of the active profiles, by rising precedence. */
    List<ConfigPrefix> prefixes(Environment environment) {
        return Stream.concat(Stream.of(prefix), prefix.forProfiles(environment).stream())
                .toList();
    }

    boolean isRequired() {
        return required;
    }

    String markerName() {
        return "Import of " + this;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof ConfigLocation that && prefix.equals(that.prefix) && required == that.required;
    }

    @Override
    public int hashCode() {
        return prefix.hashCode();
    }

    @Override
    public String toString() {
        return (required ? "" : ConfigDataLocation.OPTIONAL_PREFIX) + prefix;
    }

    /** An empty property source at the position of an import. */
    static final class Marker extends MapPropertySource {
        final ConfigLocation location;

        Marker(ConfigLocation location) {
            super(location.markerName(), Map.of());
            this.location = location;
        }
    }

    static final class Loader implements ConfigDataLocationResolver<ConfigLocation>, ConfigDataLoader<ConfigLocation> {
        @Override
        public boolean isResolvable(ConfigDataLocationResolverContext context, ConfigDataLocation location) {
            return location.hasPrefix(ConfigPrefix.SCHEME);
        }

        @Override
        public List<ConfigLocation> resolve(ConfigDataLocationResolverContext context, ConfigDataLocation location) {
            return List.of(new ConfigLocation(location));
        }

        @Override
        public ConfigData load(ConfigDataLoaderContext context, ConfigLocation location) {
            return new ConfigData(List.of(new Marker(location)));
        }
    }
}
