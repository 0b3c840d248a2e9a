/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.AuthException;
import dev.nightjar.KeyRange;
import dev.nightjar.LocalCache;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.ServiceInstance;
import dev.nightjar.recipes.ServiceRegistry;
import dev.nightjar.recipes.Session;
import dev.nightjar.recipes.TypedMap;
import java.net.URI;
import java.nio.file.Path;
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
import org.junit.jupiter.api.io.TempDir;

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
    void holder_survives_a_denial_that_does_not_last() throws Exception {
        faulty.once("watch", _ -> {
            throw new AuthException("etcdserver: revision of auth store is old");
        });
        Ownership held = lock(faulty.store()).lock();
        await("another watch", () -> faulty.completed("watch") > 0);
        assertThat(held.isHeld()).isTrue();
    }

    @Test
    void holder_survives_an_invalid_token_but_not_a_lasting_denial(@TempDir Path directory) throws Exception {
        ServerUnderTest secured = closeLater(ServerKind.NIGHTJAR.newServer(directory, List.of()));
        secured.start();
        ApiClient api = closeLater(new ApiClient(secured.endpoint()));
        Accounts.addRole(api, "locks", Permission.Type.READWRITE, "a", "z");
        Accounts.addUser(api, "u", "locks");
        ApiClient admin = Accounts.enable(api);
        Store view = closeLater(NightjarClient.builder()
                        .endpoints(secured.endpoint())
                        .login("u", "u")
                        .build())
                .store();
        Ownership deleted = lock(view).lock();
        Ownership held = new Lock(session(view), "b").lock();
        Leadership leader = closeLater(new LeaderElection(view, "c", LONG_TTL).campaign("me"));

        var _ = admin.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName("u")
                        .setPassword("u")
                        .build());
        view.delete(KeyRange.of(deleted.key()));
        get(called(deleted::onLost));
        assertThat(deleted.failure()).isEmpty();
        assertThat(List.of(held, leader)).allMatch(Ownership::isHeld);

        var _ = admin.auth()
                .roleDelete(AuthRoleDeleteRequest.newBuilder().setRole("locks").build());
        for (Ownership ownership : List.of(held, leader)) {
            get(called(ownership::onLost));
            assertThat(ownership.isHeld()).isFalse();
            assertThat(ownership.failure().orElseThrow()).hasMessageContaining("permission denied");
        }
    }

    @Test
    void map_loads_once_it_is_permitted_and_serves_nothing_after_the_permission_is_gone(@TempDir Path directory)
            throws Exception {
        ServerUnderTest secured = closeLater(ServerKind.NIGHTJAR.newServer(directory, List.of()));
        secured.start();
        ApiClient api = closeLater(new ApiClient(secured.endpoint()));
        api.put("m/k", "v");
        Accounts.addRole(api, "maps", Permission.Type.READ, "m", "n");
        Accounts.addUser(api, "u");
        ApiClient admin = Accounts.enable(api);
        Store view = closeLater(NightjarClient.builder()
                        .endpoints(secured.endpoint())
                        .login("u", "u")
                        .build())
                .store();
        TypedMap<String> map = closeLater(TypedMap.open(view, "m", Codec.STRING));
        assertThatThrownBy(() -> map.get("k")).isInstanceOf(AuthException.class);

        var _ = admin.auth()
                .userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                        .setUser("u")
                        .setRole("maps")
                        .build());
        await("the load", () -> map.state() == LocalCache.State.CONNECTED);
        assertThat(map.get("k")).contains("v");

        var _ = admin.auth()
                .roleDelete(AuthRoleDeleteRequest.newBuilder().setRole("maps").build());
        await("the failure", () -> map.state() == LocalCache.State.FAILED);
        assertThatThrownBy(() -> map.get("k")).hasMessageContaining("no longer follows the store");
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
