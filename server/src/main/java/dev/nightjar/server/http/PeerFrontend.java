/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.core.cluster.MemberJson;
import dev.nightjar.server.config.Version;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.Comparator;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The pages of the port for members: {@code /version} and {@code /members}, which a member that joins reads. Called on
 * event loops; has no state of its own.
 */
public final class PeerFrontend implements HttpHandler {
    /** Header with the id of the cluster. */
    public static final String CLUSTER_ID = "X-Etcd-Cluster-ID";

    /** Header by which a member that joins knows that the others speak its language. */
    public static final String NIGHTJAR_VERSION = "X-Nightjar-Version";

    private final Supplier<List<Member>> members;
    private final String clusterId;
    private final Supplier<String> clusterVersion;

    /**
     * @param members the members as this one knows them
     * @param clusterId in its text form
     * @param clusterVersion three numbers
     */
    public PeerFrontend(Supplier<List<Member>> members, String clusterId, Supplier<String> clusterVersion) {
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
        String json = members.get().stream()
                .sorted(Comparator.comparing(Member::getID, Long::compareUnsigned))
                .map(MemberJson::of)
                .collect(Collectors.joining(",", "[", "]\n"));
        Response.json(json)
                .withHeader(CLUSTER_ID, clusterId)
                .withHeader(NIGHTJAR_VERSION, Version.NIGHTJAR)
                .send(exchange);
    }
}
