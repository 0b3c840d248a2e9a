/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.nimbusds.jose.JOSEObjectType;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.util.Base64URL;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import dev.nightjar.base.GoDuration;
import dev.nightjar.config.ConfigException;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Caller;
import java.io.IOException;
import java.nio.file.Path;
import java.text.ParseException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Base64;
import java.util.Date;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Issues and verifies JSON Web Tokens. Thread-safe.
 *
 * <p>Members do not track issued tokens. A token is valid until it expires or
 * {@link dev.nightjar.state.auth.AuthView#checkNotRevoked} rejects it, and it gives access to keys only while its auth
 * revision is current.
 *
 * <p>Verifying a signature takes up to a millisecond, so verified tokens are cached until the keys change.
 */
final class JwtTokenProvider implements TokenProvider {
    /** An entry takes about 1 KB. The cache is cleared when it is full. */
    static final int MAX_CACHED_TOKENS = 10_000;

    private static final Logger LOG = LoggerFactory.getLogger(JwtTokenProvider.class);
    private static final String USER_CLAIM = "username";
    private static final String REVISION_CLAIM = "revision";

    private static final Set<String> OPTIONS = Set.of("sign-method", "pub-key", "priv-key", "ttl");
    private static final Duration DEFAULT_TTL = Duration.ofMinutes(5);

    private final JwtAlgorithm algorithm;

    /** Null to derive the public key from the private key. */
    private final @Nullable Path publicKeyFile;

    /** The signing key or secret; null to only verify tokens. */
    private final @Nullable Path privateKeyFile;

    private final Duration ttl;
    private final InstantSource clock;
    private volatile KeyState keyState;
    /** Suppresses repeated log lines. Accessed only by {@link #maintain}. */
    private @Nullable String lastReloadError;

    /** The claims of a token with a valid signature. */
    private record Claims(Caller caller, Instant notBefore, Instant expires) {}

    private record KeyState(JwtKeys keys, Map<String, Claims> verified) {
        KeyState(JwtKeys keys) {
            this(keys, new ConcurrentHashMap<>());
        }
    }

    /** Creates a provider from the options of {@code --auth-token=jwt,…}. */
    JwtTokenProvider(Map<String, String> options, InstantSource clock) throws ConfigException {
        Set<String> unknown = new TreeSet<>(options.keySet());
        unknown.removeAll(OPTIONS);
        if (!unknown.isEmpty()) {
            LOG.atWarn().addKeyValue("keys", unknown).log("unknown JWT options");
        }
        JwtAlgorithm selected = JwtAlgorithm.of(options.getOrDefault("sign-method", ""));
        if (selected == null) {
            throw invalidOptions("auth: invalid auth signature method");
        }
        this.algorithm = selected;
        this.publicKeyFile = path(options.get("pub-key"));
        this.privateKeyFile = path(options.get("priv-key"));
        this.ttl = parseTtl(options.getOrDefault("ttl", ""));
        this.clock = clock;
        try {
            this.keyState = new KeyState(JwtKeys.read(algorithm, publicKeyFile, privateKeyFile));
        } catch (IOException e) {
            throw invalidOptions(e.toString());
        }
    }

    private static @Nullable Path path(@Nullable String text) {
        return text == null || text.isEmpty() ? null : Path.of(text);
    }

    private static Duration parseTtl(String text) throws ConfigException {
        try {
            return text.isEmpty() ? DEFAULT_TTL : GoDuration.parse(text);
        } catch (IllegalArgumentException e) {
            throw invalidOptions("ttl: parse error");
        }
    }

    /** Logs the reason and returns the generic error that etcd reports. */
    static ConfigException invalidOptions(String reason) {
        LOG.atError().addKeyValue("error", reason).log("invalid --auth-token options");
        return new ConfigException("auth: invalid auth options");
    }

    @Override
    public @Nullable ApiError checkCanIssue() {
        return keyState.keys.canSign() ? null : ApiError.VERIFY_ONLY_KEY;
    }

    @Override
    public String issue(String user, long authRevision, String replicatedToken) {
        JWSHeader header = new JWSHeader.Builder(JWSAlgorithm.parse(algorithm.label()))
                .type(JOSEObjectType.JWT)
                .build();
        JWTClaimsSet claims = new JWTClaimsSet.Builder()
                .claim(USER_CLAIM, user)
                .claim(REVISION_CLAIM, authRevision)
                .expirationTime(Date.from(clock.instant().plus(ttl)))
                .build();
        byte[] input = new SignedJWT(header, claims).getSigningInput();
        return new String(input, US_ASCII) + "." + Base64URL.encode(keyState.keys.sign(input));
    }

    @Override
    public @Nullable Caller verify(String token, long authRevision) {
        KeyState state = keyState;
        Claims cached = state.verified.get(token);
        if (cached == null) {
            cached = parseAndVerify(token, state.keys);
            if (cached == null) {
                return null;
            }
            if (state.verified.size() >= MAX_CACHED_TOKENS) {
                state.verified.clear();
            }
            state.verified.put(token, cached);
        }
        Instant now = clock.instant();
        return now.isBefore(cached.notBefore) || !now.isBefore(cached.expires) ? null : cached.caller;
    }

    private @Nullable Claims parseAndVerify(String token, JwtKeys keys) {
        try {
            SignedJWT jwt = SignedJWT.parse(token);
            // The token's algorithm header is untrusted: it must match the configured one and never selects it.
            if (!jwt.getHeader().getAlgorithm().getName().equals(algorithm.label())
                    || !keys.verify(jwt.getSigningInput(), decode(jwt.getSignature()))) {
                return null;
            }
            JWTClaimsSet claims = jwt.getJWTClaimsSet();
            if (claims.getClaim(USER_CLAIM) instanceof String user
                    && claims.getClaim(REVISION_CLAIM) instanceof Number revision
                    && revision.longValue() >= 0) {
                Date notBefore = claims.getNotBeforeTime();
                Date expires = claims.getExpirationTime();
                return new Claims(
                        new Caller(user, revision.longValue()),
                        notBefore == null ? Instant.MIN : notBefore.toInstant(),
                        expires == null ? Instant.MAX : expires.toInstant());
            }
            return null;
        } catch (ParseException | IllegalArgumentException e) {
            return null;
        }
    }

    /** Decodes strictly. The library's decoder skips invalid characters, and JWS forbids padding. */
    private static byte[] decode(Base64URL text) {
        String signature = text.toString();
        if (signature.endsWith("=")) {
            throw new IllegalArgumentException("padding");
        }
        return Base64.getUrlDecoder().decode(signature);
    }

    /** Reloads changed key files. Invalid files may be partially written, so the old keys stay in use. */
    @Override
    public void maintain() {
        String error = null;
        try {
            JwtKeys reloaded = keyState.keys.reload(publicKeyFile, privateKeyFile);
            if (reloaded != keyState.keys) {
                keyState = new KeyState(reloaded);
                LOG.info("reloaded JWT keys");
            }
        } catch (IOException | ConfigException e) {
            error = e.toString();
            if (!error.equals(lastReloadError)) {
                LOG.atWarn().addKeyValue("error", error).log("failed to reload JWT keys");
            }
        }
        lastReloadError = error;
    }
}
