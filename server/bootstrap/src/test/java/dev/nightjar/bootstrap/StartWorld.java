/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.History;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Answers the questions of a {@link StartPolicy}, for members that have the flags and addresses of the Helm chart.
 *
 * @param history what the member's volume holds
 * @param peers the result of a probe, by the ordinal of the pod
 * @param callers the ordinals of the pods that dial the member
 */
record StartWorld(
        Evidence.Data data,
        History history,
        IntFunction<PeerState> peers,
        Set<Integer> callers,
        Evidence.Backup archive) {

    static final long CLUSTER_ID = 7;

    static ServerUrl url(int ordinal) {
        try {
            return ServerUrl.parse("http://n-" + ordinal + ".headless:2380");
        } catch (ConfigException e) {
            throw new AssertionError(e);
        }
    }

    static Member member(long id, int ordinal) {
        return Member.newBuilder()
                .setID(id)
                .addPeerURLs(url(ordinal).toString())
                .build();
    }

    /** @param more further flags, which replace the chart's */
    static StartPolicy policy(int ordinal, int replicaCount, Map<String, String> more) {
        Map<String, String> flags = new HashMap<>(Map.of(
                "name",
                "n-" + ordinal,
                "initial-advertise-peer-urls",
                url(ordinal).toString(),
                "initial-cluster-state",
                "auto",
                "initial-cluster",
                IntStream.range(0, replicaCount)
                        .mapToObj(i -> "n-" + i + "=" + url(i))
                        .collect(Collectors.joining(","))));
        flags.putAll(more);
        try {
            return StartPolicy.of(ServerConfig.of(flags), "nonce" + ordinal);
        } catch (ConfigException e) {
            throw new AssertionError(e);
        }
    }

    static PeerState.Empty empty(StartPolicy peer, String otherData, String removedData) {
        return new PeerState.Empty(
                JoinProtocol.fingerprint(peer.initial(), peer.name()), peer.nonce(), otherData, removedData);
    }

    /** Returns the first action that is not a question. */
    StartAction decide(StartPolicy policy) {
        Evidence.Data known = data;
        Map<ServerUrl, PeerState> probed = Map.of();
        Evidence.Backup read = null;
        Set<ServerUrl> callerUrls = callers.stream().map(StartWorld::url).collect(Collectors.toSet());
        for (int questions = 0; questions < 10; questions++) {
            switch (policy.decide(new Evidence(known, probed, callerUrls, true, read))) {
                case StartAction.Probe(Set<ServerUrl> urls) -> {
                    probed = new LinkedHashMap<>();
                    for (ServerUrl url : urls) {
                        probed.put(url, peers.apply(Integer.parseInt(url.host().replaceAll("\\D", ""))));
                    }
                }
                case StartAction.ReadLog() -> known = data.withHistory(history);
                case StartAction.ReadArchive() -> {
                    read = archive;
                    probed = Map.of();
                }
                case StartAction action -> {
                    return action;
                }
            }
        }
        throw new AssertionError("the policy keeps asking");
    }
}
