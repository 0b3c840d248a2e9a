/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.integrity;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.cluster.ClusterVersion;
import dev.nightjar.core.cluster.ClusterVersion.MinorVersion;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.peer.PeerQueries.Topic;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees to it that the cluster's version suits all members. The leader asks them for theirs: when the last one has a
 * newer one it raises the cluster's, and when all are back at the target of a downgrade it ends that. A member that is
 * too old for the cluster ends, as it would not understand the others.
 *
 * <p>Called by one thread again and again.
 */
public final class VersionKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(VersionKeeper.class);

    /** However little is asked for: whoever is asked answers at once. */
    private static final Duration SHORTEST_PAUSE = Duration.ofMillis(100);

    private static final Duration ANSWER_LIMIT = Duration.ofSeconds(5);

    private final Node node;
    private final String version;
    private final MinorVersion own;
    private MinorVersion known;
    private CompletableFuture<Void> asked = CompletableFuture.completedFuture(null);

    /** @param version of etcd that this program has, with its patch */
    public VersionKeeper(Node node, String version) {
        this.node = node;
        this.version = version;
        this.own = parse(version);
        this.known = node.registries().version().minor();
        ByteBuffer answer = ByteBuffer.wrap(version.getBytes(StandardCharsets.US_ASCII));
        node.queries()
                .serve(Topic.VERSION, (from, question) -> CompletableFuture.completedFuture(answer.asReadOnlyBuffer()));
    }

    private static MinorVersion parse(String version) {
        MinorVersion parsed = MinorVersion.parse(version);
        if (parsed == null) {
            throw new IllegalArgumentException("no version: " + version);
        }
        return parsed;
    }

    /** Looks after it until the node ends. */
    public void begin(Duration pause) {
        node.every(pause.compareTo(SHORTEST_PAUSE) < 0 ? SHORTEST_PAUSE : pause, () -> {
            var _ = look();
        });
    }

    /** Whether the cluster has gone on to a version that this member does not know. */
    public boolean isTooOld() {
        return own.compareTo(node.registries().version().minor()) < 0;
    }

    /** What {@link #isTooOld} means, in etcd's words. */
    public String complaint() {
        return "invalid downgrade; server version is lower than determined cluster version: this one is " + version
                + ", the cluster's " + node.registries().version().full();
    }

    /** Completes when all members that this one asks have answered, or one has not. */
    CompletableFuture<Void> look() {
        tellChange();
        if (isTooOld()) {
            node.stopped().complete(new IllegalStateException(complaint()));
        } else if (node.status().leading() && asked.isDone()) {
            asked = askAll();
        }
        return asked;
    }

    private void tellChange() {
        ClusterVersion cluster = node.registries().version();
        MinorVersion now = cluster.minor();
        if (now.compareTo(known) == 0) {
            return;
        }
        LOG.atInfo().addKeyValue("from", known).addKeyValue("to", now).log("updated cluster version");
        known = now;
        if (cluster.isLowered()) {
            LOG.atInfo()
                    .addKeyValue("target-version", cluster.full())
                    .addKeyValue("server-version", version)
                    .log("The server is ready to downgrade");
        }
    }

    /** Completes when all have said their version and what follows from it is on its way, or when one has not. */
    private CompletableFuture<Void> askAll() {
        long term = node.status().term();
        List<CompletableFuture<MinorVersion>> answers = new ArrayList<>();
        for (Member member : node.members().all()) {
            if (member.getID() != node.identity().memberId().value()) {
                answers.add(node.queries()
                        .ask(new MemberId(member.getID()), Topic.VERSION, ByteBuffer.allocate(0), ANSWER_LIMIT)
                        .thenApply(answer ->
                                parse(StandardCharsets.US_ASCII.decode(answer).toString())));
            }
        }
        return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new))
                .thenRun(() -> decide(
                        term, answers.stream().map(CompletableFuture::join).toList()))
                .whenComplete((_, silence) -> {
                    // Who cannot be reached may have any version: the next look may find it.
                    if (silence != null) {
                        LOG.atDebug()
                                .addKeyValue("error", silence.toString())
                                .log("the versions of the members are not all known");
                    }
                });
    }

    private void decide(long term, List<MinorVersion> others) {
        ClusterVersion cluster = node.registries().version();
        MinorVersion current = cluster.minor();
        MinorVersion oldest = own;
        MinorVersion newest = own;
        for (MinorVersion other : others) {
            oldest = other.compareTo(oldest) < 0 ? other : oldest;
            newest = other.compareTo(newest) > 0 ? other : newest;
        }
        if (cluster.isLowered()) {
            if (oldest.compareTo(current) == 0 && newest.compareTo(current) == 0) {
                LOG.atInfo().addKeyValue("cluster-version", cluster.full()).log("the cluster has been downgraded");
                submit(term, current);
            }
        } else if (oldest.compareTo(current) > 0) {
            submit(term, oldest);
        }
    }

    private void submit(long term, MinorVersion decided) {
        // Whether it got into the log, the next look sees.
        node.submitAsLeader(
                term,
                CommandType.CLUSTER_VERSION,
                decided.toString().getBytes(StandardCharsets.US_ASCII),
                result -> {});
    }
}
