/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.nimbusds.jose.JOSEObjectType;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.util.Base64URL;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.server.config.ConfigException;
import java.io.IOException;
import java.text.ParseException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Base64;
import java.util.Date;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Signed tokens that say themselves whose they are. Any thread. The members remember nothing of them: a token is good
 * until it runs out or {@link dev.nightjar.core.auth.AuthView#checkNotRevoked} refuses it, and opens keys until the
 * auth revision in it is old.
 *
 * <p>To check a signature takes up to a millisecond, too long for each request, so tokens that were good are known for
 * as long as the keys stay.
 */
final class JwtTokens implements Tokens {
    /** Good tokens that are known, a kilobyte each; then all are checked again. */
    static final int MOST_KNOWN = 10_000;

    private static final Logger LOG = LoggerFactory.getLogger(JwtTokens.class);
    private static final String USER = "username";
    private static final String REVISION = "revision";

    private final JwtSettings settings;
    private final InstantSource clock;
    private volatile Checker checker;
    /** Only {@link #maintain} has to do with it, so that one trouble is one line. */
    private @Nullable String lastTrouble;

    /** What a token says. */
    private record Content(Caller caller, Instant notBefore, Instant expires) {}

    private record Checker(JwtKeys keys, Map<String, Content> known) {
        Checker(JwtKeys keys) {
            this(keys, new ConcurrentHashMap<>());
        }
    }

    JwtTokens(JwtSettings settings, InstantSource clock) throws ConfigException {
        this.settings = settings;
        this.clock = clock;
        try {
            this.checker = new Checker(JwtKeys.read(settings));
        } catch (IOException e) {
            throw JwtSettings.invalid(e.toString());
        }
    }

    @Override
    public @Nullable ApiError refusal() {
        return checker.keys.canSign() ? null : ApiError.VERIFY_ONLY_KEY;
    }

    @Override
    public String newPrefix() {
        return "";
    }

    @Override
    public String issue(String user, long authRevision, String logged) {
        JWSHeader header = new JWSHeader.Builder(
                        JWSAlgorithm.parse(settings.algorithm().label()))
                .type(JOSEObjectType.JWT)
                .build();
        JWTClaimsSet claims = new JWTClaimsSet.Builder()
                .claim(USER, user)
                .claim(REVISION, authRevision)
                .expirationTime(Date.from(clock.instant().plus(settings.ttl())))
                .build();
        byte[] input = new SignedJWT(header, claims).getSigningInput();
        return new String(input, US_ASCII) + "." + Base64URL.encode(checker.keys.sign(input));
    }

    @Override
    public @Nullable Caller caller(String token, long authRevision) {
        Checker checking = checker;
        Content content = checking.known.get(token);
        if (content == null) {
            content = read(token, checking.keys);
            if (content == null) {
                return null;
            }
            if (checking.known.size() >= MOST_KNOWN) {
                checking.known.clear();
            }
            checking.known.put(token, content);
        }
        Instant now = clock.instant();
        return now.isBefore(content.notBefore) || !now.isBefore(content.expires) ? null : content.caller;
    }

    private @Nullable Content read(String token, JwtKeys keys) {
        try {
            SignedJWT jwt = SignedJWT.parse(token);
            // What the token says of its algorithm is compared, never followed.
            if (!jwt.getHeader()
                            .getAlgorithm()
                            .getName()
                            .equals(settings.algorithm().label())
                    || !keys.verify(jwt.getSigningInput(), decode(jwt.getSignature()))) {
                return null;
            }
            JWTClaimsSet claims = jwt.getJWTClaimsSet();
            if (claims.getClaim(USER) instanceof String user
                    && claims.getClaim(REVISION) instanceof Number revision
                    && revision.longValue() >= 0) {
                Date notBefore = claims.getNotBeforeTime();
                Date expires = claims.getExpirationTime();
                return new Content(
                        new Caller(user, revision.longValue()),
                        notBefore == null ? Instant.MIN : notBefore.toInstant(),
                        expires == null ? Instant.MAX : expires.toInstant());
            }
            return null;
        } catch (ParseException | IllegalArgumentException e) {
            return null;
        }
    }

    /** Unlike the library's, it skips nothing that does not belong there; signed tokens have no padding. */
    private static byte[] decode(Base64URL text) {
        String signature = text.toString();
        if (signature.endsWith("=")) {
            throw new IllegalArgumentException("padding");
        }
        return Base64.getUrlDecoder().decode(signature);
    }

    /** Goes on with the old keys as long as the new ones are of no use, for they may be half written. */
    @Override
    public void maintain() {
        String trouble = null;
        try {
            JwtKeys now = checker.keys.readAgain(settings);
            if (now != checker.keys) {
                checker = new Checker(now);
                LOG.info("reloaded the keys of JWT");
            }
        } catch (IOException | ConfigException e) {
            trouble = e.toString();
            if (!trouble.equals(lastTrouble)) {
                LOG.atWarn().addKeyValue("error", trouble).log("failed to reload the keys of JWT");
            }
        }
        lastTrouble = trouble;
    }
}
