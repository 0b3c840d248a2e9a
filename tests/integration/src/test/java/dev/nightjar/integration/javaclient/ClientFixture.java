/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.Store;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Deployment;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ProxyProcess;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.faults.MultiProcessCluster;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The Java clients of one test, which reach each member of a {@link MultiProcessCluster} through a relay and possibly a
 * proxy. Not thread-safe.
 */
final class ClientFixture implements AutoCloseable {
    /** Only detects hangs. Recovery normally takes less than five seconds. */
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    static final int SIZE = 3;

    enum Fault {
        KILL,
        TERMINATE,
        PAUSE,
        /** Cuts the member off from its peers, but not from clients. */
        ISOLATE,
        RESET_CONNECTIONS,
        DROP_TRAFFIC,
        /** Writes are applied, but not acknowledged. */
        DROP_RESPONSES,
        RESTART_ALL;

        /** Returns whether renewals through the member have no effect until the cluster is healed. */
        boolean blocksRenewals() {
            return this == KILL || this == PAUSE || this == ISOLATE || this == DROP_TRAFFIC;
        }
    }

    private final Path directory;
    private final Cluster members;
    private final MultiProcessCluster tested;
    private final List<Relay> relays;
    private final List<ProxyProcess> proxies = new ArrayList<>();
    private final List<String> endpoints = new ArrayList<>();
    private final List<Relay> dropping = new ArrayList<>();
    private final List<ServerUnderTest> stopping = new ArrayList<>();
    private final List<NightjarClient> clients = new ArrayList<>();
    private boolean keepFiles;

    ClientFixture(Deployment deployment) throws IOException {
        directory = FreshServer.newDirectory();
        members = Cluster.startWithPeerLinks(
                deployment::newServer,
                directory,
                SIZE,
                "--pre-vote=true",
                "--bcrypt-cost=4",
                "--strict-reconfig-check=false");
        tested = new MultiProcessCluster(deployment.isEtcd() ? ServerKind.ETCD : ServerKind.NIGHTJAR, members);
        relays = servers().map(Relay::new).toList();
        for (Relay relay : relays) {
            Optional<ProxyProcess> proxy =
                    deployment.startProxy(relay.endpoint(), directory.resolve("proxy" + endpoints.size()));
            proxy.ifPresent(proxies::add);
            endpoints.add(proxy.map(ProxyProcess::endpoint).orElse(relay.endpoint()));
        }
    }

    Cluster members() {
        return members;
    }

    Stream<ServerUnderTest> servers() {
        return IntStream.range(0, SIZE).mapToObj(members::server);
    }

    List<Relay> relays() {
        return relays;
    }

    int follower() {
        return next(members.leader());
    }

    static int next(int member) {
        return (member + 1) % SIZE;
    }

    /** Returns settings with all members, which a client reaches only through their relays. */
    NightjarClient.Builder settings() {
        return NightjarClient.builder()
                .endpoints(endpoints.toArray(String[]::new))
                .discovery(false)
                .requestTimeout(TIMEOUT);
    }

    /** Like {@link #settings()}, with one member. */
    NightjarClient.Builder settings(int member) {
        return settings().endpoints(endpoints.get(member));
    }

    /** Returns a store that faults of the relays do not affect, and that stays with a slow member. */
    Store directStore(int member) {
        return connect(settings().endpoints(members.server(member).endpoint()).failoverTimeout(TIMEOUT))
                .store();
    }

    /** Creates a client, which {@link #reset} closes. */
    NightjarClient build(NightjarClient.Builder settings) {
        clients.add(settings.build());
        return clients.getLast();
    }

    NightjarClient connect(NightjarClient.Builder settings) {
        NightjarClient client = build(settings);
        client.awaitConnected(TIMEOUT);
        return client;
    }

    /** Creates clients until one chooses the given member. */
    NightjarClient connectTo(int member, NightjarClient.Builder settings) {
        Await.until("a client that chooses member " + member, TIMEOUT, () -> {
            boolean chosen = memberOf(connect(settings)) == member;
            if (!chosen) {
                clients.removeLast().close();
            }
            return chosen;
        });
        return clients.getLast();
    }

    /** Waits until a client is connected, and returns its member. */
    int memberOf(NightjarClient client) {
        Optional<URI> endpoint;
        do {
            client.awaitConnected(TIMEOUT);
            endpoint = client.endpoint();
        } while (endpoint.isEmpty());
        String address = endpoint.get().getAuthority();
        return IntStream.range(0, members.size())
                .filter(i -> members.server(i).endpoint().equals(address)
                        || (i < SIZE && endpoints.get(i).equals(address)))
                .findFirst()
                .orElseThrow();
    }

    void inject(Fault fault, int member) {
        ServerUnderTest server = members.server(member);
        switch (fault) {
            case KILL -> tested.kill(member);
            case TERMINATE ->
                ProcessHandle.of(server.pid()).ifPresent(process -> {
                    process.destroy(); // does not wait, because etcd stays up while it has streams
                    stopping.add(server);
                });
            case PAUSE -> tested.pause(member);
            case ISOLATE -> {
                assumeTrue(members.links().isPresent(), "partitions need Linux");
                tested.isolate(member);
            }
            case RESET_CONNECTIONS -> relays.get(member).resetConnections();
            case DROP_TRAFFIC -> {
                dropping.add(relays.get(member));
                relays.get(member).dropTraffic();
            }
            case DROP_RESPONSES -> {
                dropping.add(relays.get(member));
                relays.get(member).dropResponses();
            }
            case RESTART_ALL -> {
                IntStream.range(0, SIZE).forEach(tested::kill);
                heal();
            }
        }
    }

    /** Removes all faults, and waits until each member serves linearizable reads. */
    void heal() {
        relays.forEach(Relay::heal);
        if (!proxies.isEmpty()) {
            // A connection that has lost data stays silent. Our client replaces it, but grpc-proxy never does.
            dropping.forEach(Relay::resetConnections);
        }
        dropping.clear();
        tested.heal();
        stopping.forEach(ServerUnderTest::close);
        stopping.clear();
        List<ServerUnderTest> down =
                servers().filter(server -> !server.isAlive()).toList();
        down.forEach(ServerUnderTest::launch);
        down.forEach(server -> server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT));
        for (int member = 0; member < SIZE; member++) {
            ApiClient api = members.api(member);
            api.resetBackoff();
            Await.untilSuccess("a read from member " + member, TIMEOUT, api::revision);
        }
    }

    /** Prepares the cluster for the next test. Keeps its data. */
    void reset() {
        clients.forEach(NightjarClient::close);
        clients.clear();
        relays.forEach(Relay::resetConnections);
        heal();
    }

    /** Keeps the servers' logs and data after {@link #close}, and returns their directory. */
    Path keepFiles() {
        keepFiles = true;
        return directory;
    }

    @Override
    public void close() {
        proxies.forEach(ProxyProcess::close);
        relays.forEach(Relay::close);
        members.close();
        if (!keepFiles) {
            FreshServer.deleteTree(directory);
        }
    }
}
