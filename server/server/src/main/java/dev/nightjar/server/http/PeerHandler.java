/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.bootstrap.MembersHeaders;
import dev.nightjar.config.Version;
import dev.nightjar.peer.PeerProtocol;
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
                .withHeader(MembersHeaders.CLUSTER_ID, clusterId)
                .withHeader(MembersHeaders.NIGHTJAR_VERSION, Version.NIGHTJAR)
                .withHeader(MembersHeaders.PEER_PROTOCOL, Integer.toString(PeerProtocol.VERSION));
        (replicas.isEmpty() ? response : response.withHeader(MembersHeaders.READ_REPLICAS, replicas)).send(exchange);
    }
}
