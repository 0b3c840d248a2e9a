/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.auth.RequestPermissions;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.security.tls.CertificateNames;
import dev.nightjar.server.security.token.Credentials;
import dev.nightjar.server.security.token.Tokens;
import dev.nightjar.wire.RawCall;
import io.netty.handler.codec.http2.Http2Headers;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Tells who calls and what that one may do. Any thread. */
public final class Authority {
    /** What gateways add to the requests that they pass on. */
    private static final String GATEWAY_HEADER = "grpcgateway-accept";

    private final Registries registries;
    private final LongSupplier appliedIndex;
    private final AuthBarrier barrier;
    private final Tokens tokens;
    private final boolean certificates;

    /** @param certificates whether a client's certificate tells who it is, if it sends no token */
    public Authority(Node node, Tokens tokens, boolean certificates) {
        this.registries = node.registries();
        this.appliedIndex = () -> node.status().appliedIndex();
        this.barrier = AuthBarrier.of(node);
        this.tokens = tokens;
        this.certificates = certificates;
    }

    CallCredentials credentials(RawCall call, Http2Headers headers, AccessPolicy policy) {
        if (policy.need() == AccessPolicy.Need.IGNORED) {
            return new CallCredentials(tokens, appliedIndex, null, "");
        }
        String token = Credentials.token(
                text(headers, Credentials.TOKEN_HEADER), text(headers, Credentials.AUTHORIZATION_HEADER));
        // A gateway's own certificate says nothing of who is behind it.
        boolean counts = token == null && certificates && !headers.contains(GATEWAY_HEADER);
        String certified = counts ? CertificateNames.commonName(call.tlsSession()) : null;
        return new CallCredentials(tokens, appliedIndex, token, certified == null ? "" : certified);
    }

    private static @Nullable String text(Http2Headers headers, String name) {
        CharSequence value = headers.get(name);
        return value == null ? null : value.toString();
    }

    /** Whether authentication is on, as far as this member knows. */
    public boolean isEnabled() {
        return view().enabled();
    }

    public AuthView view() {
        return registries.auth().view();
    }

    RequestPermissions permissions(Caller caller) {
        return registries.permissions(caller);
    }

    RequestPermissions permissions(AuthView view, Caller caller) {
        return registries.permissions(view, caller);
    }

    AuthBarrier barrier() {
        return barrier;
    }
}
