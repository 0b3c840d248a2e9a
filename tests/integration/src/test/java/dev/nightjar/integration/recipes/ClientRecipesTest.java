/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.driver.Relay;
import dev.nightjar.integration.driver.ServerKind;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.ServiceInstance;
import dev.nightjar.recipes.ServiceRegistry;
import dev.nightjar.recipes.Session;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The recipes on a Nightjar process, and during outages. */
@Tag("full")
class ClientRecipesTest extends RemoteRecipeContract {
    ClientRecipesTest() {
        super(ServerKind.NIGHTJAR);
    }

    private Store storeAt(String endpoint) {
        return closeLater(connect(endpoint)).store().withNamespace(namespace);
    }

    @Test
    void renewals_continue_after_a_hung_server_and_a_reset_jetcd_1383() throws Exception {
        Relay relay = closeLater(new Relay(server));
        Duration ttl = Duration.ofSeconds(25);
        Session session = closeLater(Session.open(storeAt(relay.endpoint()), ttl));
        long start = System.nanoTime();
        Ownership held = new Lock(session, "a").lock();
        Lock other = lock(store);
        server.pause();
        try {
            assertThatThrownBy(() -> other.tryLock(Duration.ofSeconds(6))).isInstanceOf(UnavailableException.class);
        } finally {
            server.resume(); // after the timeout and the grace period, which span a renewal
        }
        relay.resetConnections();
        awaitContenders(1);
        assertThat(other.tryLock(ttl.plusSeconds(1).minusNanos(System.nanoTime() - start)))
                .isEmpty();
        assertThat(held.isHeld()).isTrue();
    }

    @Test
    void holder_whose_renewals_stop_is_told_before_the_next_acquires_jetcd_1322() throws Exception {
        Relay relay = closeLater(new Relay(server));
        Session session = Session.open(storeAt(relay.endpoint()), Duration.ofSeconds(6));
        Ownership held = new Lock(session, "a").lock();
        CompletableFuture<Boolean> unblock = new CompletableFuture<>();
        this.<AutoCloseable>closeLater(() -> unblock.complete(true));
        session.onLost(unblock::join);
        held.onLost(unblock::join);
        List<Future<Boolean>> told = List.of(called(session::onLost), called(held::onLost));
        relay.dropTraffic();
        assertThat(lock(store).tryLock(TIMEOUT)).isPresent();
        assertThat(told).allMatch(Future::isDone);
        assertThat(held.isHeld()).isFalse();
    }

    @Test
    void recipes_and_their_threads_end_with_the_client() throws Exception {
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        NightjarClient client = closeLater(connect(server.endpoint()));
        Store view = client.store().withNamespace(namespace);
        BlockingQueue<Optional<Leadership>> terms = new LinkedBlockingQueue<>();
        new LeaderElection(view, "a", LONG_TTL).join("me", candidate(terms));
        new ServiceRegistry(view).register(new ServiceInstance("web", "1", URI.create("http://host")));
        Leadership leadership = next(terms).orElseThrow();
        client.close();
        assertThat(leadership.isHeld()).isFalse();
        assertThat(next(terms)).isEmpty();
        await(
                "no threads",
                () -> Thread.getAllStackTraces().keySet().stream()
                        .filter(thread ->
                                thread.getName().matches("nightjar-(session|lock|leader|candidate|registration)"))
                        .allMatch(before::contains));
    }
}
