/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** Tokens as requests carry them. Pure functions. */
public final class Credentials {
    /** The header that is looked at first. */
    public static final String TOKEN_HEADER = "token";

    /** The header that is looked at if the first is absent. */
    public static final String AUTHORIZATION_HEADER = "authorization";

    private static final String SCHEME = "Bearer ";
    private static final int FINGERPRINT_BYTES = 6;

    private Credentials() {}

    /**
     * The token of a request, null if it is anonymous.
     *
     * @param token first value of {@link #TOKEN_HEADER}, null without that header
     * @param authorization first value of {@link #AUTHORIZATION_HEADER}, null without that header
     */
    public static @Nullable String token(@Nullable String token, @Nullable String authorization) {
        String sent = token != null ? token : authorization;
        return sent != null && sent.startsWith(SCHEME) ? sent.substring(SCHEME.length()) : sent;
    }

    /** What stands for a token in log lines. */
    public static String fingerprint(String token) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(token.getBytes(UTF_8));
            return HexFormat.of().formatHex(hash, 0, FINGERPRINT_BYTES);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
