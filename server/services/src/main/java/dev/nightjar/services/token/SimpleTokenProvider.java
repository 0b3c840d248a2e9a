/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import dev.nightjar.state.auth.Caller;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Issues random tokens such as {@code kXwQpOhzRtYbNmVa.1234}, which every member keeps in memory. Thread-safe.
 *
 * <p>A token expires when it has not been used for the TTL; each member tracks only the uses that it has seen. Tokens
 * carry no auth revision, so they always authenticate at the current one. A restart drops all tokens.
 */
final class SimpleTokenProvider implements TokenProvider {
    /** About 10 MB. At the limit the least recently used tokens are evicted, and their clients log in again. */
    static final int MAX_TOKENS = 50_000;

    /** Finding them takes milliseconds on the apply thread, which is too long for every login. */
    static final int EVICTED_TOKENS = 500;

    private static final Logger LOG = LoggerFactory.getLogger(SimpleTokenProvider.class);
    private static final String LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private static final int PREFIX_LENGTH = 16;

    private final Supplier<SecureRandom> random;
    private final LongSupplier nanoTime;
    private final long ttlNanos;
    private final Map<String, Session> sessions = new ConcurrentHashMap<>();
    private final AtomicBoolean warned = new AtomicBoolean();

    private static final class Session {
        private final String user;
        private volatile long lastUsedNanos;

        private Session(String user, long lastUsedNanos) {
            this.user = user;
            this.lastUsedNanos = lastUsedNanos;
        }
    }

    SimpleTokenProvider(Supplier<SecureRandom> random, LongSupplier nanoTime, Duration ttl) {
        this.random = random;
        this.nanoTime = nanoTime;
        this.ttlNanos = ttl.toNanos();
    }

    @Override
    public String newPrefix() {
        // Warn at the first login rather than at startup, where authentication may be disabled.
        if (!warned.getAndSet(true)) {
            LOG.warn("simple token is not cryptographically signed");
        }
        SecureRandom source = random.get();
        StringBuilder prefix = new StringBuilder(PREFIX_LENGTH);
        for (int i = 0; i < PREFIX_LENGTH; i++) {
            prefix.append(LETTERS.charAt(source.nextInt(LETTERS.length())));
        }
        return prefix.toString();
    }

    @Override
    public String issue(String user, long authRevision, String replicatedToken) {
        return replicatedToken;
    }

    @Override
    public void onLogin(String user, String token) {
        if (sessions.size() >= MAX_TOKENS) {
            long now = nanoTime.getAsLong();
            sessions.entrySet().stream()
                    .map(entry -> Map.entry(entry.getKey(), entry.getValue().lastUsedNanos - now))
                    .sorted(Map.Entry.comparingByValue())
                    .limit(EVICTED_TOKENS)
                    .forEach(oldest -> sessions.remove(oldest.getKey()));
        }
        sessions.put(token, new Session(user, nanoTime.getAsLong()));
    }

    @Override
    public void onUserInvalidated(String user) {
        sessions.values().removeIf(session -> session.user.equals(user));
    }

    @Override
    public void onAllInvalidated() {
        sessions.clear();
    }

    @Override
    public @Nullable Caller verify(String token, long authRevision) {
        return resolve(token, authRevision, true);
    }

    @Override
    public @Nullable Caller peek(String token, long authRevision) {
        return resolve(token, authRevision, false);
    }

    private @Nullable Caller resolve(String token, long authRevision, boolean renew) {
        Session session = sessions.get(token);
        long now = nanoTime.getAsLong();
        if (session == null || now - session.lastUsedNanos > ttlNanos) {
            return null;
        }
        if (renew) {
            session.lastUsedNanos = now;
        }
        return new Caller(session.user, authRevision);
    }

    @Override
    public long loginIndex(String token) {
        if (token.indexOf('.') != PREFIX_LENGTH) {
            return 0;
        }
        try {
            return Long.parseLong(token, PREFIX_LENGTH + 1, token.length(), 10);
        } catch (NumberFormatException e) {
            return 0;
        }
    }

    int size() {
        return sessions.size();
    }

    @Override
    public void maintain() {
        long now = nanoTime.getAsLong();
        sessions.values().removeIf(session -> now - session.lastUsedNanos > ttlNanos);
    }
}
