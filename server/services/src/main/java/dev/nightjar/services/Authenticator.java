/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.services.token.AuthHeaders;
import dev.nightjar.services.token.TokenProvider;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.RequestPermissions;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.ConnectionAccount;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.AsciiString;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Authenticates calls by token or client certificate, against this member's auth state. Thread-safe. */
public final class Authenticator {

    private static final Logger LOG = LoggerFactory.getLogger(Authenticator.class);
    /** Added by gRPC gateways to the requests that they forward. */
    private static final String GATEWAY_HEADER = "grpcgateway-accept";

    /** Marks a call that must not keep a simple token alive, such as the console's check of an idle login. */
    private static final AsciiString PASSIVE_HEADER = AsciiString.cached("nightjar-passive");

    /** Longer than a healthy cluster needs, shorter than the timeouts of clients. */
    private static final Duration BRIEF_TIMEOUT = Duration.ofSeconds(2);

    /** How long a call waits for a read barrier. */
    enum Wait {
        /** For calls that can be decided without a quorum; fails at once if there is no leader. */
        BRIEF,
        /** Up to the request timeout, also during an election. */
        FULL
    }

    private final Registries registries;
    private final RaftStatus raft;
    private final ReadBarrier readBarrier;
    private final TokenProvider tokens;
    private final boolean certificateAuth;
    private final @Nullable String rootToken;
    private final Map<EventLoop, PermissionMonitor> monitors = new ConcurrentHashMap<>();

    /**
     * @param certificateAuth whether a client certificate identifies a caller that sends no token
     * @param rootToken the test kit's secret, which acts like a certificate for {@code root}; null in production
     */
    public Authenticator(
            Registries registries,
            RaftStatus raft,
            ReadBarrier readBarrier,
            TokenProvider tokens,
            boolean certificateAuth,
            @Nullable String rootToken) {
        this.registries = registries;
        this.raft = raft;
        this.readBarrier = readBarrier;
        this.tokens = tokens;
        this.certificateAuth = certificateAuth;
        this.rootToken = rootToken;
    }

    CallCredentials credentials(RawCall call, Http2Headers headers, AccessPolicy policy) {
        if (policy.ignoresCredentials()) {
            return new CallCredentials(null, "", false);
        }
        String token = AuthHeaders.token(
                header(headers, AuthHeaders.TOKEN_HEADER), header(headers, AuthHeaders.AUTHORIZATION_HEADER));
        if (rootToken != null && rootToken.equals(token)) {
            return new CallCredentials(null, view().rootCaller().user(), false);
        }
        // A gateway's certificate does not identify the client behind it.
        boolean useCertificate = token == null && certificateAuth && !headers.contains(GATEWAY_HEADER);
        return new CallCredentials(
                token, useCertificate ? call.clientName() : "", token != null && headers.contains(PASSIVE_HEADER));
    }

    /** Returns the author of a call's writes if it has no user. Nothing that the client sends in the call affects it. */
    Author origin(RawCall call) {
        String commonName = certificateAuth ? call.clientName() : "";
        return commonName.isEmpty() ? Author.address(call.remoteAddress()) : Author.certificate(commonName);
    }

    private static @Nullable String header(Http2Headers headers, String name) {
        CharSequence value = headers.get(name);
        return value == null ? null : value.toString();
    }

    /** Returns whether authentication is enabled in this member's state. */
    public boolean isEnabled() {
        return view().enabled();
    }

    AuthView view() {
        return registries.auth().view();
    }

    PermissionMonitor monitor(EventLoop eventLoop) {
        return monitors.computeIfAbsent(eventLoop, loop -> new PermissionMonitor(loop, this::view));
    }

    RequestPermissions permissions(AuthView view, Caller caller) {
        return registries.permissions(view, caller);
    }

    /**
     * Waits for a read barrier, for a call whose authorization depends on entries that this member may not have applied.
     * Calls back on the event loop, possibly before returning, with null or the reason why the barrier failed.
     */
    void awaitBarrier(RawCall call, Wait wait, Consumer<@Nullable ApiError> callback) {
        if (wait == Wait.FULL || raft.hasLeader()) {
            Duration timeout = wait == Wait.FULL ? readBarrier.timeout() : BRIEF_TIMEOUT;
            readBarrier.await(call.eventLoop(), timeout, CallTasks.charged(call, callback));
        } else {
            callback.accept(ApiError.NO_LEADER);
        }
    }

    /** Charges a call's connection to the caller if the caller is a valid user or authentication is disabled. */
    static void markConnection(RawCall call, AuthView view, @Nullable Caller caller) {
        ConnectionAccount connection = call.memory().connection();
        if (caller != null
                && !connection.isAuthenticatedAs(caller.user())
                && view.checkUser(caller) == null
                && view.checkNotRevoked(caller) == null) {
            connection.markAuthenticated(caller.user());
        }
    }

    /**
     * The credentials of one call. Tokens expire and users change, so they are resolved at each use. Not thread-safe.
     */
    final class CallCredentials {
        private final @Nullable String token;
        private final String commonName;
        private final boolean passive;

        /** False once the member is known to have applied the login that issued the token. */
        private boolean ahead;

        /** Set once the token can never become valid, so that a forged signature is verified only once. */
        private boolean invalid;

        private boolean logged;

        /** @param commonName the name in the client certificate; empty if there is none or it is not used */
        CallCredentials(@Nullable String token, String commonName, boolean passive) {
            this.passive = passive;
            this.token = token;
            this.commonName = commonName;
            this.ahead = token != null;
        }

        boolean hasToken() {
            return token != null;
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

        /** Returns whether the token claims to come from a login that this member has not applied yet. */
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
            Caller caller = verify(presented, view);
            if (caller == null) {
                ahead = tokens.loginIndex(presented) > raft.status().appliedIndex();
                if (ahead) {
                    return null;
                }
                // The login may have been applied between the lookup and the read of the index.
                caller = tokens.loginIndex(presented) > 0 ? verify(presented, view) : null;
                invalid = caller == null;
            }
            // AuthEnable does not change the revision, but AuthDisable does.
            ahead = caller != null
                    && (view.enabled()
                            ? caller.authRevision() > view.revision()
                            : caller.authRevision() >= view.revision());
            return caller;
        }

        private @Nullable Caller verify(String presented, AuthView view) {
            return passive ? tokens.peek(presented, view.revision()) : tokens.verify(presented, view.revision());
        }

        /** Logs the rejection of the token, once per call. */
        void logInvalidToken() {
            if (token != null && !logged) {
                logged = true;
                LOG.atWarn()
                        .addKeyValue("token-fingerprint", AuthHeaders.fingerprint(token))
                        .log("invalid auth token");
            }
        }
    }
}
