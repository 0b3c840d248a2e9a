/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.GoDuration;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The options of {@code --auth-token=jwt,…}. An immutable value.
 *
 * @param algorithm how tokens are signed; others are not accepted
 * @param publicKey file of the key that tokens are checked with, null to take it from the private one
 * @param privateKey file of the key that tokens are signed with, or of the secret; null if others sign
 * @param ttl life of a token
 */
record JwtSettings(
        JwtAlgorithm algorithm,
        @Nullable Path publicKey,
        @Nullable Path privateKey,
        Duration ttl) {
    private static final Logger LOG = LoggerFactory.getLogger(JwtSettings.class);
    private static final Set<String> KNOWN = Set.of("sign-method", "pub-key", "priv-key", "ttl");
    private static final Duration DEFAULT_TTL = Duration.ofMinutes(5);

    static JwtSettings of(Map<String, String> options) throws ConfigException {
        Set<String> unknown = new TreeSet<>(options.keySet());
        unknown.removeAll(KNOWN);
        if (!unknown.isEmpty()) {
            LOG.atWarn().addKeyValue("keys", unknown).log("unknown JWT options");
        }
        JwtAlgorithm algorithm = JwtAlgorithm.of(options.getOrDefault("sign-method", ""));
        if (algorithm == null) {
            throw invalid("auth: invalid auth signature method");
        }
        try {
            String ttl = options.getOrDefault("ttl", "");
            return new JwtSettings(
                    algorithm,
                    path(options.get("pub-key")),
                    path(options.get("priv-key")),
                    ttl.isEmpty() ? DEFAULT_TTL : GoDuration.parse(ttl));
        } catch (ConfigException e) {
            throw invalid("ttl: " + e.getMessage());
        }
    }

    /** What ends the start says little, as etcd's does; the reason is in the log. */
    static ConfigException invalid(String reason) {
        LOG.atError().addKeyValue("error", reason).log("problem loading the options of --auth-token");
        return new ConfigException("auth: invalid auth options");
    }

    private static @Nullable Path path(@Nullable String text) {
        return text == null || text.isEmpty() ? null : Path.of(text);
    }
}
