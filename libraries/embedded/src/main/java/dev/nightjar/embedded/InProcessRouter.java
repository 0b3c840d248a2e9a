/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallTransport;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Login;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Router;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.grpc.Status;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Routes calls to the gRPC handlers of a server in this JVM, without a socket. Thread-safe. */
public final class InProcessRouter implements Router {
    private final Supplier<NightjarServer> server;
    private final Login login;

    /** @param server supplies the target of each call, or throws {@link UnavailableException} */
    public InProcessRouter(Supplier<NightjarServer> server, Credentials credentials) {
        this.server = server;
        login = new Login(credentials);
    }

    @Override
    public CallTransport route() {
        try {
            return new InProcessTransport(server.get().inProcess(), login);
        } catch (UnavailableException e) {
            throw new RpcException(Status.UNAVAILABLE.withDescription(e.getMessage()), false);
        }
    }

    @Override
    public long compactedRevision() {
        return server.get().compactedRevision();
    }

    private record InProcessTransport(InProcessChannel channel, Login login) implements CallTransport {
        @Override
        public Call start(Request request, Map<String, String> headers) {
            return new InProcessCall(channel.call(request.method(), headers, request.message()));
        }
    }

    private record InProcessCall(InProcessResponses responses) implements Call {
        @Override
        public void onChange(Runnable listener) {
            responses.onChange(listener);
        }

        @Override
        public byte @Nullable [] poll() {
            return responses.poll();
        }

        @Override
        public @Nullable Status status() {
            return responses.status();
        }

        @Override
        public boolean wasSent() {
            return true;
        }

        @Override
        public void setPaused(boolean paused) {
            responses.setPaused(paused);
        }

        @Override
        public void cancel() {
            responses.cancel();
        }
    }
}
