/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.History;
import dev.nightjar.state.cluster.MemberRegistry;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the history with which this member began with those of its peers, as {@link HistoryPolicy} decides. It probes
 * all peers once before the election. Afterwards it probes only those that are not members: the ones in {@code
 * --initial-cluster} until they respond, and the ones that connect and know this member. Its tasks run one at a time.
 */
public final class PeerComparison {
    private static final Logger LOG = LoggerFactory.getLogger(PeerComparison.class);

    private static final long TICK_MILLIS = 250;

    /** The delay between probes grows to this many ticks, because stale flags may name a peer for ever. */
    private static final int MAX_DELAY_TICKS = 40;

    private final HistoryPolicy policy;
    private final MemberId self;
    private final MemberRegistry registry;
    private final Supplier<Set<ServerUrl>> strangers;
    private final JoinClient client;
    private final TaskRunner tasks;
    private final Consumer<Outdated> stop;

    /** The listed peers that are not known to be members, and have not responded. */
    private final Set<ServerUrl> silent;

    private final CompletableFuture<Map<ServerUrl, PeerState>> firstProbe;

    /**
     * Sends the first probes.
     *
     * @param listed the peer URLs of the other members in {@code --initial-cluster}
     * @param strangers returns the URLs of the callers since the last call that know this member, but are unknown to it
     */
    public PeerComparison(
            HistoryPolicy policy,
            MemberId self,
            List<ServerUrl> listed,
            MemberRegistry registry,
            Supplier<Set<ServerUrl>> strangers,
            JoinClient client,
            TaskRunner tasks,
            Consumer<Outdated> stop) {
        this.policy = policy;
        this.self = self;
        this.registry = registry;
        this.strangers = strangers;
        this.client = client;
        this.tasks = tasks;
        this.stop = stop;
        silent = new HashSet<>(listed);
        List<ServerUrl> urls =
                Stream.concat(listed.stream(), memberUrls()).distinct().toList();
        firstProbe = CompletableFuture.supplyAsync(() -> probe(urls), tasks);
    }

    private Stream<ServerUrl> memberUrls() {
        return registry.all().stream()
                .filter(member -> member.getID() != self.value() && !member.getIsLearner())
                .flatMap(member -> MembersClient.parseUrls(member.getPeerURLsList()).stream());
    }

    /** Starts the comparisons, and completes when the member may serve or has been stopped. Call it once. */
    public CompletableFuture<Void> start(History began) {
        memberUrls().forEach(silent::remove);
        // A member that is down must not delay the start, but one that this member does not know may be decisive.
        boolean mustWait = !silent.isEmpty() || firstProbe.isDone();
        CompletableFuture<Void> compared = firstProbe.thenAccept(states -> {
            check(began, states, states.values().stream().noneMatch(PeerState.Quorum.class::isInstance));
            tick(began, 1);
        });
        return mustWait ? compared : CompletableFuture.completedFuture(null);
    }

    private void tick(History began, long count) {
        tasks.executeAfter(TICK_MILLIS, () -> {
            if (tasks.isClosed()) {
                return;
            }
            Set<ServerUrl> urls = new HashSet<>(strangers.get());
            if (!silent.isEmpty()
                    && (count < MAX_DELAY_TICKS ? Long.bitCount(count) == 1 : count % MAX_DELAY_TICKS == 0)) {
                memberUrls().forEach(silent::remove);
                urls.addAll(silent);
            }
            check(began, probe(urls), false);
            tick(began, count + 1);
        });
    }

    private void check(History began, Map<ServerUrl, PeerState> states, boolean isEarly) {
        states.forEach((url, state) -> {
            if (!(state instanceof PeerState.Silent)) {
                silent.remove(url);
            }
            Outdated finding = state instanceof PeerState.Running peer
                    ? policy.check(began, self.value(), membership(), url, peer, isEarly)
                    : null;
            if (finding != null) {
                stop.accept(finding);
            }
        });
    }

    private HistoryPolicy.Membership membership() {
        List<Member> members = registry.all();
        return new HistoryPolicy.Membership(
                members.stream().map(Member::getID).collect(Collectors.toSet()),
                registry.removed().keySet(),
                (int) members.stream().filter(member -> !member.getIsLearner()).count());
    }

    private Map<ServerUrl, PeerState> probe(Collection<ServerUrl> urls) {
        try {
            return client.probe(List.copyOf(urls), self);
        } catch (BootstrapException e) {
            LOG.atWarn().addKeyValue("error", e.getMessage()).log("cannot probe the other members");
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return Map.of();
    }
}
