/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.server.security.token.Credentials;
import dev.nightjar.server.security.token.Tokens;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The credentials of one call. Tokens expire and users change, so they are resolved at each use. Not thread-safe. */
final class CallCredentials {
    private static final Logger LOG = LoggerFactory.getLogger(CallCredentials.class);

    private final Tokens tokens;
    private final LongSupplier appliedIndex;
    private final @Nullable String token;
    private final String commonName;

    /** False once the member is known to have applied the login that issued the token. */
    private boolean ahead;

    /** Set once the token can never become valid, so that a forged signature is verified only once. */
    private boolean invalid;

    private boolean logged;

    /** @param commonName the name in the client certificate, empty if there is none or it does not count */
    CallCredentials(Tokens tokens, LongSupplier appliedIndex, @Nullable String token, String commonName) {
        this.tokens = tokens;
        this.appliedIndex = appliedIndex;
        this.token = token;
        this.commonName = commonName;
        this.ahead = token != null;
    }

    /** Returns null if the token is not valid. */
    @Nullable
    Caller caller(AuthView view) {
        if (!view.enabled()) {
            return Caller.ANONYMOUS;
        }
        if (token == null) {
            return commonName.isEmpty() ? Caller.ANONYMOUS : view.caller(commonName);
        }
        return resolve(token, view);
    }

    /** Whether the token claims to come from a login that this member has not applied yet. */
    boolean isAhead(AuthView view) {
        if (ahead && token != null) {
            var _ = resolve(token, view);
        }
        return ahead;
    }

    private @Nullable Caller resolve(String presented, AuthView view) {
        if (invalid) {
            return null;
        }
        Caller caller = tokens.caller(presented, view.revision());
        if (caller == null) {
            ahead = tokens.loginIndex(presented) > appliedIndex.getAsLong();
            if (ahead) {
                return null;
            }
            // The login may have been applied between the lookup and the read of the index.
            caller = tokens.loginIndex(presented) > 0 ? tokens.caller(presented, view.revision()) : null;
            invalid = caller == null;
        }
        // AuthEnable does not change the revision, but AuthDisable does.
        ahead = caller != null
                && (view.enabled()
                        ? caller.authRevision() > view.revision()
                        : caller.authRevision() >= view.revision());
        return caller;
    }

    /** Logs that the token was refused, once for each call. */
    void logInvalidToken() {
        if (token != null && !logged) {
            logged = true;
            LOG.atWarn()
                    .addKeyValue("token-fingerprint", Credentials.fingerprint(token))
                    .log("invalid auth token");
        }
    }

    int tokenLength() {
        return token == null ? 0 : token.length();
    }
}
