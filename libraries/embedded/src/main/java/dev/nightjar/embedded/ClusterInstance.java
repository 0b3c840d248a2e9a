/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.ClusterHealth;
import dev.nightjar.Member;
import dev.nightjar.MemberStatus;
import dev.nightjar.Metric;
import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallTransport;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Login;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Router;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.remote.FailoverRouter;
import dev.nightjar.clientcore.store.RpcStore;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Implements {@link Nightjar.Builder#members}. Its store outlives the servers that the {@link MemberRunner} starts, and
 * behaves like the store of a remote client: requests are retried until their timeout, and streams resume. Thread-safe.
 */
final class ClusterInstance implements Nightjar {
    private final Path directory;
    private final MemberRunner runner;
    private final Rpc rpc;
    private final RpcStore store;

    private ClusterInstance(InstanceConfig config, Duration requestTimeout) {
        CallbackThreads threads = new CallbackThreads(Errors.SERVER_STOPPED);
        directory = config.directory();
        runner = new MemberRunner(config, threads, requestTimeout);
        rpc = new Rpc(new InstanceRouter(Credentials.NONE), threads, requestTimeout);
        store = new RpcStore(rpc);
    }

    static Nightjar start(InstanceConfig config, Duration startTimeout, Duration requestTimeout) {
        ClusterInstance instance = new ClusterInstance(config, requestTimeout);
        try {
            instance.runner.start(startTimeout);
            return instance;
        } catch (RuntimeException | Error e) {
            instance.close();
            throw e;
        }
    }

    private Optional<EmbeddedServer> member() {
        return Optional.ofNullable(runner.member());
    }

    EmbeddedServer requireMember() {
        EmbeddedServer member = runner.member();
        if (member == null) {
            throw new UnavailableException(runner.unavailableReason().orElse("this instance runs no member"), null);
        }
        return member;
    }

    @Override
    public List<URI> endpoints() {
        return member().map(Nightjar::endpoints).orElse(List.of());
    }

    @Override
    public List<URI> peerEndpoints() {
        return member().map(Nightjar::peerEndpoints).orElse(List.of());
    }

    @Override
    public Path dataDirectory() {
        return directory;
    }

    @Override
    public Store store() {
        return store;
    }

    @Override
    public Store store(String user, String password) {
        var router = new InstanceRouter(new Credentials.Password(user, password));
        return new RpcStore(new Rpc(router, rpc.threads(), rpc.timeout()));
    }

    @Override
    public Optional<String> unavailableReason() {
        return runner.unavailableReason();
    }

    @Override
    public Optional<ClusterHealth> clusterHealth() {
        return member().flatMap(Nightjar::clusterHealth);
    }

    @Override
    public List<Metric> metrics() {
        return member().map(Nightjar::metrics).orElse(List.of());
    }

    @Override
    public String memberId() {
        return requireMember().memberId();
    }

    @Override
    public boolean isLeader() {
        return member().map(Nightjar::isLeader).orElse(false);
    }

    @Override
    public List<Member> members() {
        return store.members();
    }

    @Override
    public List<MemberStatus> memberStatuses() {
        return AdminCalls.memberStatuses(rpc);
    }

    /** Adds a learner, because a listed member joins only a cluster that has a quorum without it. */
    @Override
    public List<Member> addMember(URI peerUrl) {
        var request =
                MemberAddRequest.newBuilder().addPeerURLs(peerUrl.toString()).setIsLearner(true);
        return RpcStore.toMembers(
                rpc.call(ClusterGrpc.getMemberAddMethod(), request.build()).getMembersList());
    }

    @Override
    public void removeMember(String id) {
        AdminCalls.removeMember(rpc, id);
    }

    @Override
    public void saveSnapshot(Path file) {
        SnapshotSaver.save(this, rpc, file);
    }

    @Override
    public CompletionStage<Void> stopped() {
        return runner.stopped().minimalCompletionStage();
    }

    @Override
    public void close() {
        runner.stop();
    }

    @Override
    public String toString() {
        return member().map(Object::toString).orElse("Nightjar[no member]");
    }

    /** Routes calls to the member in this JVM, or to the others while this instance is their client. */
    private final class InstanceRouter implements Router {
        private final InProcessRouter local;
        private final Login remoteLogin;

        InstanceRouter(Credentials credentials) {
            local = new InProcessRouter(() -> requireMember().server(), credentials);
            remoteLogin = new Login(credentials);
        }

        @Override
        public CallTransport route() {
            FailoverRouter client = runner.client();
            return client == null ? local.route() : new UserTransport(client.route(), remoteLogin);
        }

        @Override
        public boolean failsOver() {
            return true;
        }

        @Override
        public boolean isConnected() {
            return runner.unavailableReason().isEmpty();
        }

        @Override
        public long arrivingBytes() {
            FailoverRouter client = runner.client();
            return client == null ? 0 : client.arrivingBytes();
        }

        @Override
        public long compactedRevision() {
            EmbeddedServer member = runner.member();
            return member == null ? 0 : member.server().compactedRevision();
        }
    }

    /** Lets the stores of all users share one connection. */
    private record UserTransport(CallTransport connection, Login login) implements CallTransport {
        @Override
        public Call start(Request request, Map<String, String> headers) {
            return connection.start(request, headers);
        }
    }
}
