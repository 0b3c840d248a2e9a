/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.auth.RequestPermissions;
import dev.nightjar.server.security.CertificateNames;
import dev.nightjar.server.security.Credentials;
import dev.nightjar.server.security.Tokens;
import dev.nightjar.wire.RawCall;
import io.netty.handler.codec.http2.Http2Headers;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells who calls and what that one may do. Any thread. */
public final class Authority {
    private static final Logger LOG = LoggerFactory.getLogger(Authority.class);

    /** What gateways add to the requests that they pass on. */
    private static final String GATEWAY_HEADER = "grpcgateway-accept";

    private final Registries registries;
    private final Tokens tokens;
    private final boolean certificates;

    /** @param certificates whether a client's certificate tells who it is, if it sends no token */
    public Authority(Registries registries, Tokens tokens, boolean certificates) {
        this.registries = registries;
        this.tokens = tokens;
        this.certificates = certificates;
    }

    /** What a call has to show. A long call is asked again each time, as tokens end. */
    final class Identity {
        private final @Nullable String token;
        private final String certified;

        /** @param certified the name in the certificate, empty if that does not count */
        private Identity(@Nullable String token, String certified) {
            this.token = token;
            this.certified = certified;
        }

        private boolean isUser() {
            AuthView view = view();
            return !view.enabled() || (token == null ? !certified.isEmpty() : tokens.caller(token, view.revision()) != null);
        }

        /** Null if what it shows is not good, or not any more. */
        @Nullable
        Caller caller() {
            AuthView view = view();
            if (!view.enabled()) {
                return Caller.ANONYMOUS;
            }
            if (token == null) {
                return certified.isEmpty() ? Caller.ANONYMOUS : view.caller(certified);
            }
            Caller caller = tokens.caller(token, view.revision());
            if (caller == null) {
                LOG.atWarn()
                        .addKeyValue("token-fingerprint", Credentials.fingerprint(token))
                        .log("invalid auth token");
            }
            return caller;
        }
    }

    Identity identify(RawCall call, Http2Headers headers) {
        String token = Credentials.token(
                text(headers, Credentials.TOKEN_HEADER), text(headers, Credentials.AUTHORIZATION_HEADER));
        // A gateway's own certificate says nothing of who is behind it.
        boolean counts = token == null && certificates && !headers.contains(GATEWAY_HEADER);
        String certified = counts ? CertificateNames.commonName(call.tlsSession()) : null;
        return new Identity(token, certified == null ? "" : certified);
    }

    /** Marks the call's connection as authenticated if the call has valid credentials or needs none. */
    public void recognize(RawCall call, Http2Headers headers) {
        if (!call.isAuthenticated() && identify(call, headers).isUser()) {
            call.markAuthenticated();
        }
    }

    private static @Nullable String text(Http2Headers headers, String name) {
        CharSequence value = headers.get(name);
        return value == null ? null : value.toString();
    }

    AuthView view() {
        return registries.auth().view();
    }

    RequestPermissions permissions(Caller caller) {
        return registries.permissions(caller);
    }

    /** What a method asks of everybody who calls it, whatever the request. */
    enum Need {
        NOTHING,
        USER,
        ROOT
    }

    @Nullable
    ApiError check(Need need, Caller caller) {
        return switch (need) {
            case NOTHING -> null;
            case USER -> view().checkUser(caller);
            case ROOT -> view().checkRoot(caller);
        };
    }
}
