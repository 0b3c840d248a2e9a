/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.WaitLog;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.ClusterAdmin;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.join.MemberListPolicy.Decision;
import dev.nightjar.replication.join.MemberListPolicy.Remove;
import dev.nightjar.replication.join.MemberListPolicy.Report;
import dev.nightjar.replication.join.MemberListPolicy.Settled;
import dev.nightjar.replication.join.MemberListPolicy.Update;
import dev.nightjar.replication.join.MemberListPolicy.Wait;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.cluster.MemberRegistry;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the evidence for {@link MemberListPolicy} every second. Each member does so for its {@link Status}, and the
 * leader also carries out the decision. Thread-safe; its rounds run one at a time.
 */
public final class MemberListReconciler {
    private static final Logger LOG = LoggerFactory.getLogger(MemberListReconciler.class);

    private static final long ROUND_DELAY_MILLIS = 1000;
    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(2);

    /**
     * The result of the last round.
     *
     * @param pendingChange why the membership differs from the list, or an empty text
     */
    public record Status(int voters, int availableVoters, String pendingChange) {}

    private final long self;
    private final String url;
    private final Set<String> list;
    private final RaftStatus raft;
    private final MemberRegistry registry;
    private final ClusterAdmin cluster;
    private final PeerQueries queries;
    private final TaskRunner tasks;
    private final WaitLog waitLog = new WaitLog("the membership differs from the list of members");

    private volatile @Nullable Status status;

    // Confined to the rounds.
    private @Nullable MemberListPolicy lastEvidence;
    private long changedNanos;

    /** Starts to serve the queries of other members. */
    public MemberListReconciler(
            ServerConfig config,
            RaftStatus raft,
            MemberRegistry registry,
            ClusterAdmin cluster,
            PeerQueries queries,
            TaskRunner tasks) {
        this.self = raft.identity().memberId().value();
        this.url = config.peer().advertiseUrls().getFirst().toString();
        this.list = config.cluster().initial().members().values().stream()
                .flatMap(List::stream)
                .map(ServerUrl::toString)
                .collect(Collectors.toUnmodifiableSet());
        this.raft = raft;
        this.registry = registry;
        this.cluster = cluster;
        this.queries = queries;
        this.tasks = tasks;
        queries.serve(PeerQueries.Topic.MEMBER_LIST, (_, _) -> CompletableFuture.completedFuture(encode(ownReport())));
    }

    /** See {@link MemberListPolicy#admits}. */
    public boolean admits(List<String> urls) {
        return MemberListPolicy.admits(list, registry.removed().values(), urls);
    }

    /** Rejects a list of nothing but new members, which cannot find this cluster, unless this member has moved there. */
    public void requireListedMember() throws BootstrapException {
        List<String> urls = registry.withoutReplicas().stream()
                .flatMap(member -> member.getPeerURLsList().stream())
                .toList();
        if (!list.contains(url) && !urls.isEmpty() && Collections.disjoint(urls, list)) {
            throw new BootstrapException("the list has none of the members " + urls + ", so the listed instances"
                    + " could form a second cluster. Keep one of the members in the list until the others have joined."
                    + " If this host was renamed, start it once DNS has its new name, or set its own entry as self");
        }
    }

    /**
     * Rejects a cluster of one that has moved into a longer list. Each listed instance might have a copy of its
     * directory, and would be a cluster of its own. Call it once the membership is current.
     */
    public void requireSoleMemberUnmoved() throws BootstrapException {
        List<Member> members = registry.withoutReplicas();
        if (members.size() == 1
                && list.size() > 1
                && !members.getFirst().getPeerURLsList().contains(url)) {
            throw new BootstrapException("this directory has the data of a cluster whose only member is "
                    + members.getFirst().getPeerURLsList() + ". To move that member to " + url
                    + ", first list only this member, and then extend the list");
        }
    }

    /** Call it once, when the membership is current. */
    public void start() {
        tasks.execute(this::runRound);
    }

    /** Returns null until the first round has ended. */
    public @Nullable Status status() {
        return status;
    }

    private void runRound() {
        if (tasks.isClosed()) {
            return;
        }
        try {
            MemberListPolicy evidence = collect();
            if (!evidence.equals(lastEvidence)) {
                lastEvidence = evidence;
                changedNanos = System.nanoTime();
            }
            Duration unchangedFor = Duration.ofNanos(System.nanoTime() - changedNanos);
            Decision decision = evidence.decide(unchangedFor);
            status = new Status(evidence.voters(), evidence.availableVoters(), describe(decision));
            if (raft.status().isLeader()) {
                carryOut(decision, unchangedFor);
            }
        } finally {
            tasks.executeAfter(ROUND_DELAY_MILLIS, this::runRound);
        }
    }

    private MemberListPolicy collect() {
        List<Member> members = registry.withoutReplicas();
        Map<Long, CompletableFuture<ByteBuffer>> responses = new HashMap<>();
        for (Member member : members) {
            if (member.getID() != self) {
                var id = new MemberId(member.getID());
                responses.put(
                        member.getID(),
                        queries.send(id, PeerQueries.Topic.MEMBER_LIST, ByteBuffer.allocate(0), QUERY_TIMEOUT));
            }
        }
        Map<Long, Report> reports = new HashMap<>(Map.of(self, ownReport()));
        responses.forEach((id, response) -> {
            Optional<ByteBuffer> bytes = response.thenApply(Optional::of)
                    .exceptionally(_ -> Optional.empty())
                    .join();
            bytes.ifPresent(report -> reports.put(id, decode(report)));
        });
        Set<Long> connected = responses.keySet().stream()
                .filter(id -> cluster.connectedSinceNanos().applyAsLong(new MemberId(id)) != 0)
                .collect(Collectors.toUnmodifiableSet());
        return new MemberListPolicy(self, members, Map.copyOf(reports), connected, registry.blockedUrls());
    }

    private Report ownReport() {
        return new Report(url, list, !raft.isLearner() && raft.hasLeader() && raft.storageFault() == null);
    }

    private static ByteBuffer encode(Report report) {
        return StandardCharsets.UTF_8.encode(
                report.votes() + " " + report.url() + " " + String.join(" ", report.list()));
    }

    private static Report decode(ByteBuffer response) {
        List<String> words =
                List.of(StandardCharsets.UTF_8.decode(response).toString().split(" ", -1));
        return new Report(
                words.get(1), Set.copyOf(words.subList(2, words.size())), Boolean.parseBoolean(words.getFirst()));
    }

    private static String describe(Decision decision) {
        return switch (decision) {
            case Settled() -> "";
            case Wait(String reason) -> reason;
            case Update(long member, String to) -> "member " + new MemberId(member) + " is moving to " + to;
            case Remove(long member) -> "member " + new MemberId(member) + " is not listed, and is being removed";
        };
    }

    private void carryOut(Decision decision, Duration unchangedFor) {
        switch (decision) {
            case Settled() -> {}
            case Wait(String reason) -> {
                if (unchangedFor.compareTo(MemberListPolicy.SETTLE_TIME) >= 0) {
                    waitLog.report(reason);
                }
            }
            case Update(long member, String to) ->
                change(
                        decision,
                        MemberChange.Kind.UPDATE,
                        Member.newBuilder().setID(member).addPeerURLs(to));
            case Remove(long member) ->
                change(decision, MemberChange.Kind.REMOVE, Member.newBuilder().setID(member));
        }
    }

    private void change(Decision decision, MemberChange.Kind kind, Member.Builder member) {
        LOG.atInfo().addKeyValue("change", describe(decision)).log("applying the list of members");
        ApiError error = cluster.changeAutomatically(new MemberChange(kind, member.build(), 0));
        if (error != null) {
            waitLog.report(describe(decision) + ": " + error.text());
        }
    }
}
