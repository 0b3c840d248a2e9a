/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.nightjar.AuthException;
import dev.nightjar.CompactedException;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.javaclient.store.SubscriptionContract.Reader;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.proto.authpb.Permission;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the client adds to the contract, as far as one server can show it. */
@Timeout(120)
abstract class ClientContract {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final Backend.Kind kind;

    ClientContract(Backend.Kind kind) {
        this.kind = kind;
    }

    /** jetcd#1118: requests fail once the token has expired. */
    @Test
    void expired_token_is_replaced_for_every_kind_of_call() throws Exception {
        try (Backend server = new Backend(kind, "auth-token-ttl=4");
                ApiClient api = new ApiClient(URI.create(server.url()).getAuthority())) {
            var _ = Accounts.enable(api);
            // One client for each kind of call, none of which sends a health check that would extend its token.
            List<Store> stores =
                    Stream.generate(() -> server.store("root", "root")).limit(4).toList();
            long lease = stores.get(0).grantLease(Duration.ofMinutes(5)).id();
            stores.forEach(store -> store.put(Op.put("a", "1").withLease(lease)));
            ApiClient witness = Accounts.logIn(api, Accounts.ROOT);
            long clock = stores.get(0).grantLease(Duration.ofSeconds(7)).id();
            Store observer = server.store("root", "root");
            Await.until(
                    "the tokens expire", TIMEOUT, () -> observer.lease(clock).isEmpty());
            assertThatThrownBy(() -> witness.put("a", "2")).hasMessageContaining("invalid auth token");

            Recorder watch = Recorder.subscribe(stores.get(0), Watch.key("a")).request(1);
            stores.get(1).put(Op.put("a", "2").withLease(lease));
            assertThat(watch.take(1).getFirst().entry().version()).isEqualTo(5);
            if (!kind.deployment().hasGrpcProxy()) { // it renews leases without the client's token
                assertThat(stores.get(2).renewLease(lease).id()).isEqualTo(lease);
            }
            assertThat(stores.get(3).cache(Subscription.key("a")).get("a")).isPresent();
        }
    }

    @Test
    void cache_needs_permission_only_for_its_ranges() {
        try (Backend server = new Backend(kind);
                ApiClient api = new ApiClient(URI.create(server.url()).getAuthority())) {
            Accounts.addRole(api, "a", Permission.Type.READ, "a", "");
            Accounts.addRole(api, "c", Permission.Type.READ, "c", "d");
            Accounts.addUser(api, "reader", "a", "c");
            var _ = Accounts.enable(api).put("c1", "1");
            Store store = server.store("reader", "reader");

            Subscription permitted = Subscription.of(KeyRange.of("a"), KeyRange.prefix("c"));
            if (server.reportsProgress()) {
                assertThat(store.cache(permitted).get("c1")).isPresent();
            } else {
                assertThat(store.cache(Subscription.prefix("c")).get("c1")).isPresent();
                assertThatThrownBy(() -> store.cache(permitted))
                        .hasMessageContaining(
                                kind.deployment().hasGrpcProxy() ? "as their prefix" : "the keys between them");
            }
            assertThatThrownBy(() -> store.cache(Subscription.of(KeyRange.of("a"), KeyRange.of("b"))))
                    .isInstanceOf(AuthException.class);
        }
    }

    @ParameterizedTest
    @CsvSource({"1, 0", "2, 0", "3, 0", "2, 2"})
    void rebuilt_cluster_ends_a_watch_and_resets_a_subscription_and_a_cache(int writes, int compactions)
            throws Exception {
        try (Backend server = new Backend(kind)) {
            Store store = server.connect(server.client().failoverTimeout(Duration.ofSeconds(2)))
                    .store();
            store.put("k/lost", "old");
            Semaphore gate = new Semaphore(0);
            CompletableFuture<NightjarException> error = new CompletableFuture<>();
            store.watch(Watch.prefix("k/"), new WatchListener() {
                @Override
                public void onEvents(WatchBatch batch) {
                    gate.acquireUninterruptibly(); // delays the resumption until the new history has grown
                }

                @Override
                public void onError(NightjarException failure) {
                    error.complete(failure);
                }
            });
            store.put("k/a", "old");
            LocalCache cache = store.cache(Subscription.prefix("k/"));
            Reader reader = new Reader();
            store.subscribe(Subscription.prefix("k/")).subscribe(reader);
            assertThat(List.of(reader.next(), reader.next(), reader.next()))
                    .last()
                    .isInstanceOf(SubscriptionMessage.Synced.class);
            Await.until("the event arrives", TIMEOUT, gate::hasQueuedThreads);

            server.rebuild();
            IntStream.range(0, writes).forEach(_ -> store.put("k/a", "new"));
            IntStream.range(0, compactions)
                    .forEach(_ -> store.compact(store.put("other", "").revision()));
            gate.release();

            assertThat(error.get()).isInstanceOf(CompactedException.class).hasMessageContaining("restored");
            assertThat(reader.nextReset()).isEqualTo(SubscriptionMessage.Reset.Reason.DIVERGED);
            Await.until("the cache reloads", TIMEOUT, () -> cache.get("k/a").equals(store.get("k/a")));
            assertThat(cache.get("k/lost")).isEmpty();
        }
    }

    @Test
    void requests_wait_for_a_server_within_their_deadline_and_their_memory_limit() {
        try (Backend server = new Backend(kind)) {
            server.stop();
            Store store = server.store();
            Store impatient = store.withTimeout(Duration.ofMillis(200));
            assertThatThrownBy(() -> impatient.put("a", "late"))
                    .isExactlyInstanceOf(UnavailableException.class)
                    .hasMessageContaining("timed out")
                    .hasMessageContaining(server.clientUrl());
            assertThatThrownBy(impatient.async().put("a", "late")::join)
                    .hasCauseExactlyInstanceOf(UnavailableException.class);

            CompletableFuture<Result.Put> waiting = store.async().put("a", "1");
            Op.Put large = Op.put("a", "x".repeat(1_000_000));
            List<CompletableFuture<Result.Put>> flood =
                    Stream.generate(() -> store.async().put(large)).limit(135).toList();
            assertThatThrownBy(flood.getLast()::join).hasMessageContaining("too many requests");
            flood.forEach(put -> put.cancel(false));
            server.start();

            assertThat(waiting.join().revision()).isEqualTo(2);
            assertThat(store.async().put(large).join().revision()).isEqualTo(3);
        }
    }

    @Test
    void certificates_are_verified_and_can_be_rotated(@TempDir Path directory) throws Exception {
        CertificateFiles files = new CertificateFiles(directory);
        try (Backend server = new Backend(
                kind.withoutProxy(),
                "cert-file=" + files.certificate("server"),
                "key-file=" + files.key("server"),
                "trusted-ca-file=" + files.authority(),
                "client-cert-auth=true")) {
            Supplier<NightjarClient.Builder> pem = () -> server.client()
                    .trustedCertificates(files.authority())
                    .clientCertificate(files.certificate("app"), files.key("app"));
            var context = (JdkSslContext) SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .trustManager(files.authority().toFile())
                    .keyManager(
                            files.certificate("app").toFile(), files.key("app").toFile())
                    .build();
            Store store = server.connect(pem.get()).store();
            Recorder watch = Recorder.subscribe(store, Watch.key("a")).request(2);
            server.connect(server.client().sslContext(context.context()))
                    .store()
                    .put("a", "1");

            String otherName = server.url().replace("127.0.0.1", "localhost");
            awaitRefusal(pem.get().endpoints(otherName), "CertificateRejectedException");
            awaitRefusal(server.client().sslContext(context.context()).endpoints(otherName), "No name matching");
            server.connect(pem.get().endpoints(otherName).tlsServerName("127.0.0.1"))
                    .awaitConnected(TIMEOUT);
            server.connect(server.client()
                            .sslContext(context.context())
                            .endpoints(otherName)
                            .tlsServerName("127.0.0.1"))
                    .awaitConnected(TIMEOUT);
            awaitRefusal(pem.get().tlsServerName("other.example"), "CertificateRejectedException");
            awaitRefusal(server.client(), "unknown authority");

            server.stop();
            Files.delete(files.certificate("server"));
            Files.delete(files.certificate("app"));
            Stream.of("server", "app").forEach(new CertificateFiles(directory)::certificate);
            server.start();

            store.put("a", "2");
            assertThat(watch.take(2)).extracting(Event::revision).containsExactly(2L, 3L);
        }
    }

    private static void awaitRefusal(NightjarClient.Builder builder, String reason) {
        try (NightjarClient client = builder.build()) {
            Await.until(
                    reason,
                    TIMEOUT,
                    () -> catchThrowable(() -> client.awaitConnected(Duration.ZERO))
                            .toString()
                            .contains(reason));
        }
    }
}
