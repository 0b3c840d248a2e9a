/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.auth.LoginObserver;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.ServerConfig;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What users get when they log in and show with each request. Any thread; a member has one of these.
 *
 * <p>The way of a login, on the member that was asked and, from the log on, on each:
 *
 * <pre>
 *   refusal, newPrefix       then the name of the user and the prefix go into the log, never the password
 *   loggedIn                 when it is applied; the token is the prefix, a dot and the index in the log
 *   issue                    what the client gets, on the member that was asked
 * </pre>
 */
public sealed interface Tokens extends LoginObserver permits SimpleTokens, JwtTokens, NoTokens {
    /** What {@code --auth-token} asks for. */
    static Tokens open(
            ServerConfig.Auth settings, Supplier<SecureRandom> random, LongSupplier nanoTime, InstantSource clock)
            throws ConfigException {
        String[] parts = settings.token().split(",", -1);
        Map<String, String> options = new LinkedHashMap<>();
        for (int i = 1; i < parts.length; i++) {
            String[] pair = parts[i].split("=", -1);
            if (pair.length != 2 || options.put(pair[0], pair[1]) != null) {
                throw JwtSettings.invalid("invalid token option");
            }
        }
        return switch (parts[0]) {
            case "simple" -> new SimpleTokens(random, nanoTime, settings.simpleTokenTtl());
            case "jwt" -> new JwtTokens(JwtSettings.of(options), clock);
            case "" -> new NoTokens();
            default -> throw JwtSettings.invalid("unknown token type");
        };
    }

    /** Why nobody can log in here, null if users can. */
    @Nullable
    ApiError refusal();

    /** What a login brings into the log; empty if members need not know the token, which then is no part of it. */
    String newPrefix();

    /**
     * The token that a client gets. May take a millisecond or two.
     *
     * @param authRevision revision at which the password was right
     * @param logged the token that members were told by {@link #loggedIn}
     */
    String issue(String user, long authRevision, String logged);

    /**
     * Whose token it is, null if it is not good.
     *
     * @param authRevision revision of the newest view
     */
    @Nullable
    Caller caller(String token, long authRevision);

    /** The log index of the login that a token claims to come from, 0 if it has none. Not authenticated. */
    default long loginIndex(String token) {
        return 0;
    }

    /** To be called once a second, on a thread that may read files. */
    void maintain();
}
