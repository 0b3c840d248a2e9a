/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Nightjar;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.ssl.SslBundle;

/**
 * The {@code nightjar.embedded.*} properties. If any is set, the starter uses a member in this JVM instead of a client.
 *
 * @param enabled Set to false to ignore the other properties and use nightjar.endpoints.
 * @param dataDirectory Directory for the data of this instance. Required.
 * @param members Addresses of the members, as host or host:port. Without them, this instance is a single member.
 * @param self Address of this instance, if it cannot be detected from the host's name and addresses.
 * @param allowPlaintext Whether the members may run without nightjar.ssl.bundle.
 * @param snapshotDirectory Directory into which the Actuator endpoint nightjarsnapshot writes.
 * @param flags Server flags by name, such as memory-budget-bytes.
 */
@ConfigurationProperties(NightjarEmbeddedProperties.PREFIX)
public record NightjarEmbeddedProperties(
        @DefaultValue("true") boolean enabled,
        @DefaultValue("") String dataDirectory,
        @DefaultValue List<String> members,
        @DefaultValue("") String self,
        @DefaultValue("false") boolean allowPlaintext,
        @DefaultValue("") String snapshotDirectory,
        @DefaultValue Map<String, String> flags) {
    static final String PREFIX = "nightjar.embedded";

    /**
     * The property names without their separators, because files and environment variables use different separators.
     */
    private static final String KNOWN_NAMES =
            "enabled|datadirectory|members\\d*|self|allowplaintext|snapshotdirectory|flags.*";

    /**
     * Returns whether the properties select an embedded member. Throws {@link IllegalStateException} where a mistake
     * would otherwise give each instance a store of its own, and thus its own locks.
     */
    static boolean isActive(Binder binder) {
        Set<String> names = binder.bind(PREFIX, Bindable.mapOf(String.class, String.class))
                .orElse(Map.of())
                .keySet();
        if (names.isEmpty() || !binder.bind(PREFIX + ".enabled", Boolean.class).orElse(true)) {
            return false;
        }
        for (String name : names) {
            if (!name.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]", "").matches(KNOWN_NAMES)) {
                throw new IllegalStateException("unknown property " + PREFIX + "." + name
                        + "; the properties are data-directory, members, self, allow-plaintext, snapshot-directory, flags"
                        + " and enabled");
            }
        }
        if (binder.bind("nightjar.members", Bindable.listOf(String.class)).isBound()) {
            throw new IllegalStateException("unknown property nightjar.members; use " + PREFIX + ".members");
        }
        if (""
                .equals(binder.bind(PREFIX + ".members", String.class)
                        .map(String::strip)
                        .orElse(null))) {
            throw new IllegalStateException(
                    PREFIX + ".members is empty; list the members, or remove it for a single member");
        }
        if (!binder.bind("nightjar.endpoints", Bindable.listOf(String.class))
                .orElse(List.of())
                .isEmpty()) {
            throw new IllegalStateException("both nightjar.endpoints and " + PREFIX + ".* are set; remove one, or set "
                    + PREFIX + ".enabled=false to use the endpoints");
        }
        return true;
    }

    /**
     * Starts the instance, without waiting for a quorum.
     *
     * @param pem receives the SSL bundle, and is read by the instance from then on
     */
    Nightjar start(NightjarProperties properties, Function<String, SslBundle> bundles, PemBundle pem) {
        if (dataDirectory.isBlank()) {
            throw new IllegalStateException("an embedded member needs " + PREFIX + ".data-directory");
        } else if (dataDirectory.contains("${")) {
            throw new IllegalStateException("cannot resolve " + PREFIX + ".data-directory=" + dataDirectory);
        }
        PemBundle.deleteCopies(Path.of(dataDirectory));
        String bundle = properties.ssl().bundle();
        if (!bundle.isEmpty() && members.isEmpty()) {
            throw new IllegalStateException("nightjar.ssl.bundle is set, but " + PREFIX + ".members is not, so this"
                    + " instance would share no locks with others; list the members, or remove the bundle");
        }
        Nightjar.Builder builder = Nightjar.builder()
                .dataDirectory(Path.of(dataDirectory))
                .members(members)
                .self(self)
                .requestTimeout(properties.requestTimeout());
        if (allowPlaintext) {
            builder.allowPlaintext();
        }
        if (!bundle.isEmpty()) {
            pem.update(bundle, bundles.apply(bundle));
            builder.peerTls(pem::identity, pem::trusted);
        }
        // The underscores of an environment variable become dots. Of two spellings, the first is from the overriding
        // source.
        Map<String, String> named = new LinkedHashMap<>();
        flags.forEach((name, value) -> named.putIfAbsent(name.replace('.', '-'), value));
        named.forEach(builder::flag);
        return builder.start();
    }

    /** Omits the flags, which may have credentials. */
    @Override
    public String toString() {
        return "NightjarEmbeddedProperties[dataDirectory=" + dataDirectory + ", members=" + members + "]";
    }
}
