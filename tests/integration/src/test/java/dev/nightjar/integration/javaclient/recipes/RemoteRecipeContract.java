/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Store;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The contract through the client, and beside etcdctl. */
abstract class RemoteRecipeContract extends RecipeContract {
    private final ServerKind kind;
    private NightjarClient client;
    ServerUnderTest server;

    RemoteRecipeContract(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeAll
    void start(@TempDir Path directory) {
        server = kind.newServer(directory, List.of());
        server.start();
        client = connect(server.endpoint());
    }

    @AfterAll
    void stop() {
        try (var _ = server) {
            client.close();
        }
    }

    @Override
    Store root() {
        return client.store();
    }

    static NightjarClient connect(String endpoint) {
        NightjarClient connected =
                NightjarClient.builder().endpoints(endpoint).discovery(false).build();
        connected.awaitConnected(TIMEOUT);
        return connected;
    }

    @Test
    @Tag("java-client")
    void lock_and_etcdctl_lock_wait_for_each_other() throws Exception {
        Lock lock = lock(store);
        Ownership held = lock.lock();
        Running etcdctl = etcdctl("lock", "--ttl=300", namespace + "a");
        awaitContenders(2);
        assertThat(lock(store).tryLock(Duration.ofMillis(200))).isEmpty();
        assertThat(etcdctl.output().lines()).isEmpty();
        held.close();
        etcdctl.output().await(namespace + "a/", TIMEOUT);
        assertThat(lock.tryLock()).isEmpty();
        Future<Ownership> waiter = threads.submit(lock::lock);
        awaitContenders(2);
        etcdctl.process().destroy();
        assertThat(get(waiter).isHeld()).isTrue();
    }

    @Test
    @Tag("java-client")
    void election_and_etcdctl_elect_follow_each_other() throws Exception {
        LeaderElection election = new LeaderElection(store, "a", LONG_TTL);
        Leadership first = election.campaign("from-java");
        etcdctl("elect", "--listen", namespace + "a").output().await("from-java", TIMEOUT);
        Running etcdctl = etcdctl("elect", namespace + "a", "from-go");
        awaitContenders(2);
        Future<Leadership> third = threads.submit(() -> election.campaign("again"));
        awaitContenders(3);
        assertThat(etcdctl.output().lines()).isEmpty();
        first.resign();
        etcdctl.output().await("from-go", TIMEOUT);
        assertThat(election.leader().orElseThrow().value()).isEqualTo("from-go");
        assertThat(third).isNotDone();
        etcdctl.process().destroy();
        get(third).close();
    }

    private record Running(ProcessHandle process, ProcessOutput output) {}

    private Running etcdctl(String... arguments) throws IOException {
        List<String> command = new ArrayList<>(
                List.of(EtcdBinaries.etcdctl().toString(), "--endpoints=" + server.endpoint(), "--dial-timeout=30s"));
        command.addAll(List.of(arguments));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        this.<AutoCloseable>closeLater(() -> process.destroyForcibly().waitFor());
        Path log = server.logFile().resolveSibling("etcdctl-" + process.pid() + ".log");
        return new Running(process.toHandle(), new ProcessOutput(process, log));
    }
}
