/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.member.http;

import dev.nightjar.config.Version;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.MemberJson;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Serves {@code /version} and {@code /members} on the peer listener, which joining members query. Called on event
 * loops.
 */
public final class PeerHandler implements HttpHandler {
    public static final String CLUSTER_ID = "X-Etcd-Cluster-ID";

    /** Identifies a Nightjar cluster to a joining member, as the peer protocol is not compatible with etcd's. */
    public static final String NIGHTJAR_VERSION = "X-Nightjar-Version";

    /** Lets a joining member compare {@link Version#PEER_PROTOCOL} before it creates any file. */
    public static final String PEER_PROTOCOL = "X-Nightjar-Peer-Protocol";

    /** The comma-separated hexadecimal IDs of the members that are read replicas. */
    public static final String READ_REPLICAS = "X-Nightjar-Read-Replicas";

    private final Supplier<List<Member>> members;
    private final LongPredicate isReplica;
    private final String clusterId;
    private final Supplier<String> clusterVersion;

    /**
     * @param clusterId the cluster ID in hexadecimal
     * @param clusterVersion supplies {@code major.minor.patch}
     */
    public PeerHandler(
            Supplier<List<Member>> members,
            LongPredicate isReplica,
            String clusterId,
            Supplier<String> clusterVersion) {
        this.isReplica = isReplica;
        this.members = members;
        this.clusterId = clusterId;
        this.clusterVersion = clusterVersion;
    }

    @Override
    public void handle(HttpExchange exchange) {
        switch (exchange.path()) {
            case "/version" -> Response.requireGet(exchange, Response.version(clusterVersion.get())::send);
            case "/members" -> Response.requireGet(exchange, this::serveMembers);
            default -> Response.notFound().send(exchange);
        }
    }

    private void serveMembers(HttpExchange exchange) {
        List<Member> current = members.get();
        String replicas = current.stream()
                .mapToLong(Member::getID)
                .filter(isReplica)
                .mapToObj(Long::toHexString)
                .collect(Collectors.joining(","));
        String json = current.stream()
                .sorted(Comparator.comparing(Member::getID, Long::compareUnsigned))
                .map(MemberJson::of)
                .collect(Collectors.joining(",", "[", "]\n"));
        Response response = Response.json(json)
                .withHeader(CLUSTER_ID, clusterId)
                .withHeader(NIGHTJAR_VERSION, Version.NIGHTJAR)
                .withHeader(PEER_PROTOCOL, Integer.toString(Version.PEER_PROTOCOL));
        (replicas.isEmpty() ? response : response.withHeader(READ_REPLICAS, replicas)).send(exchange);
    }
}
