/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.nightjar.base.ThreadTracker;
import dev.nightjar.bootstrap.datadir.DataDirectory;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code --initial-cluster-state=auto} on servers in this JVM. {@code AutoJoinRoundsTest} kills them under load. */
@Timeout(180)
class AutoJoinTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final String OUTDATED = "this member does not continue the history of";

    @TempDir
    Path directory;

    private final List<Host> hosts = new ArrayList<>();
    private final Map<String, String> commonFlags = new HashMap<>(
            Map.of("initial-cluster-state", "auto", "bcrypt-cost", "4", "strict-reconfig-check", "false"));
    private final Host a = new Host("a");
    private final Host b = new Host("b");
    private final Host c = new Host("c");
    private List<Host> initial = List.of(a, b, c);
    private String scheme = "http";
    private @Nullable String rootPassword;

    @AfterEach
    void stop() {
        hosts.forEach(Host::kill);
    }

    @Test
    void cluster_forms_only_when_all_initial_members_are_reachable_and_agree() {
        a.start();
        b.start();
        a.awaitReason("c is unreachable");
        b.awaitReason("c is unreachable");
        assertThat(a.get("/livez")).isEqualTo("ok\n");
        assertThat(a.get("/metrics")).contains("etcd_server_has_leader 0");

        c.start("initial-cluster-token", "other");
        a.awaitReason("c is empty, but has another --name, --initial-cluster or --initial-cluster-token");

        c.kill();
        c.start();
        assertThat(b.voters()).containsExactly("a", "b", "c");
        assertThat(a.voters()).containsExactly("a", "b", "c");
    }

    @Test
    void new_cluster_serves_no_client_before_it_can_lose_a_member() {
        a.start();
        b.start();
        c.start("read-replica", "true");
        a.awaitReason("the member does not serve clients yet");
        Await.until(
                "b as a voter",
                TIMEOUT,
                () -> b.get("/readyz").contains("does not serve clients yet")
                        && b.get("/readyz/non_learner").equals("ok\n"));
        a.kill();
        a.start();
        a.awaitReason("the member does not serve clients yet");
        assertThat(b.started).isNotDone();

        Host d = new Host("d");
        d.start("initial-cluster", list(List.of(a, b, c, d)));

        assertThat(a.voters()).containsExactly("a", "b", "d");
    }

    @Test
    void empty_member_replaces_its_entry_once_the_others_have_a_quorum_even_at_the_limit_of_learners() {
        startAll(a, b, c);
        var _ = a.call(api -> Operator.add(api, new Host("absent").peerUrl(), true));
        Host added = new Host("added");
        added.start("initial-cluster", list(List.of(a, b, c, added)));
        added.awaitReason("too many learner members");
        a.put("key");
        String oldId = a.server().memberId();
        b.kill();
        a.wipe();
        a.start();
        a.awaitReason("c has data but no quorum");

        b.start();

        assertThat(a.server().memberId()).isNotEqualTo(oldId);
        assertThat(a.voters()).containsExactly("a", "b", "c");
        assertThat(a.keys()).containsExactly("key");
    }

    @Test
    void two_empty_members_of_three_wait_until_the_third_is_forced_to_continue() {
        startAll(a, b, c);
        c.put("key");
        a.wipe();
        b.wipe();
        a.start();
        b.start();
        a.awaitReason("reachable and empty: c has data but no quorum");
        b.awaitReason("reachable and empty: c has data but no quorum");
        a.kill();
        a.start("force-new-cluster", "true");
        assertThatThrownBy(a::server).hasMessageContaining("--force-new-cluster needs a member with data");

        a.start();
        c.kill();
        c.start("force-new-cluster", "true");

        assertThat(a.keys()).containsExactly("key");
        assertThat(b.voters()).containsExactly("a", "b", "c");
    }

    @Test
    void member_is_replaced_only_by_the_process_at_its_address() {
        startAll(a, b, c);
        String id = c.server().memberId();
        Host twin = new Host("c");
        twin.start("initial-advertise-peer-urls", c.peerUrl());
        twin.awaitReason("is still running");

        c.kill();
        twin.awaitReason(c.peerUrl() + " is unreachable");

        twin.kill();
        twin.start("initial-cluster", list(List.of(a, b, twin)));
        twin.awaitReason("has different peer URLs");

        c.start();
        assertThat(c.server().memberId()).isEqualTo(id);

        twin.kill();
        c.wipe();
        c.start("read-replica", "true");
        c.awaitReason("has a different role");
        c.kill();
        c.start("initial-cluster-token", "other");
        c.awaitReason("the joining member has a different --initial-cluster-token");
        twin.start("initial-advertise-peer-urls", c.peerUrl());
        twin.awaitReason("a process other than the joining member responds");
        assertThat(a.voters()).containsExactly("a", "b", "c");
    }

    @Test
    void new_members_join_and_a_removed_one_keeps_its_old_data_when_it_joins_again() {
        initial = List.of(a);
        Path audit = directory.resolve("audit.log");
        a.start("audit-log", audit.toString());
        a.put("key");
        b.start();
        assertThatThrownBy(b::server).hasMessageContaining("--initial-cluster does not list b");
        initial = List.of(a, b, c);
        startAll(b, c);
        long id = Long.parseUnsignedLong(c.server().memberId(), 16);
        a.kill();
        assertThat(audit).content().contains("MemberAdd", b.peerUrl(), c.peerUrl());
        a.start();
        var _ = a.call(api -> api.cluster()
                .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build()));
        c.kill();

        c.start("wal-dir", directory.resolve("wal").toString());
        assertThatThrownBy(c::server).hasMessageContaining("cannot be moved aside");
        c.start();
        c.awaitReason("this member was removed");
        var _ = a.call(api -> Operator.add(api, c.peerUrl(), true));

        assertThat(c.keys()).containsExactly("key");
        assertThat(c.voters()).containsExactly("a", "b", "c");
        assertThat(c.dataDir().resolve("member.removed/format")).content().contains(Long.toHexString(id));
    }

    @Test
    @Tag("operations")
    void removed_members_stay_out_with_or_without_their_data_until_they_are_added_again() {
        Host replica = new Host("replica");
        replica.start("read-replica", "true");
        startAll(a, b, c);
        List<Host> removed = List.of(replica, b, c);
        for (Host host : removed) {
            var request = MemberRemoveRequest.newBuilder()
                    .setID(Long.parseUnsignedLong(host.server().memberId(), 16));
            var _ = a.call(api -> api.cluster().memberRemove(request.build()));
            host.kill();
        }
        a.kill();
        startAll(a);
        c.wipe();

        replica.start("read-replica", "true");
        b.start();
        c.start();

        for (Host host : removed) {
            host.awaitReason("'member add " + host.name + " --learner --peer-urls=" + host.peerUrl() + "'");
            assertThat(a.get("/metrics")).contains("{role=\"removed\",url=\"" + host.peerUrl() + "\"} 1");
            host.kill();
        }
        a.put("key");
        assertThat(a.voters()).containsExactly("a");

        for (Host host : removed) {
            var _ = a.call(api -> Operator.add(api, host.peerUrl(), true));
        }
        var other = MemberAddRequest.newBuilder()
                .addPeerURLs(new Host("new").peerUrl())
                .setIsLearner(true);
        assertThatThrownBy(() -> a.call(api -> api.cluster().memberAdd(other.build())))
                .hasMessageContaining("too many learner members");
        replica.start("read-replica", "true");
        startAll(b, c);

        assertThat(replica.keys()).containsExactly("key");
        assertThat(replica.metric("nightjar_server_is_read_replica")).isOne();
        assertThat(a.voters()).containsExactly("a", "b", "c");
    }

    @Test
    void member_of_another_cluster_keeps_its_data() {
        initial = List.of(b);
        b.start();
        b.put("of b");
        b.kill();
        initial = List.of(a);
        startAll(a);

        b.start();

        assertThat(b.keys()).containsExactly("of b");
    }

    @Test
    void voter_keeps_its_data_if_the_cluster_was_bootstrapped_again_without_it() {
        initial = List.of(a);
        startAll(a);
        initial = List.of(a, b);
        startAll(b);
        b.kill();
        a.wipe();
        a.start("initial-cluster", list(List.of(a)));
        var _ = a.server();

        b.start();

        assertThatThrownBy(b::server).hasMessageContaining("may hold the only copy");
        assertThat(b.dataDir().resolve("member/format")).exists();
    }

    @Test
    void first_member_does_not_bootstrap_if_another_process_has_its_address() {
        initial = List.of(a);
        a.start("initial-cluster", list(List.of(a, b)));
        a.awaitReason("b is unreachable");
        Host twin = new Host("a");

        twin.start("initial-advertise-peer-urls", a.peerUrl());

        twin.awaitReason("another process responds at this member's peer URL");
    }

    @Test
    void root_password_needs_peer_certificates() throws IOException {
        a.start(
                "root-password-file",
                Files.writeString(directory.resolve("password"), "secret").toString());

        assertThatThrownBy(a::server).hasMessageContaining("needs peer certificates");
    }

    @Test
    void member_with_part_of_its_files_is_not_empty() throws IOException {
        initial = List.of(a);
        startAll(a);
        a.kill();
        Files.delete(a.dataDir().resolve("member/format"));

        a.start("initial-cluster", list(List.of(a, b)));

        assertThatThrownBy(a::server).hasMessageContaining("is incomplete");
    }

    @Test
    void cluster_without_peer_certificates_admits_nobody_if_it_lacks_the_flag_or_has_authentication() {
        initial = List.of(a, b, c);
        a.start("initial-cluster-state", "new", "initial-cluster", list(List.of(a)));
        b.start();
        b.awaitReason("joining needs a peer certificate");
        b.kill();
        a.call(Accounts::enable).close();
        a.kill();

        a.start();
        b.start();

        b.awaitReason("joining needs a peer certificate");
    }

    @Test
    void peer_certificate_admits_a_member_to_a_cluster_with_authentication() throws IOException {
        var trusted = new CertificateFiles(Files.createDirectory(directory.resolve("trusted")));
        var other = new CertificateFiles(Files.createDirectory(directory.resolve("other")));
        usePeerTls(trusted);
        a.start("initial-cluster-state", "new", "initial-cluster", list(List.of(a)));
        a.call(Accounts::enable).close();

        c.start(
                "peer-cert-file",
                other.certificate("peer").toString(),
                "peer-key-file",
                other.key("peer").toString());
        b.start();

        c.awaitReason("a is unreachable");
        assertThat(b.server().members()).extracting(Member::getName).containsExactlyInAnyOrder("a", "b");
    }

    @Test
    @Tag("backup")
    void cluster_restores_itself_each_time_that_all_voters_are_lost_and_its_replica_follows() throws Exception {
        useBackup();
        Host replica = new Host("replica");
        String[] replicaFlags = {"read-replica", "true", "backup-restore", "never"};
        replica.start(replicaFlags);
        startAll(a, b, c);
        assertThat(replica.keys()).isEmpty();
        List<String> keys = new ArrayList<>();
        for (String key : List.of("first", "second")) {
            a.wipe(); // another member uploads, and this one must join instead of restoring
            a.start();
            a.put(key);
            keys.add(key);
            long revision = a.revision();
            Await.until("the backup", TIMEOUT, () -> b.metric("nightjar_backup_revision") >= revision);
            initial.forEach(
                    host -> assertThat(host.metric("nightjar_backup_forked")).isZero());
            initial.forEach(Host::wipe);

            startAll(a, b, c);

            assertThat(c.keys()).isEqualTo(keys);
            assertThat(c.revision()).isGreaterThan(revision + 1_000_000_000L);
            assertThat(replica.server().stopped().get())
                    .hasMessageContaining("have formed a quorum without this member");
            replica.kill();
            replica.start(replicaFlags);
            assertThat(replica.keys()).isEqualTo(keys);
            assertThat(replica.voters()).containsExactly("a", "b", "c");
        }
    }

    @Test
    void first_member_with_an_outdated_list_joins_the_members_that_dial_it() {
        initial = List.of(a);
        startAll(a);
        initial = List.of(a, b, c);
        startAll(b, c);
        a.put("key");

        a.wipe();
        a.start("initial-cluster", list(List.of(a)));

        assertThat(a.keys()).containsExactly("key");
        assertThat(a.voters()).containsExactly("a", "b", "c");
    }

    @Test
    void cluster_does_not_form_beside_the_data_of_another_deployment() throws IOException {
        Path data = Files.createDirectories(c.dataDir().resolve("default.etcd/member/snap"));
        Files.writeString(data.resolve("db"), "etcd's");

        initial.forEach(Host::start);

        a.awaitReason("c has data in " + c.dataDir().resolve("default.etcd"));
    }

    @Test
    @Tag("backup")
    void restore_waits_for_the_voters_that_the_archive_names_until_the_operator_declares_them_lost()
            throws IOException {
        useBackup();
        startAll(a, b, c);
        backUp(a, "key");
        initial.forEach(Host::wipe);

        initial = List.of(a);
        a.start();
        a.awaitReason(b.peerUrl() + " is not in --initial-cluster");
        String history = find("--backup-restore-history=(\\S+)", a.get("/readyz"));
        a.kill();
        a.start("backup-restore-history", history, "backup-restore-bump-revision", "1000");

        assertThat(a.keys()).containsExactly("key");
        assertThat(a.revision()).isEqualTo(1002);
    }

    @Test
    @Tag("backup")
    void member_that_has_received_nothing_cannot_be_forced_and_lets_the_others_restore() throws Exception {
        useBackup();
        startAll(a, b, c);
        backUp(a, "key");
        Identity identity = Identity.read(c.dataDir());
        initial.forEach(Host::wipe);
        DataDirectory.open(c.dataDir(), null, identity).close(); // as right after it has joined
        a.start();
        b.start();
        a.awaitReason("c is unreachable");

        c.start("force-new-cluster", "true");
        assertThatThrownBy(c::server).hasMessageContaining("needs a member with data");
        c.start();

        assertThat(c.keys()).containsExactly("key");
    }

    @Test
    @Tag("backup")
    void old_volumes_with_the_only_copy_of_a_write_are_set_aside_for_the_backup() throws Exception {
        useBackup();
        startAll(a, b, c);
        backUp(a, "old");
        initial.forEach(Host::kill);
        Map<String, String> withBackup = Map.copyOf(commonFlags);
        commonFlags.keySet().removeIf(flag -> flag.startsWith("backup-"));
        startAll(a, b, c);
        a.put("never uploaded");
        commonFlags.putAll(withBackup);
        initial.forEach(Host::wipe);
        startAll(a, b, c);
        backUp(a, "new");
        initial.forEach(Host::kill);
        initial.forEach(host -> host.volume--);

        String finding = awaitOutdated(initial);

        assertThat(finding).contains("up to revision 2; after that, this member has changes up to revision 3");
        commonFlags.put("set-aside", find("--set-aside=([0-9a-f-]+)", finding));
        for (int start = 0; start < 2; start++) {
            startAll(a, b, c);
            assertThat(b.keys()).containsExactly("new", "old");
            initial.forEach(Host::kill);
        }
        for (Host host : initial) {
            assertThat(host.dataDir().resolve("member.removed/format")).exists();
            assertThat(host.dataDir().resolve("member.removed.2")).doesNotExist();
        }
    }

    @Test
    @Tag("backup")
    void volumes_from_earlier_in_the_same_term_serve_only_when_forced() throws Exception {
        useBackup();
        startAll(a, b, c);
        backUp(a, "kept");
        initial.forEach(Host::keys);
        initial.forEach(Host::copyVolume);
        backUp(a, "missed");
        initial.forEach(Host::wipe);

        assertThat(awaitOutdated(initial)).contains("the backup has changes up to revision 3");

        a.start("force-new-cluster", "true");
        a.start("force-new-cluster", find("--force-new-cluster=(at-[\\d-]+)", a.awaitFailure()));
        assertThat(a.keys()).containsExactly("kept");
        assertThat(a.revision()).isGreaterThan(1_000_000_003L);
    }

    /** With plain flags, the first member learns of the others only when they connect to it. */
    @ParameterizedTest
    @CsvSource({"true, true", "false, true", "false, false"})
    @Tag("backup")
    void copy_from_before_the_cluster_grew_does_not_serve_beside_it(boolean othersRun, boolean listsThem) {
        initial = List.of(a);
        startAll(a);
        a.put("copied");
        a.copyVolume();
        initial = List.of(a, b, c);
        startAll(b, c);
        a.put("later");
        initial.forEach(Host::keys);
        a.wipe();
        if (!othersRun) {
            initial.forEach(Host::kill);
        }

        a.start(
                "initial-cluster",
                list(listsThem ? initial : List.of(a)),
                "initial-cluster-state",
                listsThem ? "auto" : "new");
        if (othersRun) {
            assertThatThrownBy(a::server).hasMessageContaining(OUTDATED);
        } else {
            var _ = a.server();
            List.of(b, c).forEach(Host::start);
        }

        String finding = a.awaitFailure();
        assertThat(finding).contains(OUTDATED + " the member at", "has changes up to revision 3");
        assertThat(b.keys()).containsExactly("copied", "later");
        if (listsThem) {
            a.start();
            a.awaitReason(OUTDATED);
            a.kill();
            a.start("set-aside", find("--set-aside=([0-9a-f-]+)", finding));
            assertThat(a.keys()).containsExactly("copied", "later");
        }
    }

    /** Starts the members, and returns the finding of the first that stops. None may serve. */
    private static String awaitOutdated(List<Host> members) {
        members.forEach(Host::start);
        Await.until("a member that stops", TIMEOUT, () -> members.stream().anyMatch(host -> host.started.isDone()));
        Host first = members.stream()
                .filter(host -> host.started.isDone())
                .findFirst()
                .orElseThrow();
        assertThatThrownBy(first::server).hasMessageContaining(OUTDATED + " the backup");
        String finding = first.awaitFailure();
        members.forEach(Host::kill);
        assertThat(members).allMatch(host -> host.started.isCompletedExceptionally());
        return finding;
    }

    /** The runbook, with the settings of the production checklist. Without a quorum, nobody can log in. */
    @Test
    @Tag("backup")
    void survivor_behind_the_backup_is_forced_only_after_a_confirmation_and_only_once() throws Exception {
        useBackup();
        usePeerTls(new CertificateFiles(Files.createDirectory(directory.resolve("ca"))));
        Path password = Files.writeString(directory.resolve("password"), "lost");
        commonFlags.put("root-password-file", password.toString());
        rootPassword = "lost";
        startAll(a, b, c);
        backUp(c, "kept");
        c.kill();
        backUp(a, "dropped");
        a.wipe();
        b.wipe();
        initial.forEach(Host::start);
        a.awaitReason("c has data but no quorum (revision 2, Raft index ");
        a.awaitReason("Raft index " + (long) c.metric("etcd_server_proposals_applied_total") + ")");

        c.kill();
        c.start("force-new-cluster", "true");
        String refusal = String.valueOf(catchThrowable(c::server).getMessage());
        assertThat(refusal).contains("from revision 2", "up to revision 3", "To restore it instead");
        String confirmation = find("--force-new-cluster=(at-[\\d-]+)", refusal);
        c.start("force-new-cluster", confirmation);
        assertThat(a.keys()).containsExactly("kept");
        assertThat(b.voters()).containsExactly("a", "b", "c");

        for (String value : List.of(confirmation, "true")) {
            initial.forEach(Host::kill);
            c.start("force-new-cluster", value);
            c.awaitReason("[-]linearizable_read failed");
            startAll(a, b);
            assertThat(c.voters()).containsExactly("a", "b", "c");
        }

        backUp(a, "later");
        initial.forEach(Host::wipe);
        rootPassword = Files.readString(Files.writeString(password, "new"));
        commonFlags.put("reset-root-password", "true");
        startAll(a, b, c);
        assertThat(b.keys()).containsExactly("kept", "later");
    }

    private static String find(String regex, String text) {
        return Pattern.compile(regex)
                .matcher(text)
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
    }

    private static void backUp(Host host, String key) {
        host.put(key);
        long revision = host.revision();
        Await.until("the backup", TIMEOUT, () -> host.metric("nightjar_backup_revision") == revision);
    }

    private void useBackup() throws IOException {
        commonFlags.put(
                "backup-url",
                Files.createDirectory(directory.resolve("archive")).toUri().toString());
        commonFlags.put("backup-interval", "100ms");
        commonFlags.put("backup-restore", "if-exists");
    }

    private void usePeerTls(CertificateFiles files) {
        scheme = "https";
        commonFlags.put("peer-cert-file", files.certificate("peer").toString());
        commonFlags.put("peer-key-file", files.key("peer").toString());
        commonFlags.put("peer-trusted-ca-file", files.authority().toString());
    }

    private static void startAll(Host... members) {
        List.of(members).forEach(Host::start);
        List.of(members).forEach(host -> assertThat(host.server().failure()).isNull());
    }

    private static String list(List<Host> members) {
        return members.stream().map(host -> host.name + "=" + host.peerUrl()).collect(Collectors.joining(","));
    }

    /** The ports and the data directory of a member, which outlast its runs. */
    private final class Host {
        private final String name;
        private final int peerPort = Ports.free();
        private final String endpoint = "127.0.0.1:" + Ports.free();
        private final String metricsEndpoint = "127.0.0.1:" + Ports.free();
        private CompletableFuture<NightjarServer> started = new CompletableFuture<>();
        private @Nullable Thread starter;
        private int volume;

        Host(String name) {
            this.name = name;
            hosts.add(this);
        }

        String peerUrl() {
            return scheme + "://127.0.0.1:" + peerPort;
        }

        Path dataDir() {
            return directory.resolve(peerPort + "-" + volume);
        }

        /** Starts the member in the background, with further flags as pairs of a name and a value. */
        void start(String... pairs) {
            Map<String, String> flags = new HashMap<>(commonFlags);
            flags.put("name", name);
            flags.put("data-dir", dataDir().toString());
            flags.put("listen-client-urls", "http://" + endpoint);
            flags.put("advertise-client-urls", "http://" + endpoint);
            flags.put("listen-metrics-urls", "http://" + metricsEndpoint);
            flags.put("listen-peer-urls", peerUrl());
            flags.put("initial-advertise-peer-urls", peerUrl());
            flags.put("initial-cluster", list(initial));
            for (int i = 0; i < pairs.length; i += 2) {
                flags.put(pairs[i], pairs[i + 1]);
            }
            CompletableFuture<NightjarServer> result = new CompletableFuture<>();
            started = result;
            starter = Thread.ofPlatform().start(() -> {
                try {
                    result.complete(NightjarServer.start(ServerConfig.of(flags)));
                } catch (ConfigException | StartupException | RuntimeException e) {
                    result.completeExceptionally(e);
                }
            });
        }

        /** Waits until the member serves clients. */
        NightjarServer server() {
            Await.until("the start of " + name, TIMEOUT, started::isDone);
            return started.join();
        }

        void kill() {
            if (starter != null) {
                starter.interrupt();
                ThreadTracker.joinUninterruptibly(starter);
            }
            if (started.state() == Future.State.SUCCESS) {
                started.join().abort();
            }
        }

        void wipe() {
            kill();
            volume++;
        }

        /** Takes a snapshot of the volume of an idle member, which the next {@link #wipe} puts in its place. */
        void copyVolume() {
            List<String> command = List.of(
                    "cp",
                    "-a",
                    dataDir().toString(),
                    directory.resolve(peerPort + "-" + (volume + 1)).toString());
            var _ = Commands.run(directory, TIMEOUT, command);
        }

        /** Waits until the member fails to start, or stops itself. Returns the reason. */
        String awaitFailure() {
            CompletableFuture<Throwable> failure =
                    started.thenCompose(NightjarServer::stopped).exceptionally(e -> e);
            Await.until("a failure of " + name, TIMEOUT, failure::isDone);
            kill();
            return String.valueOf(failure.join().getMessage());
        }

        void awaitReason(String reason) {
            Await.until(
                    name + " reporting: " + reason,
                    TIMEOUT,
                    () -> started.isDone() || get("/readyz").contains(reason));
            assertThat(started).isNotDone();
        }

        String get(String path) {
            try {
                return ServerHttp.send(metricsEndpoint, "GET", path, "").body();
            } catch (UncheckedIOException e) {
                return e.toString(); // the port is not open yet
            }
        }

        double metric(String metric) {
            return ServerHttp.metricSum(metricsEndpoint, metric);
        }

        <T> T call(Function<ApiClient, T> call) {
            var _ = server();
            try (ApiClient api = new ApiClient(endpoint)) {
                if (rootPassword == null) {
                    return call.apply(api);
                }
                var login = AuthenticateRequest.newBuilder().setName("root").setPassword(rootPassword);
                return call.apply(
                        api.withToken(api.auth().authenticate(login.build()).getToken()));
            }
        }

        void put(String key) {
            var _ = call(api -> api.put(key, ""));
        }

        private RangeResponse readAll() {
            return call(api -> api.kv()
                    .range(RangeRequest.newBuilder()
                            .setKey(ApiClient.ZERO)
                            .setRangeEnd(ApiClient.ZERO)
                            .build()));
        }

        long revision() {
            return readAll().getHeader().getRevision();
        }

        List<String> keys() {
            return readAll().getKvsList().stream()
                    .map(kv -> kv.getKey().toStringUtf8())
                    .toList();
        }

        List<String> voters() {
            return call(api -> api.cluster()
                            .memberList(MemberListRequest.newBuilder()
                                    .setLinearizable(true)
                                    .build()))
                    .getMembersList()
                    .stream()
                    .filter(member -> !member.getIsLearner())
                    .map(Member::getName)
                    .sorted()
                    .toList();
        }
    }
}
