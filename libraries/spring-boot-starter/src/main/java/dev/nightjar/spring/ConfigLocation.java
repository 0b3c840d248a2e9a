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
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.config.ConfigData;
import org.springframework.boot.context.config.ConfigDataLoader;
import org.springframework.boot.context.config.ConfigDataLoaderContext;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.ConfigDataResource;
import org.springframework.boot.context.config.Profiles;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;

/**
 * A {@code nightjar:} location in {@code spring.config.import}, or its variant for one profile. It loads as a marker,
 * followed by the documents that have been read for it.
 */
final class ConfigLocation extends ConfigDataResource {
    static final String SCHEME = "nightjar:";

    private static final boolean DISCOVERY_PRESENT = ClassUtils.isPresent(
            "org.springframework.cloud.client.discovery.DiscoveryClient", ConfigLocation.class.getClassLoader());

    /** A key or a prefix. */
    private final String path;

    private final @Nullable String profile;

    /** False for a default profile. */
    private final boolean active;

    private final boolean required;

    /**
     * Identifies the {@link ImportedConfig} to load from. It is kept here because only a resolver can read the ID
     * property. Null during startup.
     */
    private final @Nullable String configId;

    private ConfigLocation(ConfigDataLocation location, @Nullable String profile, boolean active, Binder binder) {
        this.path = location.getNonPrefixedValue(SCHEME);
        this.profile = profile;
        this.active = active;
        this.required = profile == null && !location.isOptional();
        this.configId = binder.bind(ImportedConfig.ID_PROPERTY, String.class).orElse(null);
    }

    /** Returns the locations that an environment imports, in descending order of precedence. */
    static List<ConfigLocation> allOf(ConfigurableEnvironment environment) {
        return environment.getPropertySources().stream()
                .filter(Marker.class::isInstance)
                .map(marker -> ((Marker) marker).location)
                .toList();
    }

    @Nullable
    String profile() {
        return profile;
    }

    boolean isRequired() {
        return required;
    }

    /** Returns the value of {@code spring.config.import} that this is resolved from. */
    String declaration() {
        return SCHEME + path;
    }

    /** Returns whether this names one document instead of a prefix. */
    boolean isDocument(ConfigFormat format) {
        return format.isDocument(path);
    }

    /** Returns the imported prefix. A slash is added, so that {@code app} excludes {@code apple/}. */
    String basePrefix() {
        return path.endsWith("/") ? path : path + "/";
    }

    /**
     * Returns the document's key or the prefix. The variant for a profile looks like {@code db-dev.yaml} or
     * {@code app,dev/}.
     */
    String key(ConfigFormat format) {
        if (isDocument(format)) {
            String stem = StringUtils.stripFilenameExtension(path);
            if (profile == null) {
                return path;
            }
            return path.endsWith("/data")
                    ? path.substring(0, path.lastIndexOf('/')) + "," + profile + "/data"
                    : stem + "-" + profile + path.substring(stem.length());
        }
        String prefix = basePrefix();
        return profile == null ? prefix : prefix.replaceFirst("/\\z", "") + "," + profile + "/";
    }

    /**
     * Returns whether this location has a key range of its own. The profile variant of a prefix has one only if the
     * profile is active.
     */
    boolean hasRange(ConfigFormat format) {
        return profile == null || isDocument(format) || active;
    }

    /**
     * Rejects a prefix that covers more than configuration. The root holds the secrets of other applications, and each lock
     * or registration under an imported prefix would cause a refresh.
     */
    void checkPrefix(ConfigFormat format, Binder binder) {
        if (isDocument(format) || !hasRange(format)) {
            return;
        }
        if (path.matches("[/\\s]*")) {
            throw new IllegalArgumentException("cannot import " + declaration()
                    + ", because that would import all keys of the store or namespace; name the prefix of"
                    + " this application, as in nightjar:/config/app/");
        }
        if (path.matches("(//)?[\\w.-]+:\\d+([/,].*)?")) {
            throw new IllegalArgumentException("cannot import " + declaration() + ", which is an address; set"
                    + " nightjar.endpoints to it, and import a prefix, as in nightjar:/config/app/");
        }
        binder.bind("nightjar.election.name", String.class)
                .ifBound(name -> checkDisjoint(key(format), "nightjar.election.name", name + "/"));
        NightjarProperties.Locks locks = binder.bindOrCreate("nightjar.locks", NightjarProperties.Locks.class);
        checkDisjoint(key(format), "nightjar.locks.prefix", locks.prefix());
        var discovery = binder.bindOrCreate("nightjar.discovery", NightjarDiscoveryProperties.class);
        if (DISCOVERY_PRESENT
                && discovery.enabled()
                && binder.bind("spring.cloud.discovery.enabled", Boolean.class).orElse(true)) {
            checkDisjoint(key(format), "nightjar.discovery.prefix", discovery.prefix());
        }
    }

    private void checkDisjoint(String imported, String property, String reserved) {
        if (imported.startsWith(reserved) || reserved.startsWith(imported)) {
            throw new IllegalArgumentException("cannot import " + this + ", which overlaps " + property + "=" + reserved
                    + "; change one of the two prefixes");
        }
    }

    KeyRange range(ConfigFormat format) {
        return isDocument(format) ? KeyRange.of(key(format)) : KeyRange.prefix(key(format));
    }

    /** Returns whether an entry is in the {@link #range} of this location. */
    boolean has(KeyValue entry, ConfigFormat format) {
        String key = entry.key().toString();
        return hasRange(format) && (isDocument(format) ? key.equals(key(format)) : key.startsWith(key(format)));
    }

    /** Returns whether this is a variant for a profile that the user may not read, which is not an error. */
    boolean isDenied(Store store, ConfigFormat format) {
        try {
            if (profile != null) {
                store.range(Op.range(range(format)).withCountOnly());
            }
            return false;
        } catch (AuthException e) {
            return true;
        }
    }

    String markerName() {
        return "Import of " + this;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof ConfigLocation that && path.equals(that.path) && Objects.equals(profile, that.profile);
    }

    @Override
    public int hashCode() {
        return Objects.hash(path, profile);
    }

    @Override
    public String toString() {
        return declaration() + (profile == null ? "" : " (" + profile + ")");
    }

    /** An empty property source at the position of an import. */
    private static final class Marker extends MapPropertySource {
        private final ConfigLocation location;

        Marker(ConfigLocation location) {
            super(location.markerName(), Map.of());
            this.location = location;
        }
    }

    static final class Loader implements ConfigDataLocationResolver<ConfigLocation>, ConfigDataLoader<ConfigLocation> {
        @Override
        public boolean isResolvable(ConfigDataLocationResolverContext context, ConfigDataLocation location) {
            return location.hasPrefix(SCHEME);
        }

        @Override
        public List<ConfigLocation> resolve(ConfigDataLocationResolverContext context, ConfigDataLocation location) {
            return List.of(new ConfigLocation(location, null, true, context.getBinder()));
        }

        @Override
        public List<ConfigLocation> resolveProfileSpecific(
                ConfigDataLocationResolverContext context, ConfigDataLocation location, Profiles profiles) {
            return profiles.getAccepted().stream()
                    .map(profile -> new ConfigLocation(
                            location, profile, profiles.getActive().contains(profile), context.getBinder()))
                    .toList();
        }

        @Override
        public ConfigData load(ConfigDataLoaderContext context, ConfigLocation location) {
            List<PropertySource<?>> sources = new ArrayList<>(List.of(new Marker(location)));
            sources.addAll(ImportedConfig.documentsOf(location.configId, location));
            var options = ConfigData.Options.of(ConfigData.Option.IGNORE_IMPORTS, ConfigData.Option.IGNORE_PROFILES);
            return new ConfigData(
                    sources,
                    ConfigData.PropertySourceOptions.always(
                            location.profile == null ? options : options.with(ConfigData.Option.PROFILE_SPECIFIC)));
        }
    }
}
