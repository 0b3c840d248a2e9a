/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.ChannelCredentials;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A cluster that somebody else runs. Scenarios write only under a random prefix, which is deleted afterwards.
 *
 * @param authorities host and port of each endpoint
 * @param login null if authentication is off
 */
public record RemoteTarget(
        String label,
        List<String> authorities,
        ChannelCredentials credentials,
        @Nullable Login login) implements Target {
    /** etcd's default, which servers before 3.6 do not report. */
    private static final long DEFAULT_QUOTA_BYTES = 2L << 30;

    /** About as much history as one scenario writes to a fast cluster. */
    private static final long MIN_FREE_BYTES = 1L << 30;

    private static final Metadata.Key<String> TOKEN = Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    public record Login(String user, String password) {
        @Override
        public String toString() {
            return user;
        }
    }

    @Override
    public boolean isLocal() {
        return false;
    }

    @Override
    public String version() throws IOException, InterruptedException {
        return "etcd API " + status(authenticate().getFirst()).getVersion() + ", remote, " + authorities.size()
                + (authorities.size() == 1 ? " endpoint" : " endpoints");
    }

    @Override
    public Cluster open(ClusterSpec spec) throws IOException, InterruptedException {
        List<Endpoint> endpoints = authenticate();
        for (Endpoint endpoint : endpoints) {
            StatusResponse status = status(endpoint);
            long quota = status.getDbSizeQuota() == 0 ? DEFAULT_QUOTA_BYTES : status.getDbSizeQuota();
            // A cluster that reaches its quota rejects the writes of all its clients.
            if (quota > 0 && quota - status.getDbSize() < Math.max(MIN_FREE_BYTES, quota / 2)) {
                throw new IOException(
                        endpoint.authority() + " uses " + (status.getDbSize() >> 20) + " of " + (quota >> 20)
                                + " MiB of its quota, but half of it and at least 1 GiB must be free; compact and defragment it, or raise --quota-backend-bytes");
            }
        }
        return new RemoteCluster(endpoints);
    }

    private List<Endpoint> authenticate() throws IOException, InterruptedException {
        Metadata headers = new Metadata();
        if (login != null) {
            AuthenticateRequest request = AuthenticateRequest.newBuilder()
                    .setName(login.user())
                    .setPassword(login.password())
                    .build();
            Endpoint first = new Endpoint(authorities.getFirst(), credentials, new Metadata());
            headers.put(
                    TOKEN,
                    call(first, client -> client.call(AuthGrpc.getAuthenticateMethod(), request))
                            .getToken());
        }
        return authorities.stream()
                .map(authority -> new Endpoint(authority, credentials, headers))
                .toList();
    }

    private static StatusResponse status(Endpoint endpoint) throws IOException, InterruptedException {
        return call(endpoint, Client::status);
    }

    private static <T> T call(Endpoint endpoint, Function<Client, CompletableFuture<T>> call)
            throws IOException, InterruptedException {
        try (Client client = new Client(endpoint)) {
            return Client.await(call.apply(client));
        } catch (StatusRuntimeException | IllegalStateException e) {
            throw new IOException(endpoint.authority() + ": " + e.getMessage(), e);
        }
    }

    private final class RemoteCluster extends Cluster {
        RemoteCluster(List<Endpoint> endpoints) {
            super(endpoints);
        }

        @Override
        public List<Member> members() {
            return List.of();
        }

        @Override
        void cleanUp() throws IOException {
            DeleteRangeRequest delete = DeleteRangeRequest.newBuilder()
                    .setKey(key(""))
                    .setRangeEnd(prefixEnd(key("")))
                    .build();
            boolean interrupted = Thread.interrupted();
            try {
                Endpoint endpoint = authenticate().getFirst(); // the token may have expired
                // Writes that were abandoned in flight can be applied after the first delete.
                long deleted;
                do {
                    deleted = call(endpoint, client -> client.call(KVGrpc.getDeleteRangeMethod(), delete))
                            .getDeleted();
                } while (deleted > 0);
            } catch (IOException | InterruptedException e) {
                interrupted |= e instanceof InterruptedException;
                throw new IOException("could not delete the keys with the prefix " + key("").toStringUtf8(), e);
            } finally {
                if (interrupted) {
                    Thread.currentThread().interrupt();
                }
            }
        }
    }
}
