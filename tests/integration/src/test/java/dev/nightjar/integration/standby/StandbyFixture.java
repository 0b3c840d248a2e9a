/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static org.junit.jupiter.api.Assertions.assertAll;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Deployment;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** JUnit extension that owns the processes and proxies of a test. It keeps their files if the test fails. Not thread-safe. */
final class StandbyFixture implements BeforeEachCallback, AfterEachCallback {
    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private final List<Relay> relays = new ArrayList<>();
    private @Nullable Path directory;

    @Override
    public void beforeEach(ExtensionContext context) throws IOException {
        directory = FreshServer.newDirectory();
    }

    Path path(String name) {
        return Objects.requireNonNull(directory).resolve(name);
    }

    /** Closes a resource after the test, before those that were added earlier. */
    <T extends AutoCloseable> T own(T resource) {
        resources.push(resource);
        return resource;
    }

    /** Starts one member of the latest etcd. */
    Cluster startSource() {
        return startSource(Deployment.ETCD);
    }

    Cluster startSource(Deployment version, String... flags) {
        return own(Cluster.start(version::newServer, path("source"), 1, flags));
    }

    /** Starts a standby, and waits until it follows. */
    Cluster startStandby(int members, String... flags) {
        Cluster standby = own(Cluster.start(ServerKind.NIGHTJAR, path("standby"), members, flags));
        apis(standby).forEach(Standbys::awaitFollowing);
        return standby;
    }

    /** Returns the flag for a standby that connects to its source directly. */
    static String standbyOf(Cluster source) {
        return standbyOf(servers(source).stream().map(ServerUnderTest::endpoint).toList());
    }

    static String standbyOf(List<String> endpoints) {
        return endpoints.stream()
                .map(endpoint -> "http://" + endpoint)
                .collect(Collectors.joining(",", "--standby-of=", ""));
    }

    /** Returns the flag for a standby whose connections are subject to {@link #disconnect}. */
    String relayedStandbyOf(Cluster source) {
        servers(source).forEach(server -> relays.add(own(new Relay(server))));
        return standbyOf(relays.stream().map(Relay::endpoint).toList());
    }

    /** Silently drops all traffic between the standby and its source. */
    void disconnect() {
        relays.forEach(Relay::dropTraffic);
    }

    /** Lets new connections through. Those that have lost data stay silent. */
    void heal() {
        relays.forEach(Relay::heal);
    }

    /** Like {@link #heal}, but spares the standby the wait for its timeouts. */
    void reconnect() {
        heal();
        relays.forEach(Relay::resetConnections);
    }

    static List<ServerUnderTest> servers(Cluster cluster) {
        return IntStream.range(0, cluster.size()).mapToObj(cluster::server).toList();
    }

    static List<ApiClient> apis(Cluster cluster) {
        return IntStream.range(0, cluster.size()).mapToObj(cluster::api).toList();
    }

    /** Starts the stopped members, and makes their clients connect at once. */
    static void restart(Cluster cluster) {
        cluster.startAll();
        apis(cluster).forEach(ApiClient::resetBackoff);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        assertAll(resources.stream().map(resource -> resource::close));
        Path files = Objects.requireNonNull(directory);
        context.getExecutionException()
                .ifPresentOrElse(
                        failure -> failure.addSuppressed(new AssertionError("the servers' logs are in " + files)),
                        () -> FreshServer.deleteTree(files));
    }
}
