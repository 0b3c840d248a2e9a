/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** Extracts auth tokens from request headers. */
public final class AuthHeaders {
    /** The header that takes precedence. */
    public static final String TOKEN_HEADER = "token";

    /** The fallback header. */
    public static final String AUTHORIZATION_HEADER = "authorization";

    private static final String SCHEME = "Bearer ";
    private static final int FINGERPRINT_BYTES = 6;

    private AuthHeaders() {}

    /**
     * Returns the token of a request, or null if the request is anonymous.
     *
     * @param token the first value of {@link #TOKEN_HEADER}, or null
     * @param authorization the first value of {@link #AUTHORIZATION_HEADER}, or null
     */
    public static @Nullable String token(@Nullable String token, @Nullable String authorization) {
        String value = token != null ? token : authorization;
        return value != null && value.startsWith(SCHEME) ? value.substring(SCHEME.length()) : value;
    }

    /** Returns a short hash that identifies a token in log lines without revealing it. */
    public static String fingerprint(String token) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(token.getBytes(UTF_8));
            return HexFormat.of().formatHex(hash, 0, FINGERPRINT_BYTES);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-256 is not available", e);
        }
    }
}
