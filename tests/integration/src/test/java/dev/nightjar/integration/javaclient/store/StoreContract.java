/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.AsyncStore;
import dev.nightjar.AuthException;
import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Compare;
import dev.nightjar.Compare.Field;
import dev.nightjar.Compare.Relation;
import dev.nightjar.Event;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Lease;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.LocalCache;
import dev.nightjar.NoSpaceException;
import dev.nightjar.Op;
import dev.nightjar.Op.Range.Sort;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.integration.support.driver.Await;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Phaser;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
abstract class StoreContract {
    final Backend server;
    final Store store;

    StoreContract(Backend.Kind kind) {
        server = new Backend(kind);
        store = server.store();
    }

    @AfterEach
    void close() {
        server.close();
    }

    @Test
    void puts_gets_and_deletes() {
        assertThat(store.get("a")).isEmpty();
        assertThat(store.put("a", "1")).isEqualTo(new Result.Put(2, Optional.empty()));
        KeyValue first = new KeyValue(Bytes.of("a"), Bytes.of("1"), 2, 2, 1, 0);
        assertThat(store.put(Op.put("a", "2").withPrevious())).isEqualTo(new Result.Put(3, Optional.of(first)));
        KeyValue second = new KeyValue(Bytes.of("a"), Bytes.of("2"), 2, 3, 2, 0);
        assertThat(store.get("a")).contains(second);
        assertThat(store.range(Op.get("a").withRevision(2))).isEqualTo(new Result.Range(3, List.of(first), 1, false));
        assertThat(store.delete(Op.delete("a").withPrevious())).isEqualTo(new Result.Delete(4, 1, List.of(second)));
        assertThat(store.delete("a")).isEqualTo(new Result.Delete(4, 0, List.of()));
    }

    @Test
    void finds_the_revision_at_a_time_or_says_why_not() {
        if (server.lacksSubscribe()) {
            assertThatThrownBy(() -> store.revisionAt(Instant.now()))
                    .isInstanceOf(InvalidRequestException.class)
                    .hasMessageContaining("etcd keeps no times");
            assertThatThrownBy(store.async().revisionAt(Instant.now())::join)
                    .hasCauseInstanceOf(InvalidRequestException.class)
                    .hasMessageContaining("etcd keeps no times");
            return;
        }
        Instant atTwo = putInOwnMillisecond();
        Instant atThree = putInOwnMillisecond();
        assertThat(store.revisionAt(atTwo)).isEqualTo(2);
        assertThat(store.withNamespace("other/").async().revisionAt(atTwo).join())
                .isEqualTo(2);
        assertThat(store.revisionAt(Instant.MAX)).isEqualTo(3);
        assertThatThrownBy(() -> store.revisionAt(Instant.MIN))
                .isInstanceOf(InvalidRequestException.class)
                .hasMessageContaining("before the first recorded time");

        store.compact(3);
        assertThatThrownBy(() -> store.revisionAt(atTwo)).isInstanceOfSatisfying(CompactedException.class, e -> {
            assertThat(e.compactRevision()).isEqualTo(3);
            Instant oldest = Instant.parse(e.toString().replaceAll(".*oldest available time is (\\S+).*", "$1"));
            assertThat(oldest).isAfter(atTwo).isBeforeOrEqualTo(atThree);
            assertThat(store.revisionAt(oldest)).isEqualTo(3);
        });
    }

    /** Returns a time at which the put was the newest revision. */
    private Instant putInOwnMillisecond() {
        store.put("a", "1");
        Instant time = Instant.now();
        Await.until(
                "the next millisecond",
                Duration.ofMinutes(1),
                () -> Instant.now().isAfter(time.plusMillis(1)));
        return time;
    }

    @Test
    void shares_its_data_with_network_clients() throws IOException {
        store.put("a", "1");
        assertThat(server.post("kv/range", "{\"key\":\"YQ==\"}")).contains("\"value\":\"MQ==\"");
        server.post("kv/put", "{\"key\":\"YQ==\",\"value\":\"Mg==\"}");
        assertThat(store.get("a").orElseThrow().value()).hasToString("2");
    }

    @Test
    void ranges_sort_limit_and_count() {
        store.put("k/b", "3");
        store.put("k/a", "2");
        store.put("k/c", "1");
        store.put("k/a", "2");
        store.put("l", "outside");
        Op.Range all = Op.range(KeyRange.prefix("k/"));
        assertThat(keys(all)).isEqualTo("k/a k/b k/c");
        assertThat(keys(all.withSerializable().withDescending(Sort.KEY))).isEqualTo("k/c k/b k/a");
        assertThat(keys(all.withAscending(Sort.VALUE))).isEqualTo("k/c k/a k/b");
        assertThat(keys(all.withAscending(Sort.CREATE_REVISION))).isEqualTo("k/b k/a k/c");
        assertThat(keys(all.withAscending(Sort.MOD_REVISION))).isEqualTo("k/b k/c k/a");
        assertThat(keys(all.withDescending(Sort.VERSION).withLimit(1))).isEqualTo("k/a");
        assertThat(keys(Op.range(KeyRange.between("k/b", "l")))).isEqualTo("k/b k/c");
        assertThat(keys(Op.range(KeyRange.all()))).isEqualTo("k/a k/b k/c l");
        assertThat(store.range(all.withLimit(2)).more()).isTrue();
        assertThat(store.range(all.withCountOnly())).isEqualTo(new Result.Range(6, List.of(), 3, false));
        assertThat(store.range(all.withKeysOnly()).entries())
                .extracting(KeyValue::value)
                .containsOnly(Bytes.EMPTY);
    }

    private String keys(Op.Range read) {
        return String.join(
                " ",
                store.range(read).entries().stream()
                        .map(entry -> entry.key().toString())
                        .toList());
    }

    @Test
    void response_that_is_sent_in_chunks_arrives_whole() {
        List<Bytes> values = IntStream.range(0, 20)
                .mapToObj(i -> Bytes.of(String.valueOf((char) ('a' + i)).repeat(1_000_000)))
                .toList();
        values.forEach(value -> store.put(Bytes.of(value.toString().substring(0, 1)), value));
        assertThat(store.range(KeyRange.all()).entries().stream()
                        .map(KeyValue::value)
                        .toList()
                        .equals(values))
                .isTrue();
        assertThat(store.delete(Op.delete(KeyRange.all()).withPrevious())
                        .previous()
                        .size())
                .isEqualTo(20);
    }

    @Test
    void repeated_then_and_or_else_add_to_their_branch() {
        Op.Txn txn = Op.when(Compare.absent("a"))
                .then(Op.put("a", "1"))
                .orElse(Op.delete("a"))
                .then(Op.put("b", "2"))
                .orElse(Op.delete("b"));

        assertThat(txn.success()).containsExactly(Op.put("a", "1"), Op.put("b", "2"));
        assertThat(txn.failure()).containsExactly(Op.delete("a"), Op.delete("b"));
    }

    @Test
    void transactions_choose_a_branch_and_nest() {
        Op.Txn claim = Op.when(Compare.absent("owner"))
                .then(Op.put("owner", "me"), Op.when(Compare.exists("x")).orElse(Op.delete("y")))
                .orElse(Op.get("owner"));
        assertThat(store.txn(claim))
                .isEqualTo(new Result.Txn(
                        2,
                        true,
                        List.of(
                                new Result.Put(2, Optional.empty()),
                                new Result.Txn(2, false, List.of(new Result.Delete(2, 0, List.of()))))));
        KeyValue owner = store.get("owner").orElseThrow();
        assertThat(store.txn(claim))
                .isEqualTo(new Result.Txn(2, false, List.of(new Result.Range(2, List.of(owner), 1, false))));
    }

    @Test
    void conditions_compare_each_field() {
        long lease = store.grantLease(Duration.ofMinutes(5)).id();
        store.put("other", "");
        store.put("a", "1");
        KeyValue old = store.get("a").orElseThrow();
        store.put(Op.put("a", "2").withLease(lease));
        KeyRange key = KeyRange.of("a");
        assertThat(List.of(
                        Compare.valueIs("a", "2"),
                        Compare.value(key, Relation.GREATER, Bytes.of("1")),
                        Compare.number(key, Field.VERSION, Relation.EQUAL, 2),
                        Compare.number(key, Field.CREATE_REVISION, Relation.EQUAL, 3),
                        Compare.number(key, Field.MOD_REVISION, Relation.EQUAL, 4),
                        Compare.number(key, Field.LEASE_ID, Relation.EQUAL, lease),
                        Compare.number(KeyRange.all(), Field.VERSION, Relation.LESS, 3)))
                .allMatch(condition -> store.txn(Op.when(condition)).succeeded());
        assertThat(List.of(
                        Compare.unchanged(old),
                        Compare.valueIs("missing", ""),
                        Compare.number(KeyRange.all(), Field.VERSION, Relation.NOT_EQUAL, 1)))
                .noneMatch(condition -> store.txn(Op.when(condition)).succeeded());
    }

    @Test
    void leases_own_keys_until_they_are_revoked() {
        // grpc-proxy may withhold a response for a third of the TTL, which has to be within the request timeout.
        Lease lease = store.grantLease(Duration.ofMillis(120_001));
        assertThat(lease.ttl()).hasSeconds(121);
        store.put(Op.put("a", "1").withLease(lease.id()));
        assertThat(store.renewLease(lease.id())).isEqualTo(lease);
        assertThat(store.lease(lease.id()).orElseThrow().keys()).containsExactly(Bytes.of("a"));
        assertThat(store.leaseIds()).containsExactly(lease.id());

        store.revokeLease(lease.id());
        assertThat(store.get("a")).isEmpty();
        assertThat(store.lease(lease.id())).isEmpty();
        assertThatThrownBy(() -> store.renewLease(lease.id())).isInstanceOf(LeaseNotFoundException.class);
        assertThatThrownBy(() -> store.revokeLease(lease.id())).isInstanceOf(LeaseNotFoundException.class);
        assertThatThrownBy(() -> store.put(Op.put("a", "1").withLease(lease.id())))
                .isInstanceOf(LeaseNotFoundException.class)
                .hasMessage("etcdserver: requested lease not found");
    }

    @Test
    void invalid_requests_get_the_errors_of_the_network_api() {
        assertInvalid(() -> store.put("", "x"), "etcdserver: key is not provided");
        if (server.kind().deployment().hasNginx()) {
            assertInvalid(() -> store.put("a", "x".repeat(1_100_000)), "HTTP status code 413 from a proxy");
        } else if (server.kind().deployment().hasGrpcProxy()) {
            assertInvalid(() -> store.put("a", "x".repeat(1_600_000)), "larger than max");
        } else {
            assertInvalid(() -> store.put("a", "x".repeat(1_600_000)), "etcdserver: request is too large");
            assertInvalid(() -> store.put("a", "x".repeat(3 << 20)), "large");
        }
        assertInvalid(() -> store.range(Op.get("a").withRevision(9)), "required revision is a future revision");
        assertInvalid(() -> store.txn(Op.when().then(Op.put("a", "1"), Op.put("a", "2"))), "duplicate key");
        Op[] many = IntStream.range(0, 129).mapToObj(i -> Op.get("k" + i)).toArray(Op[]::new);
        assertInvalid(() -> store.txn(Op.when().then(many)), "too many operations");
        assertInvalid(() -> store.grantLease(Duration.ofSeconds(Long.MAX_VALUE, 1)), "too large lease TTL");
        assertThat(store.put("a", "1").revision()).isEqualTo(2);
    }

    private static void assertInvalid(Runnable request, String text) {
        assertThatThrownBy(request::run)
                .isInstanceOf(InvalidRequestException.class)
                .hasMessageContaining(text);
    }

    @Test
    void compacted_history_cannot_be_read() {
        store.put("a", "1");
        store.compact(store.put("a", "2").revision());
        assertThatThrownBy(() -> store.range(Op.get("a").withRevision(2)))
                .isInstanceOfSatisfying(
                        CompactedException.class,
                        e -> assertThat(e.compactRevision()).isEqualTo(server.isRemote() ? 0 : 3));
        assertThatThrownBy(() -> store.compact(3)).isInstanceOf(CompactedException.class);
    }

    @Test
    void quota_is_enforced() {
        try (Backend small = new Backend(server.kind(), "quota-backend-bytes=1048576")) {
            assertThatThrownBy(() ->
                            IntStream.range(0, 1000).forEach(i -> small.store().put("a", "x".repeat(100_000))))
                    .isInstanceOf(NoSpaceException.class);
        }
    }

    @Test
    void interrupt_aborts_a_call_and_preserves_the_interrupt_status() {
        Lease lease = store.grantLease(Duration.ofMinutes(1));
        assertThatThrownBy(() -> {
                    while (true) { // a response may arrive before the caller has to wait
                        Thread.currentThread().interrupt();
                        store.renewLease(lease.id());
                    }
                })
                .isInstanceOf(UnavailableException.class);
        assertThat(Thread.interrupted()).isTrue();
        assertThat(store.lease(lease.id())).isPresent();
    }

    @Test
    void authorization_applies_and_logins_are_renewed() throws Exception {
        Store early = server.store("reader", "secret");
        early.put("a", "1");
        for (String user : List.of("root", "reader")) {
            server.post("auth/user/add", "{\"name\":\"%s\",\"password\":\"secret\"}".formatted(user));
            server.post("auth/role/add", "{\"name\":\"%s\"}".formatted(user));
            server.post("auth/user/grant", "{\"user\":\"%s\",\"role\":\"%s\"}".formatted(user, user));
        }
        server.post("auth/role/grant", "{\"name\":\"reader\",\"perm\":{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}}");
        server.post("auth/enable", "{}");

        assertThatThrownBy(() -> store.get("a")).isInstanceOf(AuthException.class);
        assertThatThrownBy(() -> store.watch(Watch.key("a"), batch -> {})).isInstanceOf(AuthException.class);
        assertThatThrownBy(() -> server.store("root", "wrong").get("a"))
                .isInstanceOf(AuthException.class)
                .hasMessageContaining("invalid user ID or password");
        assertThat(early.get("a")).isPresent();
        assertThatThrownBy(() -> early.put("a", "2")).isInstanceOf(AuthException.class);
        assertThat(Recorder.subscribe(early, Watch.key("b")).error.get()).isInstanceOf(AuthException.class);

        Recorder watch = Recorder.subscribe(server.store("reader", "secret"), Watch.key("a"));
        Store root = server.store("root", "secret");
        long lease = root.grantLease(Duration.ofMinutes(1)).id();
        root.put(Op.put("a", "2").withLease(lease));
        assertThat(watch.request(1).take(1).get(0).value()).hasToString("2");
        if (!server.kind().deployment().hasGrpcProxy()) { // it renews leases without the client's token
            assertThat(server.store("root", "secret").renewLease(lease).id()).isEqualTo(lease);
        }

        String login = server.post("auth/authenticate", "{\"name\":\"root\",\"password\":\"secret\"}");
        String token = login.replaceAll("(?s).*\"token\":\"([^\"]*)\".*", "$1");
        server.post("auth/user/changepw", "{\"name\":\"reader\",\"password\":\"secret\"}", token);
        assertThat(early.get("a")).as("after its token was revoked").isPresent();
    }

    @Test
    void scan_reads_one_revision_whatever_the_sizes_of_the_values() {
        for (int i = 0; i < 3; i++) {
            store.txn(Op.when()
                    .then(IntStream.range(100 * i, 100 * i + 100)
                            .mapToObj(n -> Op.put("k/a" + n, "small"))
                            .toArray(Op[]::new)));
        }
        IntStream.range(0, 10).forEach(i -> store.put("k/b" + i, "x".repeat(1_000_000))); // more than a page may hold
        store.put("l", "outside");
        Result.Range expected = store.range(KeyRange.prefix("k/"));

        Scan scan = store.scan(KeyRange.prefix("k/"));
        long later = store.txn(Op.when().then(Op.delete("k/b3"), Op.put("k/c", "new")))
                .revision();

        assertThat(scan.revision()).isEqualTo(expected.revision());
        assertThat(scan.stream().toList().equals(expected.entries())).isTrue();
        assertThat(store.scan(KeyRange.prefix("missing"))).isEmpty();
        assertThat(store.withNamespace("k/a").scan(KeyRange.all())).hasSize(300);
        store.compact(later);
        assertThatThrownBy(() -> scan.forEach(entry -> {})).isInstanceOf(CompactedException.class);
        assertThatThrownBy(() -> store.scan(Op.get("k").withLimit(1))).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void namespace_confines_every_kind_of_request() throws Exception {
        Store app = store.withNamespace("app/").withNamespace("one/");
        Recorder watch = Recorder.subscribe(
                app, Watch.of(new KeyRange(Bytes.EMPTY, KeyRange.all().end())));
        LocalCache cache = app.cache(Subscription.prefix(""));
        long lease = store.grantLease(Duration.ofMinutes(5)).id();
        List.of("app/one", "app/one0", "k")
                .forEach(key -> store.put(Op.put(key, "outside").withLease(lease)));

        long revision = app.txn(Op.when(Compare.absent("k"))
                        .then(Op.when().then(Op.put("k", "inside").withLease(lease))))
                .revision();

        KeyValue entry = new KeyValue(Bytes.of("k"), Bytes.of("inside"), revision, revision, 1, lease);
        assertThat(store.get("app/one/k")).isPresent();
        assertThat(app.scan(KeyRange.all())).containsExactly(entry);
        assertThat(watch.request(1).take(1)).extracting(Event::entry).containsExactly(entry);
        assertThat(cache.awaitRevision(revision).entries().values()).containsExactly(entry);
        assertThat(app.lease(lease).orElseThrow().keys()).containsExactly(entry.key());
        assertInvalid(() -> app.put("", "x"), "key is not provided");
        assertInvalid(() -> app.delete(new KeyRange(Bytes.EMPTY, KeyRange.all().end())), "key is not provided");
        assertThat(app.delete(Op.delete(KeyRange.all()).withPrevious()).previous())
                .containsExactly(entry);
        assertThat(store.range(KeyRange.all()).count()).isEqualTo(3);
    }

    @Test
    void futures_have_the_results_and_exceptions_of_the_blocking_calls() {
        AsyncStore async = store.async();
        assertThat(async.put("a", "1").join().revision()).isEqualTo(2);
        assertThat(async.get("a").join()).isEqualTo(store.get("a"));
        assertThat(async.txn(Op.when(Compare.exists("a"))).join().succeeded()).isTrue();
        assertThat(async.delete("a").join().deleted()).isEqualTo(1);
        async.compact(3).join();
        assertThatThrownBy(async.range(Op.get("a").withRevision(2))::join).hasCauseInstanceOf(CompactedException.class);
        Lease lease = async.grantLease(Duration.ofMinutes(1)).join();
        assertThat(async.leaseIds().join()).containsExactly(lease.id());
        async.revokeLease(lease.id()).join();
        assertThat(async.lease(lease.id()).join()).isEmpty();
        assertThatThrownBy(async.renewLease(lease.id())::join).hasCauseInstanceOf(LeaseNotFoundException.class);
        server.close();
        assertThatThrownBy(async.put("a", "2")::join).hasCauseExactlyInstanceOf(UnavailableException.class);
    }

    @Test
    void interrupted_thread_sends_no_write() {
        Thread.currentThread().interrupt();
        assertThatThrownBy(() -> store.put("a", "1")).isExactlyInstanceOf(UnavailableException.class);
        assertThat(Thread.interrupted()).isTrue();
        assertThat(store.put("b", "1").revision()).isEqualTo(2);
    }

    /** jetcd#1089: a blocking call in a callback deadlocks. */
    @Test
    void callbacks_may_all_block_and_call_the_store() {
        int count = 40;
        Phaser everybody = new Phaser(count + 1);
        for (int i = 0; i < count; i++) {
            store.watch(
                    Watch.key("go"),
                    batch -> store.async()
                            .get("go")
                            .thenRun(() -> {
                                store.async()
                                        .put("nested", store.get("go").toString())
                                        .join();
                                everybody.arriveAndAwaitAdvance();
                            })
                            .join());
        }
        store.put("go", "now");

        Await.until("all callbacks block", Duration.ofMinutes(1), () -> everybody.getArrivedParties() == count);
        assertThat(store.get("nested").orElseThrow().version()).isEqualTo(count);
        everybody.arrive();
    }
}
