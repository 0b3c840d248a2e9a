/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/** An etcd cluster as a standby sees it. A revision has no keys: only a size, and the branch of history that made it. */
final class ModelSource {

    /** How a member appears to the standby. Other clients can use all but a stopped one. */
    enum Link {
        WORKS,
        /** As with an expired certificate or a changed password. */
        REJECTS,
        /** Accepts connections and sends nothing. */
        HANGS,
        PARTITIONED,
        STOPPED;

        boolean isSilent() {
            return this == PARTITIONED || this == STOPPED;
        }
    }

    static final class Node {
        final Member member;
        Link link = Link.WORKS;

        Node(int id) {
            member = Member.newBuilder()
                    .setID(id)
                    .setName("m" + id)
                    .addClientURLs("http://m" + id + ":2379")
                    .addPeerURLs("http://m" + id + ":2380")
                    .build();
        }

        String url() {
            return member.getClientURLs(0);
        }
    }

    /** The first is the leader. */
    final List<Node> nodes = new ArrayList<>();

    final Set<Long> fences = new LinkedHashSet<>();

    long revision = 1;
    long compactedRevision = -1;

    /** Whether another cluster has taken the addresses. */
    boolean replaced;

    private final long liveBytes;
    private final NavigableMap<Long, Long> bytesUpTo = new TreeMap<>(Map.of(0L, 0L));
    private final NavigableMap<Long, Integer> branches = new TreeMap<>(Map.of(0L, 0));
    private int lastBranch;
    private int lastId;

    ModelSource(int members, long liveBytes) {
        this.liveBytes = liveBytes;
        while (nodes.size() < members) {
            addMember();
        }
    }

    void addMember() {
        nodes.add(new Node(++lastId));
    }

    boolean hasQuorum() {
        return nodes.stream().filter(node -> node.link != Link.STOPPED).count() > nodes.size() / 2;
    }

    boolean acceptsWrites() {
        return hasQuorum() && fences.isEmpty() && !replaced;
    }

    void write(long revisions, long bytesEach) {
        if (acceptsWrites() && revisions > 0) {
            revision += revisions;
            bytesUpTo.put(revision, bytesUpTo.lastEntry().getValue() + revisions * bytesEach);
        }
    }

    void compact(long to) {
        if (to > Math.max(0, compactedRevision) && acceptsWrites()) {
            compactedRevision = to;
        }
    }

    /** Goes back to an earlier revision, or stays. Later writes form a new branch. */
    void restore(long to) {
        revision = Math.max(to, Math.max(1, compactedRevision));
        bytesUpTo.tailMap(revision, false).clear();
        branches.tailMap(revision, false).clear();
        branches.put(revision + 1, ++lastBranch);
    }

    /** Returns the branch that made a revision, or -1 if there is no such revision. */
    int branchOf(long wanted) {
        return wanted > revision ? -1 : branches.floorEntry(wanted).getValue();
    }

    long bytesAfter(long from) {
        return bytesUpTo.lastEntry().getValue()
                - bytesUpTo.floorEntry(Math.max(0, from)).getValue();
    }

    long usedBytes() {
        return liveBytes + bytesAfter(compactedRevision);
    }

    SourceStatus status(boolean testFence) {
        return new SourceStatus(
                revision,
                compactedRevision,
                revision,
                usedBytes(),
                usedBytes(),
                List.copyOf(fences),
                nodes.stream().map(node -> node.member).toList(),
                testFence && fences.isEmpty());
    }
}
