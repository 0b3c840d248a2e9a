/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.LoginListener;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Issues auth tokens and resolves them to users. Each member has one provider. Thread-safe.
 *
 * <p>A login takes three steps:
 *
 * <ol>
 *   <li>The member that received the request calls {@link #checkCanIssue} and {@link #newPrefix}, and proposes the user
 *       name and the prefix, never the password.
 *   <li>Every member applies the entry and calls {@link #onLogin} with the token {@code <prefix>.<log index>}.
 *   <li>The receiving member calls {@link #issue} and returns the result to the client.
 * </ol>
 */
public sealed interface TokenProvider extends LoginListener
        permits SimpleTokenProvider, JwtTokenProvider, TokenProvider.NopTokenProvider {
    /** Creates the provider selected by {@code --auth-token}. */
    static TokenProvider create(
            ServerConfig.Auth settings, Supplier<SecureRandom> random, LongSupplier nanoTime, InstantSource clock)
            throws ConfigException {
        String[] parts = settings.token().split(",", -1);
        Map<String, String> options = new LinkedHashMap<>();
        for (int i = 1; i < parts.length; i++) {
            String[] pair = parts[i].split("=", -1);
            if (pair.length != 2 || options.put(pair[0], pair[1]) != null) {
                throw JwtTokenProvider.invalidOptions("invalid token option");
            }
        }
        return switch (parts[0]) {
            case "simple" -> new SimpleTokenProvider(random, nanoTime, settings.simpleTokenTtl());
            case "jwt" -> new JwtTokenProvider(options, clock);
            case "" -> new NopTokenProvider();
            default -> throw JwtTokenProvider.invalidOptions("unknown token type");
        };
    }

    /** Returns the error for login attempts if this provider cannot issue tokens, or null if it can. */
    default @Nullable ApiError checkCanIssue() {
        return null;
    }

    /** Returns the random token prefix to replicate; empty if members do not track tokens. */
    default String newPrefix() {
        return "";
    }

    /**
     * Returns the token for the client. Signing may take a millisecond or two.
     *
     * @param authRevision the auth revision at which the password was verified
     * @param replicatedToken the token passed to {@link #onLogin}
     */
    String issue(String user, long authRevision, String replicatedToken);

    /**
     * Returns the caller that a token identifies, or null if the token is invalid or expired.
     *
     * @param authRevision the current auth revision
     */
    @Nullable
    Caller verify(String token, long authRevision);

    /** Like {@link #verify}, but does not postpone the expiry of the token. */
    default @Nullable Caller peek(String token, long authRevision) {
        return verify(token, authRevision);
    }

    /** Returns the log index of the login that a token claims to come from, or 0. The value is not authenticated. */
    default long loginIndex(String token) {
        return 0;
    }

    /** Expires tokens or reloads keys. Call once per second, on a thread that may read files. */
    void maintain();

    /**
     * Rejects all logins. Selected by an empty {@code --auth-token}, for clusters that use only client certificates.
     */
    final class NopTokenProvider implements TokenProvider {
        @Override
        public ApiError checkCanIssue() {
            return ApiError.AUTH_FAILED;
        }

        @Override
        public String issue(String user, long authRevision, String replicatedToken) {
            throw new IllegalStateException("token authentication is disabled");
        }

        @Override
        public @Nullable Caller verify(String token, long authRevision) {
            return null;
        }

        @Override
        public void maintain() {}
    }
}
