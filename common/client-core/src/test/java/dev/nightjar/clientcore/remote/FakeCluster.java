/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Store;
import dev.nightjar.base.Endpoint;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.SimulatedScheduler;
import dev.nightjar.clientcore.store.RpcStore;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Three fake members and a real client, in simulated time. The client starts to connect when time first passes. */
final class FakeCluster implements AutoCloseable {
    static final Duration TICK = ofMillis(5);
    static final Duration FAILOVER_TIMEOUT = ofSeconds(2);
    static final Duration REQUEST_TIMEOUT = ofSeconds(10);

    private static final List<Endpoint> ENDPOINTS = Stream.of("192.0.2.1", "192.0.2.2", "192.0.2.3")
            .map(host -> new Endpoint(false, host, 2379))
            .toList();

    final FakeHistory history = new FakeHistory();
    final List<Boolean> connectionStates = new ArrayList<>();
    final SimulatedScheduler clock;
    final List<FakeMember> members;
    final FailoverRouter router;
    final Store store;

    FakeCluster(long seed) {
        this(seed, ENDPOINTS.size(), false);
    }

    /** @param knownMembers how many endpoints the client is given */
    FakeCluster(long seed, int knownMembers, boolean discovery) {
        clock = new SimulatedScheduler(seed);
        var list = MemberListResponse.newBuilder();
        ENDPOINTS.forEach(endpoint -> list.addMembers(Member.newBuilder().addClientURLs(endpoint.toString())));
        members = ENDPOINTS.stream()
                .map(endpoint -> new FakeMember(endpoint, history, list.build()))
                .toList();
        var _ = clock.repeat(() -> members.forEach(FakeMember::tick), TICK.toNanos());
        var settings =
                new MemberConnection.Settings(TlsSource.ofPemFiles(null, null, null), "", Credentials.NONE, _ -> {});
        var options =
                new FailoverRouter.Options(ENDPOINTS.subList(0, knownMembers), settings, discovery, FAILOVER_TIMEOUT);
        router = new FailoverRouter(options, this::connect, clock.threads(), connectionStates::add);
        store = new RpcStore(new Rpc(router, clock.threads(), REQUEST_TIMEOUT));
    }

    private MemberConnection connect(Endpoint endpoint, InetAddress address, Runnable onTrouble) {
        FakeMember member = members.get(ENDPOINTS.indexOf(endpoint));
        return new MemberConnection(
                endpoint, address, Credentials.NONE, member::newChannel, clock.threads(), onTrouble);
    }

    void setAll(FakeMember.State state) {
        members.forEach(member -> member.state = state);
    }

    @Override
    public void close() {
        router.close();
        clock.threads().close();
        assertThat(members).map(FakeMember::openChannels).containsOnly(0L);
    }
}
