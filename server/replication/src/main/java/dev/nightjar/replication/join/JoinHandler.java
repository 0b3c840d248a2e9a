/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.JoinClient;
import dev.nightjar.bootstrap.JoinProtocol;
import dev.nightjar.bootstrap.JoinProtocol.Request;
import dev.nightjar.bootstrap.MemberIds;
import dev.nightjar.bootstrap.MembersClient;
import dev.nightjar.bootstrap.PeerState;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.ClusterAdmin;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the {@link JoinProtocol} on a running member. The leader adds an empty member as a learner with a new ID, after it
 * has removed the entry with the same peer URLs, unless {@link JoinPolicy} refuses. Thread-safe.
 *
 * <p>A member that is paused or cut off looks like one that is lost. An entry is therefore replaced only if the leader
 * finds the requesting process at that entry's URL.
 */
public final class JoinHandler {
    private static final Logger LOG = LoggerFactory.getLogger(JoinHandler.class);

    /** Bounds memory: a waiting probe retains its HTTP request even after the client has disconnected. */
    private static final int MAX_WAITING_PROBES = 128;

    private final ServerConfig config;
    private final RaftStatus raft;
    private final Registries registries;
    private final Supplier<FrameInfo> applied;
    private final ReadBarrier barrier;
    private final ClusterAdmin cluster;
    private final JoinClient client;
    private final Executor tasks;
    private final Predicate<List<String>> isListed;
    private final Semaphore probes = new Semaphore(MAX_WAITING_PROBES);
    private final Semaphore joins = new Semaphore(1);

    /** @param isListed whether the list of members lets a new member join at these peer URLs */
    public JoinHandler(
            ServerConfig config,
            RaftStatus raft,
            Registries registries,
            Supplier<FrameInfo> applied,
            ReadBarrier barrier,
            ClusterAdmin cluster,
            JoinClient client,
            Executor tasks,
            Predicate<List<String>> isListed) {
        this.config = config;
        this.raft = raft;
        this.registries = registries;
        this.applied = applied;
        this.barrier = barrier;
        this.cluster = cluster;
        this.client = client;
        this.tasks = tasks;
        this.isListed = isListed;
    }

    /** Returns a handler that passes all other requests to {@code next}, which must serve {@code /members} on any thread. */
    public HttpHandler before(HttpHandler next) {
        return exchange -> {
            if (exchange.method().equals("POST") && exchange.path().equals(JoinProtocol.JOIN)) {
                serveJoin(exchange);
            } else if (exchange.target().startsWith(JoinProtocol.PROBE)) {
                serveProbe(exchange, next);
            } else {
                next.handle(exchange);
            }
        };
    }

    private void serveProbe(HttpExchange exchange, HttpHandler members) {
        if (!raft.hasLeader() || !probes.tryAcquire()) {
            respondToProbe(exchange, members);
            return;
        }
        barrier.await(Runnable::run, JoinClient.PROBE_TIMEOUT, error -> {
            probes.release();
            MemberId leader = raft.status().leader();
            if (error == null && leader != null) {
                exchange.setResponseHeader(JoinProtocol.LEADER, leader.toString());
            }
            respondToProbe(exchange, members);
        });
    }

    private void respondToProbe(HttpExchange exchange, HttpHandler members) {
        String sender = exchange.target().substring(JoinProtocol.PROBE.length());
        boolean removed = registries.members().removed().keySet().stream()
                .map(Long::toHexString)
                .anyMatch(sender::equals);
        exchange.setResponseHeader(
                JoinProtocol.MEMBER, raft.identity().memberId().toString());
        exchange.setResponseHeader(JoinProtocol.REMOVED, Boolean.toString(removed));
        FrameInfo state = applied.get();
        exchange.setResponseHeader(
                JoinProtocol.APPLIED,
                JoinProtocol.encodeApplied(registries.epochs().timeline().toHistory(state)));
        members.handle(exchange);
    }

    private void serveJoin(HttpExchange exchange) {
        boolean certified = exchange.tlsSession() != null
                && JoinProtocol.requiresCertificate(config.peer().tls());
        Request request;
        try {
            authorize(certified);
            request = Request.decode(exchange.query());
            require(joins.tryAcquire(), "another member is joining");
        } catch (BootstrapException e) {
            refuse(exchange, e);
            return;
        }
        tasks.execute(() -> {
            try {
                JoinProtocol.respond(
                        exchange, MembersClient.OK, admit(request, certified).toString(), Map.of());
            } catch (BootstrapException e) {
                refuse(exchange, e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                refuse(exchange, new BootstrapException(ApiError.STOPPED.text(), e));
            } finally {
                joins.release();
            }
        });
    }

    private static void refuse(HttpExchange exchange, BootstrapException reason) {
        JoinProtocol.respond(exchange, 412, reason.getMessage() + "\n", Map.of());
    }

    /**
     * Allows a join without a peer certificate only if any client of this cluster could change the membership anyway.
     */
    private void authorize(boolean certified) throws BootstrapException {
        boolean open = config.cluster().isAuto()
                && !JoinProtocol.requiresCertificate(config.peer().tls())
                && !JoinProtocol.requiresClientCredentials(config)
                && !registries.auth().view().enabled();
        require(
                certified || open,
                "joining needs a peer certificate (--peer-trusted-ca-file), unless all members have"
                        + " --initial-cluster-state=auto and use neither authentication nor client certificates");
    }

    private MemberId admit(Request request, boolean certified) throws BootstrapException, InterruptedException {
        require(request.clusterId() == raft.identity().clusterId(), "cluster ID mismatch");
        // Without --initial-cluster-state=auto, a member ignores its own token once it has data, so that token may be
        // wrong.
        require(
                !config.cluster().isAuto()
                        || request.token().equals(config.cluster().initial().token()),
                "the joining member has a different --initial-cluster-token");
        CompletableFuture<Boolean> current = new CompletableFuture<>();
        barrier.await(Runnable::run, error -> current.complete(error == null));
        require(current.join() && raft.status().isLeader(), ApiError.NOT_LEADER.text());
        authorize(certified);

        Map<ServerUrl, PeerState> states = client.probe(request.urls(), null);
        // After the probe, during which the old member may reconnect.
        Member old = policy().findEntryToReplace(request);
        // Embedded instances look for the first words.
        require(
                old != null || request.replica() || isListed.test(ServerUrl.toStrings(request.urls())),
                "this member was removed from the cluster, and joins again once it is in the leader's list of members");
        requireSenderAtItsUrls(request, states);
        if (old != null) {
            change(new MemberChange(MemberChange.Kind.REMOVE, old, 0));
            var _ = policy().findEntryToReplace(request); // an operator may have removed it first
        }
        MemberId id = MemberIds.memberId(request.urls(), UUID.randomUUID().toString());
        ServerConfig.Reconfig limits = config.cluster().reconfig();
        // A returning member is exempt from the learner limit, so that a learner that is never promoted cannot block
        // it.
        boolean returns = registries.members().removed().values().stream().anyMatch(request::sharesUrlWith);
        long maxLearners = returns ? Long.MAX_VALUE : limits.maxLearners();
        change(
                request.replica()
                        ? new MemberChange(
                                MemberChange.Kind.ADD_REPLICA, request.toLearner(id), limits.maxReadReplicas())
                        : new MemberChange(MemberChange.Kind.ADD, request.toLearner(id), maxLearners));
        LOG.atInfo()
                .addKeyValue("name", request.name())
                .addKeyValue("added-peer-id", id.toString())
                .addKeyValue("replaced-peer-id", old == null ? "" : Long.toHexString(old.getID()))
                .log("admitted an empty member");
        return id;
    }

    private JoinPolicy policy() {
        MemberRegistry members = registries.members();
        return new JoinPolicy(
                members.all(),
                members.blockedUrls(),
                members::isReplica,
                id -> id == raft.identity().memberId().value()
                        || cluster.connectedSinceNanos().applyAsLong(new MemberId(id)) != 0);
    }

    private static void requireSenderAtItsUrls(Request request, Map<ServerUrl, PeerState> states)
            throws BootstrapException {
        for (ServerUrl url : request.urls()) {
            switch (Objects.requireNonNull(states.get(url))) {
                case PeerState.Empty empty when empty.nonce().equals(request.nonce()) -> {}
                case PeerState.Empty _, PeerState.Quorum _ ->
                    throw new BootstrapException("a process other than the joining member responds at " + url);
                case PeerState other ->
                    throw new BootstrapException(
                            "the leader cannot verify the joining member: " + url + " " + other.describe());
            }
        }
    }

    private void change(MemberChange change) throws BootstrapException {
        ApiError error = cluster.changeAutomatically(change);
        if (error != null) {
            throw new BootstrapException(error.text());
        }
    }

    private static void require(boolean condition, String reason) throws BootstrapException {
        if (!condition) {
            throw new BootstrapException(reason);
        }
    }
}
