/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.StartException;
import dev.nightjar.UnavailableException;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.common.exception.CompactedException;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import java.io.File;
import java.net.ConnectException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the fault controls through a network client. The tests share one cluster, so each also exercises the reset. None
 * may log a warning.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class ControlsContract {
    private NightjarCluster cluster;
    Warnings warnings;

    abstract NightjarCluster.Builder builder();

    @BeforeAll
    void start() {
        warnings = new Warnings();
        cluster = builder().members(3).seed("seed", "value").start();
    }

    @BeforeEach
    void reset() {
        cluster.reset();
    }

    @AfterEach
    void assertNoWarnings() {
        assertThat(warnings.drain()).isEmpty();
        assertThat(warningsOf(cluster)).isEmpty();
    }

    /** Also works for a child process, whose log does not reach SLF4J. */
    private static List<String> warningsOf(NightjarCluster cluster) {
        return cluster.log().stream()
                .filter(line -> line.contains(" WARN  [") || line.contains(" ERROR ["))
                .toList();
    }

    /** A member logs an alarm on its next tick, so a test that clears the alarm sooner would not see the line's level. */
    private static void awaitAlarmInLog(NightjarCluster cluster) {
        await().atMost(Duration.ofSeconds(60))
                .until(() -> cluster.log().stream().anyMatch(line -> line.contains("an alarm is active")));
    }

    @AfterAll
    void close() {
        cluster.close();
        warnings.close();
        assertThat(warnings.drain()).isEmpty();
    }

    private void assertOnEveryMember(String key, Optional<String> value) {
        for (ClusterMember member : cluster.members()) {
            try (Jetcd client = Jetcd.of(member)) {
                assertThat(client.getLocally(key)).as("%s", member).isEqualTo(value);
            }
        }
    }

    @Test
    void shares_its_data_with_network_clients() {
        try (Jetcd client = Jetcd.of(cluster.leader())) {
            client.put("ä/1", "one");
            long revision = cluster.put("ä/2", "");
            cluster.put("å", "after the prefix");

            assertThat(client.getLocally("ä/2")).contains("");
            assertThat(cluster.revision()).isEqualTo(revision + 1);
            assertThat(cluster.getPrefix("ä")).isEqualTo(Map.of("ä/1", "one", "ä/2", ""));
            assertThat(cluster.delete("ä/1")).isTrue();
            assertThat(cluster.delete("ä/1")).isFalse();
            assertThat(cluster.get("ä/1")).isEmpty();
        }
    }

    @Test
    void killed_leader_is_replaced_and_catches_up_on_restart() {
        ClusterMember old = cluster.leader();
        URI endpoint = old.endpoint();
        old.kill();

        assertThat(old.isRunning()).isFalse();
        assertThatThrownBy(() -> new Socket(endpoint.getHost(), endpoint.getPort()).close())
                .isInstanceOf(ConnectException.class);
        assertThat(cluster.leader()).isNotEqualTo(old);
        cluster.put("missed", "yes");
        old.start();

        assertThat(old.endpoint()).isEqualTo(endpoint);
        assertOnEveryMember("missed", Optional.of("yes"));
    }

    @Test
    void members_can_be_started_one_by_one_after_all_were_down() {
        cluster.put("durable", "yes");
        cluster.members().forEach(ClusterMember::kill);
        assertThatThrownBy(() -> cluster.get("durable"))
                .isInstanceOf(UnavailableException.class)
                .hasMessageContaining("no quorum: [m0 down, m1 down, m2 down]");

        cluster.member(0).start();
        assertThat(cluster.member(0).isRunning()).isFalse();
        cluster.member(0).kill(); // cancels the start
        cluster.member(0).start();
        cluster.member(1).start();
        assertThat(cluster.member(0).isRunning()).isTrue();
        cluster.member(2).restart();

        assertOnEveryMember("durable", Optional.of("yes"));
    }

    @Test
    void paused_member_responds_only_after_it_resumes() {
        ClusterMember paused = cluster.leader();
        try (Jetcd client = Jetcd.of(paused)) {
            assertThat(client.getLocally("seed")).contains("value");
            paused.pause();
            CompletableFuture<Optional<String>> read = client.getLocallyAsync("seed");

            assertThat(cluster.leader()).isNotEqualTo(paused);
            cluster.put("meanwhile", "yes");
            assertThat(read).isNotDone();
            paused.resume();

            assertThat(Jetcd.await(read)).contains("value");
            assertThat(client.getLocally("meanwhile")).contains("yes");
        }
    }

    @Test
    void isolated_leader_is_stale_until_the_partition_heals() {
        ClusterMember old = cluster.leader();
        try (Jetcd client = Jetcd.of(old)) {
            old.isolate();
            cluster.put("majority", "yes");

            assertThat(client.getLocally("majority")).isEmpty();
            assertThatThrownBy(() -> cluster.moveLeader(old)).isInstanceOf(IllegalStateException.class);
            cluster.partition(old, cluster.leader());
            assertThatThrownBy(cluster::leader).hasMessageContaining("no quorum");
            cluster.heal();

            assertThat(client.getLocally("majority")).contains("yes");
        }
    }

    @Test
    void moves_the_leader() {
        for (ClusterMember target : cluster.members()) {
            cluster.moveLeader(target);
            try (Jetcd client = Jetcd.of(target)) {
                var status = Jetcd.await(client.client()
                        .getMaintenanceClient()
                        .statusMember(target.endpoint().toString()));
                assertThat(status.getLeader()).isEqualTo(status.getHeader().getMemberId());
            }
        }
    }

    @Test
    void expires_a_lease() throws InterruptedException {
        // One member, because a new watch on a lagging member would also receive the two puts.
        try (Jetcd client = Jetcd.of(cluster.followers().get(0))) {
            long first = client.putLeased("lease/1", 600);
            client.putLeased("lease/2", 600);
            Jetcd.Events events = client.watch("lease/");

            cluster.expireLease(first);
            assertThat(cluster.getPrefix("lease/")).containsOnlyKeys("lease/2");
            cluster.expireLeaseOf("lease/2");

            assertThat(List.of(events.next(), events.next())).containsExactly("DELETE lease/1", "DELETE lease/2");
            assertThatThrownBy(() -> cluster.expireLease(first)).isInstanceOf(LeaseNotFoundException.class);
            assertThatThrownBy(() -> cluster.expireLeaseOf("seed")).isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void advanced_lease_time_expires_due_leases_and_survives_a_leader_change() {
        try (Jetcd client = Jetcd.of(cluster)) {
            client.putLeased("lease/short", 600);
            client.putLeased("lease/long", 1000);
            long renewed = client.putLeased("lease/renewed", 1000);

            cluster.advanceLeaseTime(Duration.ofMinutes(10));
            assertThat(cluster.getPrefix("lease/")).containsOnlyKeys("lease/long", "lease/renewed");
            cluster.moveLeader(cluster.followers().get(0));
            assertThat(renewOnce(renewed)).contains("\"TTL\":\"1000\"");
            cluster.advanceLeaseTime(Duration.ofSeconds(700));

            assertThat(cluster.getPrefix("lease/")).containsOnlyKeys("lease/renewed");
            assertThat(Jetcd.await(client.client().getLeaseClient().timeToLive(renewed, LeaseOption.DEFAULT))
                            .getTTL())
                    .isBetween(200L, 301L);
        }
    }

    /** Over HTTP, because jetcd's keepAliveOnce sends a second renewal after it has returned. */
    private String renewOnce(long lease) {
        return Gateway.of(cluster.member(0)).call("lease/keepalive", "{'ID':'" + lease + "'}");
    }

    @Test
    void dropped_watch_resumes_without_a_gap() throws InterruptedException {
        try (Jetcd client = Jetcd.of(cluster)) {
            Jetcd.Events events = client.watch("w/");
            cluster.put("w/1", "");
            assertThat(events.next()).isEqualTo("PUT w/1");

            cluster.dropWatchStreams();
            cluster.put("w/2", "");

            assertThat(events.next())
                    .isInstanceOfSatisfying(
                            EtcdException.class,
                            error -> assertThat(error.getErrorCode()).isEqualTo(ErrorCode.UNAVAILABLE));
            assertThat(events.next()).isEqualTo("PUT w/2");
        }
    }

    @Test
    void compaction_under_watchers_fails_busy_and_idle_watches() throws InterruptedException {
        try (Jetcd client = Jetcd.of(cluster.followers().get(0))) {
            Jetcd.Events busy = client.watch("w/");
            Jetcd.Events idle = client.watch("idle/");

            long revision = cluster.compactUnderWatchers(() -> client.put("w/missed", ""));

            for (Jetcd.Events events : List.of(busy, idle)) {
                assertThat(events.next())
                        .isInstanceOfSatisfying(
                                CompactedException.class,
                                error ->
                                        assertThat(error.getCompactedRevision()).isEqualTo(revision));
            }
            GetOption before = GetOption.builder().withRevision(revision - 1).build();
            assertThatThrownBy(() -> Jetcd.await(client.client().getKVClient().get(Jetcd.bytes("seed"), before)))
                    .hasMessageContaining("compacted");
            assertThat(cluster.getPrefix("")).containsOnlyKeys("seed", "w/missed");
            Jetcd.Events fresh = client.watch("w/");
            cluster.put("w/later", "");
            assertThat(fresh.next()).isEqualTo("PUT w/later");
        }
    }

    @Test
    void watch_receives_earlier_writes_before_the_compacted_error() throws InterruptedException {
        try (Jetcd client = Jetcd.of(cluster)) {
            Jetcd.Events events = client.watch("w/");
            cluster.put("w/1", "");

            cluster.compactUnderWatchers();

            assertThat(events.next()).isEqualTo("PUT w/1");
            assertThat(events.next()).isInstanceOf(CompactedException.class);
        }
    }

    @Test
    void watches_continue_after_a_plain_compaction_and_after_missed_writes_throws() throws InterruptedException {
        try (Jetcd client = Jetcd.of(cluster)) {
            Jetcd.Events events = client.watch("w/");
            assertThat(cluster.compact()).isEqualTo(cluster.compact());

            assertThatThrownBy(() -> cluster.compactUnderWatchers(() -> {
                        cluster.put("w/1", "");
                        throw new ArithmeticException();
                    }))
                    .isInstanceOf(ArithmeticException.class);

            assertThat(events.next()).isEqualTo("PUT w/1");
        }
    }

    @Test
    void raises_and_clears_the_nospace_alarm() {
        try (Jetcd client = Jetcd.of(cluster)) {
            cluster.raiseNoSpace();
            assertThatThrownBy(() -> client.put("key", "")).hasMessageContaining("database space exceeded");
            assertThat(client.getLocally("seed")).contains("value");
            awaitAlarmInLog(cluster);

            cluster.clearNoSpace();
            client.put("key", "");
        }
    }

    @Test
    void reset_undoes_data_and_faults() throws InterruptedException {
        List<URI> endpoints = cluster.endpoints();
        List<ClusterMember> followers = cluster.followers();
        try (Jetcd client = Jetcd.of(cluster.leader())) {
            long lease = client.putLeased("leased", 600);
            cluster.put("seed", "changed");
            Jetcd.Events events = client.watch("seed");
            cluster.raiseNoSpace();
            followers.get(0).stop();
            followers.get(1).pause();
            followers.get(1).isolate();

            cluster.reset();

            assertThat(cluster.endpoints()).isEqualTo(endpoints);
            assertThat(cluster.getPrefix("")).isEqualTo(Map.of("seed", "value"));
            assertOnEveryMember("seed", Optional.of("value"));
            assertThatThrownBy(() -> cluster.expireLease(lease)).isInstanceOf(LeaseNotFoundException.class);
            assertThat(List.of(events.next(), events.next())).containsExactly("DELETE seed", "PUT seed");
        }
    }

    @Test
    void full_store_logs_a_warning_and_reset_frees_it() {
        try (NightjarCluster small = builder()
                .flag("quota-backend-bytes", "1000000")
                .seed("seed", "value")
                .start()) {
            String value = "x".repeat(100_000);
            assertThatThrownBy(() -> IntStream.range(0, 100).forEach(i -> small.put("key", value)))
                    .hasMessageContaining("database space exceeded");
            awaitAlarmInLog(small);
            assertThat(warningsOf(small)).isNotEmpty().allMatch(line -> line.contains("raising alarm"));

            small.reset();

            small.put("key", value);
            assertThat(small.getPrefix("")).containsOnlyKeys("key", "seed");
        }
        assertThat(warnings.drain()).allMatch(line -> line.contains("raising alarm"));
    }

    @Test
    void reset_undoes_authentication_that_the_test_has_enabled() {
        Gateway client = Gateway.of(cluster.followers().get(0));
        client.call("auth/user/add", "{'name':'root','options':{'no_password':true}}");
        client.call("auth/user/grant", "{'user':'root','role':'root'}");
        client.call("auth/user/grant", "{'user':'root','role':'root'}");
        client.call("auth/role/add", "{'name':'extra'}");
        client.call("auth/enable", "{}");
        assertThat(client.fail("kv/put", "{'key':'aw=='}")).contains("user name is empty");
        cluster.put("handle", "works");
        assertThat(cluster.get("handle")).contains("works");

        cluster.reset();

        assertOnEveryMember("seed", Optional.of("value"));
        assertThat(client.call("auth/user/list", "{}")).doesNotContain("users");
        assertThat(client.call("auth/role/list", "{}")).doesNotContain("roles");
    }

    @Test
    void reset_restores_the_configured_users() {
        try (NightjarCluster secure =
                builder().auth("secret").user("alice", "wonder", "k").start()) {
            Gateway anonymous = Gateway.of(secure.member(0));
            List<Consumer<Gateway>> changes = List.of(
                    root -> root.call("auth/user/changepw", "{'name':'root','password':'other'}"),
                    root -> root.call("auth/user/changepw", "{'name':'alice','password':'other'}"),
                    root -> root.call("auth/user/delete", "{'name':'alice'}"),
                    root -> root.call("auth/user/grant", "{'user':'alice','role':'root'}"),
                    root -> root.call("auth/role/grant", "{'name':'alice','perm':{'permType':'WRITE','key':'eA=='}}"),
                    root -> root.call("auth/role/delete", "{'role':'alice'}"),
                    root -> root.call("auth/disable", "{}"));
            for (Consumer<Gateway> change : changes) {
                change.accept(anonymous.login("root", "secret"));

                secure.reset();

                Gateway alice = anonymous.login("alice", "wonder");
                alice.call("kv/put", "{'key':'aw=='}");
                assertThat(alice.fail("kv/put", "{'key':'eA=='}")).contains("permission denied");
            }
            Gateway root = anonymous.login("root", "secret");
            root.call("auth/user/add", "{'name':'bob','password':'pw'}");
            Gateway bob = anonymous.login("bob", "pw");

            secure.reset();

            root.fail("auth/user/delete", "{'name':'root'}");
            assertThat(root.call("auth/user/list", "{}")).contains("[\"alice\",\"root\"]");
            assertThat(bob.fail("kv/put", "{'key':'aw=='}")).contains("invalid auth token");
            anonymous.fail("auth/authenticate", "{'name':'bob','password':'pw'}");
            assertThat(warningsOf(secure)).isEmpty();
        }
    }

    @Test
    void reset_undoes_maintenance_and_releases_locks() {
        ClusterMember leader = cluster.leader();
        Gateway client = Gateway.of(leader);
        client.call("lease/grant", "{'ID':1,'TTL':600}");
        client.call("lock/lock", "{'name':'aw==','lease':1}");
        client.call("maintenance/downgrade", "{'action':'ENABLE','version':'3.6'}");
        client.call("maintenance/defragment", "{}");
        cluster.compact();
        cluster.moveLeader(cluster.followers().get(0));
        for (ClusterMember member : cluster.members()) {
            String id = Gateway.of(member).memberId();
            client.call("maintenance/alarm", "{'action':'ACTIVATE','alarm':'CORRUPT','memberID':'" + id + "'}");
        }
        cluster.restart();

        cluster.reset();

        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(client.call("maintenance/alarm", "{}")).doesNotContain("CORRUPT");
        client.call("maintenance/downgrade", "{'action':'VALIDATE','version':'3.6'}");
        client.call("lease/grant", "{'ID':1,'TTL':600}");
        client.call("lock/lock", "{'name':'aw==','lease':1}");
    }

    @Test
    void reset_recovers_the_quorum_that_an_added_member_has_cost() {
        try (NightjarCluster single = builder().start()) {
            Gateway client = Gateway.of(single.member(0));
            String members = client.members();
            long revision = single.put("key", "");
            client.call(
                    "cluster/member/add", "{'peerURLs':['" + cluster.peerUrls().get(0) + "']}");
            single.stop();

            single.reset();

            assertThat(client.members()).isEqualTo(members);
            assertThat(single.getPrefix("")).isEmpty();
            assertThat(single.revision()).isGreaterThan(revision);
            client.call("kv/compaction", "{'revision':" + single.revision() + "}");
            assertThat(warningsOf(single)).isEmpty();
        }
    }

    @Test
    void reset_undoes_membership_changes() {
        // The strict check would reject changes for five seconds after each start.
        try (NightjarCluster three = builder()
                .members(3)
                .flag("strict-reconfig-check", "false")
                .seed("seed", "value")
                .start()) {
            Gateway client = Gateway.of(three.leader());
            String members = client.members();
            String follower = Gateway.of(three.followers().get(0)).memberId();
            List<Runnable> changes = List.of(
                    () -> client.call(
                            "cluster/member/update", "{'ID':'" + follower + "','peerURLs':['http://127.0.0.1:1']}"),
                    () -> {
                        String added = client.call(
                                "cluster/member/add", "{'peerURLs':['http://127.0.0.1:1'],'isLearner':true}");
                        client.fail("cluster/member/promote", "{'ID':'" + Gateway.field(added, "ID") + "'}");
                    },
                    () -> client.call("cluster/member/remove", "{'ID':'" + follower + "'}"),
                    () -> {
                        client.call("cluster/member/remove", "{'ID':'" + client.memberId() + "'}");
                        await().atMost(Duration.ofSeconds(60))
                                .until(() -> !three.members().stream().allMatch(ClusterMember::isRunning));
                    });
            for (Runnable change : changes) {
                long revision = three.put("seed", "changed");
                change.run();

                three.reset();

                assertThat(client.members()).isEqualTo(members);
                assertThat(three.revision()).isGreaterThan(revision);
                assertThat(three.getPrefix("")).isEqualTo(Map.of("seed", "value"));
                assertThat(three.members()).allMatch(ClusterMember::isRunning);
                assertThat(warningsOf(three)).isEmpty();
            }
        }
    }

    @Test
    void names_and_peer_urls_are_those_of_the_member_list() {
        try (Jetcd client = Jetcd.of(cluster)) {
            assertThat(Jetcd.await(client.client().getClusterClient().listMember())
                            .getMembers())
                    .map(member -> member.getName() + member.getPeerURIs() + member.getClientURIs())
                    .containsExactlyInAnyOrderElementsOf(cluster.members().stream()
                            .map(member -> member.name() + List.of(member.peerUrl()) + List.of(member.endpoint()))
                            .toList());
            assertThat(cluster.peerUrls())
                    .isEqualTo(cluster.members().stream()
                            .map(ClusterMember::peerUrl)
                            .toList());
        }
    }

    @Test
    void whole_cluster_stops_and_starts_with_its_data_and_watches() throws InterruptedException {
        try (Jetcd client = Jetcd.of(cluster)) {
            Jetcd.Events events = client.watch("w/");
            cluster.put("w/1", "");
            assertThat(events.next()).isEqualTo("PUT w/1");

            cluster.stop();
            assertThat(cluster.members()).noneMatch(ClusterMember::isRunning);
            cluster.start();

            assertOnEveryMember("w/1", Optional.of(""));
            cluster.put("w/2", "");
            Object next = events.next();
            while (next instanceof EtcdException) {
                next = events.next();
            }
            assertThat(next).isEqualTo("PUT w/2");
        }
    }

    @Test
    void serves_own_certificates_and_requires_those_of_clients(@TempDir Path directory) throws Exception {
        Certificates files = Certificates.generate(directory);
        try (NightjarCluster secure = builder()
                        .tls(files.cert(), files.key(), files.ca())
                        .clientCertAuth(files.ca())
                        .user("etcd0", "unused", "app/")
                        .start();
                Jetcd client = new Jetcd(files.clientWithCertificate(secure));
                Jetcd stranger = new Jetcd(files.clientWithCertificate(secure)
                        .sslContext(ssl -> ssl.trustManager(files.ca().toFile()))
                        .waitForReady(false))) {
            assertThat(secure.caFile()).isEqualTo(files.ca());
            client.put("app/key", "");
            assertThatThrownBy(() -> client.put("other", "")).hasMessageContaining("permission denied");
            assertThatThrownBy(() -> stranger.put("app/key", "")).hasStackTraceContaining("UNAVAILABLE");
            secure.reset();
        }

        Path bad = Files.writeString(directory.resolve("bad.pem"), "not PEM");
        for (Path file : List.of(bad, directory.resolve("missing.pem"))) {
            for (NightjarCluster.Builder builder : List.of(
                    builder().tls(file, files.key(), files.ca()),
                    builder().tls(files.cert(), file, files.ca()),
                    builder().tls(files.cert(), files.key(), file),
                    builder().clientCertAuth(file))) {
                assertThatThrownBy(builder::start)
                        .isInstanceOf(StartException.class)
                        .hasMessageContaining(file.toString());
            }
        }
    }

    @Test
    void serves_tls_and_authentication_across_a_restart() throws Exception {
        try (NightjarCluster secure = builder()
                .tls()
                .auth("secret")
                .user("alice", "wonder", "app/")
                .seed("app/seed", "value")
                .start()) {
            secure.member(0).restart();
            secure.reset();
            File ca = secure.caFile().toFile();
            ClientBuilder tls = Client.builder().endpoints(secure.endpoints()).sslContext(ssl -> ssl.trustManager(ca));
            try (Jetcd anonymous = new Jetcd(tls.copy());
                    Jetcd root = new Jetcd(tls.copy().user(Jetcd.bytes("root")).password(Jetcd.bytes("secret")));
                    Jetcd alice =
                            new Jetcd(tls.copy().user(Jetcd.bytes("alice")).password(Jetcd.bytes("wonder")))) {
                root.put("other", "");
                assertThat(alice.getLocally("app/seed")).contains("value");
                assertThatThrownBy(() -> alice.put("other", "")).hasMessageContaining("permission denied");
                assertThatThrownBy(() -> anonymous.put("other", "")).hasMessageContaining("user name is empty");
            }
            HttpClient http =
                    HttpClient.newBuilder().sslContext(secure.sslContext()).build();
            HttpRequest version = HttpRequest.newBuilder(
                            secure.endpoints().get(0).resolve("/version"))
                    .build();
            assertThat(http.send(version, HttpResponse.BodyHandlers.ofString()).body())
                    .contains("etcdserver");
        }
    }

    @Test
    void seeds_more_data_than_fits_in_one_transaction() {
        Map<String, String> seed = new HashMap<>(Map.of("large", "x".repeat(1_400_000)));
        IntStream.range(0, 300).forEach(i -> seed.put("key" + i, "y".repeat(i < 20 ? 200_000 : 1)));
        try (NightjarCluster seeded = builder().seed(seed).start()) {
            assertThat(seeded.getPrefix("").equals(seed)).isTrue();
        }
    }

    @Test
    void export_file_seeds_binary_keys_and_values_also_after_a_reset() {
        ByteSequence key = Jetcd.bytes("app/").concat(ByteSequence.from(new byte[] {-1}));
        try (NightjarCluster seeded = builder().seedResource("export.yaml").start();
                Jetcd client = Jetcd.of(seeded)) {
            for (int round = 0; round < 2; round++) {
                assertThat(seeded.getPrefix("")).hasSize(2).containsEntry("app/color", "gr\u00fcn");
                assertThat(Jetcd.await(client.client().getKVClient().get(key)).getKvs())
                        .extracting(found -> found.getValue().getBytes())
                        .containsExactly(new byte[] {-1, 0, -128});
                Jetcd.await(client.client().getKVClient().put(key, Jetcd.bytes("changed")));
                seeded.reset();
            }
        }
    }

    @Test
    void reports_invalid_usage() {
        assertThatThrownBy(() -> builder().flag("--no-such-flag", "1").start())
                .isInstanceOf(StartException.class)
                .hasMessageContaining("no-such-flag");
        assertThatThrownBy(() -> builder().flag("data-dir", "x")).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(cluster::caFile).isInstanceOf(IllegalStateException.class);

        NightjarCluster closed = builder().start();
        closed.close();
        closed.close();
        assertThatThrownBy(closed::reset).hasMessageContaining("closed");
        assertThatThrownBy(() -> cluster.moveLeader(closed.member(0))).isInstanceOf(IllegalArgumentException.class);
    }
}
