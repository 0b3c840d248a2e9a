/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.mirror;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.driver.Accounts;
import dev.nightjar.integration.driver.ApiClient;
import dev.nightjar.integration.driver.Await;
import dev.nightjar.integration.driver.CertificateFiles;
import dev.nightjar.integration.driver.ServerKind;
import dev.nightjar.integration.driver.ServerUnderTest;
import dev.nightjar.integration.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** {@code make-mirror} between one etcd and one Nightjar server. Each test has its own prefix and checkpoint. */
@Tag("operations")
class MirrorTest {

    private static final int ETCD_MAX_TXN_OPS = 128;
    private static final int MAX_REQUEST_BYTES = 1536 << 10;

    /**
     * Printed by the mirror's own thread at the first key with a lease, which lets a test act in the middle of a copy.
     */
    private static final String LEASE_WARNING = "keys with a lease";

    private static final AtomicInteger PREFIXES = new AtomicInteger();
    private static final Map<ServerKind, Side> SHARED = new EnumMap<>(ServerKind.class);

    @TempDir
    private static Path servers;

    @TempDir
    private Path home;

    private final String prefix = "test" + PREFIXES.incrementAndGet() + "/";
    private Side source = shared(ServerKind.ETCD);
    private Side destination = shared(ServerKind.NIGHTJAR);

    /** A running server and a client of it. */
    private record Side(ServerUnderTest server, ApiClient api) implements AutoCloseable {

        static Side start(ServerKind kind, Path directory, String... flags) {
            List<String> all = new ArrayList<>(List.of("--heartbeat-interval=20", "--election-timeout=200"));
            all.addAll(List.of(flags));
            ServerUnderTest server = kind.newServer(directory, all);
            server.start();
            return new Side(server, new ApiClient(server.endpoint()));
        }

        /** Restarts the server with the same flags, and therefore the same cluster ID, but without its data. */
        void wipe() throws IOException {
            server.kill();
            Files.move(
                    server.dataDirectory(),
                    Files.createTempDirectory(servers, "wiped").resolve("data"));
            start();
        }

        void start() {
            server.start();
            Await.untilSuccess("a connection", MirrorRun.TIMEOUT, api::revision);
        }

        @Override
        public void close() {
            api.close();
            server.close();
        }
    }

    private static Side shared(ServerKind kind) {
        return SHARED.computeIfAbsent(kind, absent -> Side.start(kind, servers.resolve(kind.name())));
    }

    @AfterAll
    static void stopServers() {
        SHARED.values().forEach(Side::close);
        SHARED.clear();
    }

    @ParameterizedTest
    @CsvSource({"ETCD, NIGHTJAR", "NIGHTJAR, ETCD", "NIGHTJAR, NIGHTJAR", "ETCD, ETCD"})
    void copies_keys_and_applies_every_change_without_splitting_transactions(ServerKind from, ServerKind to) {
        source = shared(from);
        destination = shared(to);
        String target = "to-" + prefix;
        fill(300);
        source.api.put(utf8(prefix).concat(ByteString.fromHex("ff00fe")), ByteString.fromHex("00ff"));
        try (MirrorRun mirror = mirror("--dest-prefix=" + target)) {
            mirror.awaitCaughtUp(source.api);
        }
        long copied = destination.api.revision();
        source.api.put(prefix + "hot", "1");
        source.api.put(prefix + "hot", "2");
        putAtomically("a", 100);
        putAtomically("b", ETCD_MAX_TXN_OPS);
        deletePrefix(source.api, prefix + "key");
        try (MirrorRun mirror = mirror("--dest-prefix=" + target);
                WatchCall watch = WatchCall.open(destination.api)) {
            mirror.awaitCaughtUp(source.api);

            assertThat(mirror.messages()).doesNotContain("Copying", "Comparing", "Warning");
            assertThat(contents(destination.api, target)).hasSize(230).isEqualTo(contents(source.api, prefix));
            assertThat(revisions(target + "a")).hasSize(1);
            assertThat(revisions(target + "b")).hasSize(1);
            watch.create(WatchCall.key(target + "hot").setStartRevision(copied + 1));
            assertThat(watch.events(2).stream().flatMap(response -> response.getEventsList().stream()))
                    .extracting(event -> event.getKv().getValue().toStringUtf8())
                    .containsExactly("1", "2");
            assertThat(mirror.output()).matches("(\\d+\n)*");
        }
    }

    @Test
    void revisions_outside_the_prefix_are_not_lag_and_their_compaction_loses_nothing() {
        fill(1);
        try (MirrorRun mirror = mirror()) {
            mirror.awaitCaughtUp(source.api);
            source.api.put(prefix + "last", "v");
            source.api.put("elsewhere", "1");
            source.api.put("elsewhere", "2");
            mirror.awaitCaughtUp(source.api);
        }
        source.api.compact(source.api.revision());
        source.api.put(prefix + "new", "v");
        try (MirrorRun mirror = mirror()) {
            assertMirrored(mirror);
            assertThat(mirror.messages()).doesNotContain("Copying", "Comparing");
        }
    }

    @Test
    void max_txn_ops_limits_each_transaction() {
        try (MirrorRun mirror = mirror("--max-txn-ops=4")) {
            mirror.awaitCaughtUp(source.api);
            putAtomically("a", 10);
            assertMirrored(mirror);
        }
        assertThat(revisions(prefix)).hasSize(3);
    }

    @Test
    void transactions_above_the_destinations_limit_are_halved() {
        fill(300);
        try (MirrorRun mirror = mirror("--max-txn-ops=1000")) {
            assertMirrored(mirror);
            deletePrefix(source.api, prefix);
            assertMirrored(mirror);
            assertThat(mirror.messages()).contains("applied in several transactions");
        }
    }

    @ParameterizedTest
    @CsvSource({"ETCD, NIGHTJAR", "NIGHTJAR, ETCD"})
    void large_values_after_small_ones_are_copied_and_followed(ServerKind from, ServerKind to) {
        source = shared(from);
        destination = shared(to);
        fill(24); // the third page starts after these and would exceed the limit for pages
        ByteString value = ByteString.copyFrom(new byte[MAX_REQUEST_BYTES - 300]);
        IntStream.range(0, 12).forEach(i -> source.api.put(utf8(prefix + "large" + i), value));
        try (MirrorRun mirror = mirror()) {
            mirror.awaitCaughtUp(source.api);
            source.api.put(utf8(prefix + "k".repeat(220)), value); // fits into a put, but not into a transaction
            assertMirrored(mirror);
        }
    }

    @Test
    void rev_skips_the_copy_and_is_not_replayed_after_a_restart() {
        source.api.put(prefix + "old", "v");
        String rev = "--rev=" + source.api.put(prefix + "new", "v");
        for (int run = 0; run < 2; run++) {
            try (MirrorRun mirror = mirror(rev)) {
                mirror.awaitCaughtUp(source.api);
            }
        }
        assertThat(range(destination.api, prefix))
                .extracting(kv -> kv.getKey().toStringUtf8(), KeyValue::getVersion)
                .containsExactly(tuple(prefix + "new", 1L));
    }

    @Test
    void compacted_rev_is_an_error_with_the_alternative() {
        long revision = source.api.put(prefix + "a", "1");
        source.api.compact(source.api.put(prefix + "a", "2"));
        try (MirrorRun mirror = mirror("--rev=" + revision)) {
            assertThat(mirror.awaitExit()).isOne();
            assertThat(mirror.messages())
                    .contains("required revision has been compacted", "replace --rev with --prune");
        }
    }

    @Test
    void no_dest_prefix_writes_to_the_root_and_keeps_other_keys() {
        destination.api.put(prefix + "foreign", "v");
        source.api.put(prefix, "has no key at the destination");
        source.api.put(prefix + prefix + "a", "v");
        try (MirrorRun mirror = mirror("--no-dest-prefix")) {
            mirror.awaitCaughtUp(source.api);
            assertThat(mirror.messages()).contains("equals --prefix is skipped");
        }
        assertThat(contents(destination.api, prefix)).containsOnlyKeys(utf8("a"), utf8("foreign"));
    }

    @Test
    void compacted_checkpoint_deletes_only_keys_that_the_mirror_wrote_unless_pruning() {
        destination.api.put(prefix + "foreign-before", "v");
        fill(3);
        try (MirrorRun mirror = mirror()) {
            mirror.awaitCaughtUp(source.api);
            destination.api.put(prefix + "foreign-during", "v");
            destination.api.put(prefix + "both", "foreign");
            source.api.put(prefix + "both", "mirrored");
            source.api.put(prefix + "deleted", "v");
            mirror.awaitCaughtUp(source.api);
        }
        source.api.delete(prefix + "deleted");
        source.api.delete(prefix + key(0));
        source.api.compact(source.api.put(prefix + key(1), "changed"));
        try (MirrorRun mirror = mirror()) {
            mirror.awaitCaughtUp(source.api);
            assertThat(mirror.messages()).contains("has compacted", "keeping 2 destination key(s)", " 3 writes");
        }
        Map<ByteString, ByteString> expected = new HashMap<>(contents(source.api, prefix));
        expected.put(utf8("foreign-before"), utf8("v"));
        expected.put(utf8("foreign-during"), utf8("v"));
        assertThat(contents(destination.api, prefix)).isEqualTo(expected);
        try (MirrorRun mirror = mirror("--prune")) {
            assertMirrored(mirror);
        }
    }

    @Test
    void compaction_during_the_copy_restarts_it_at_a_newer_revision() {
        fill(200);
        attachLease(key(20));
        try (MirrorRun mirror = mirror(
                LEASE_WARNING,
                () -> {
                    source.api.delete(prefix + key(0));
                    source.api.compact(source.api.put(prefix + key(1), "changed"));
                },
                "--max-txn-ops=8")) {
            mirror.await("has compacted");
            assertMirrored(mirror);
        }
    }

    @Test
    void keys_of_a_transaction_that_a_crash_left_unrecorded_are_still_deleted() throws IOException {
        fill(10);
        attachLease(key(9));
        Path beforeCrash = home.resolve("saved");
        try (MirrorRun mirror = mirror(LEASE_WARNING, () -> copy(checkpoint(), beforeCrash), "--max-txn-ops=8")) {
            mirror.awaitCaughtUp(source.api);
        }
        // The saved checkpoint precedes the response to the transaction of the first eight keys.
        assertThat(Files.readString(beforeCrash)).contains("\"lastPut\":null");
        copy(beforeCrash, checkpoint());
        source.api.delete(prefix + key(0));
        source.api.compact(source.api.revision());
        try (MirrorRun mirror = mirror()) {
            assertMirrored(mirror);
            assertThat(mirror.messages()).contains(" 3 writes");
        }
    }

    @Test
    void key_with_a_lease_is_mirrored_without_it_and_deleted_when_it_ends() {
        long lease = attachLease("leased");
        try (MirrorRun mirror = mirror()) {
            mirror.awaitCaughtUp(source.api);
            assertThat(range(destination.api, prefix))
                    .extracting(KeyValue::getLease)
                    .containsExactly(0L);
            var _ = source.api
                    .lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
            mirror.awaitCaughtUp(source.api);
            assertThat(range(destination.api, prefix)).isEmpty();
        }
    }

    @Test
    void keys_deleted_at_the_destination_and_a_corrupt_checkpoint_cause_a_new_copy() throws IOException {
        try (MirrorRun mirror = mirror()) {
            mirror.awaitCaughtUp(source.api);
            fill(3);
            mirror.awaitCaughtUp(source.api);
        }
        deletePrefix(destination.api, prefix);
        try (MirrorRun mirror = mirror()) {
            assertMirrored(mirror);
        }
        Files.writeString(checkpoint(), "");
        try (MirrorRun mirror = mirror()) {
            assertMirrored(mirror);
            assertThat(mirror.messages()).contains("the checkpoint is corrupt");
        }
    }

    @Test
    void unusable_default_directory_is_a_warning_and_an_unusable_explicit_one_is_an_error() throws IOException {
        Path file = Files.writeString(home.resolve(".local"), "");
        fill(1);
        try (MirrorRun mirror = mirror()) {
            assertMirrored(mirror);
            assertThat(mirror.messages()).contains("a restart will not resume");
        }
        try (MirrorRun mirror = mirror("--checkpoint-dir=" + file)) {
            assertThat(mirror.awaitExit()).isEqualTo(6);
        }
    }

    @Test
    void wiped_destination_is_copied_again_even_if_its_revision_is_higher() throws IOException {
        try (Side own = Side.start(ServerKind.ETCD, home.resolve("destination"))) {
            destination = own;
            try (MirrorRun mirror = mirror()) {
                mirror.awaitCaughtUp(source.api);
                fill(3);
                mirror.awaitCaughtUp(source.api);
            }
            own.wipe();
            IntStream.range(0, 5).forEach(i -> own.api.put(prefix + "foreign" + i, "v"));
            try (MirrorRun mirror = mirror()) {
                mirror.awaitCaughtUp(source.api);
                assertThat(contents(own.api, prefix)).hasSize(8);

                own.wipe(); // while the mirror runs and the source is idle
                Await.until(
                        "a new copy",
                        MirrorRun.TIMEOUT,
                        () -> range(own.api, prefix).size() == 3);
            }
        }
    }

    @Test
    void restarted_source_is_resumed_but_one_with_another_history_needs_prune() throws IOException {
        try (Side own = Side.start(ServerKind.ETCD, home.resolve("source"))) {
            source = own;
            try (MirrorRun mirror = mirror()) {
                mirror.awaitCaughtUp(own.api);
                own.server.kill();
                mirror.await("Reconnecting");
                own.start();
                fill(3);
                assertMirrored(mirror);
            }
            own.wipe();
            IntStream.range(0, 5).forEach(i -> own.api.put(prefix + "other" + i, "v"));
            try (MirrorRun mirror = mirror()) {
                assertThat(mirror.awaitExit()).isOne();
                assertThat(mirror.messages()).contains("wiped or restored", "--prune");
                assertThat(contents(destination.api, prefix)).hasSize(3);
            }
            try (MirrorRun mirror = mirror("--prune")) {
                assertMirrored(mirror);
            }
        }
    }

    @Test
    void source_with_an_older_value_and_a_compacted_history_needs_prune() throws IOException {
        try (Side own = Side.start(ServerKind.ETCD, home.resolve("source"))) {
            source = own;
            own.api.put(prefix + "a", "old");
            own.api.put(prefix + "a", "new");
            try (MirrorRun mirror = mirror()) {
                assertMirrored(mirror);
            }

            // The state after a restore with --bump-revision and --mark-compacted.
            own.wipe();
            own.api.put(prefix + "a", "old");
            own.api.put("elsewhere", "1");
            own.api.compact(own.api.put("elsewhere", "2"));

            try (MirrorRun mirror = mirror()) {
                mirror.await("wiped or restored");
                assertThat(mirror.awaitExit()).isOne();
            }
            assertThat(contents(destination.api, prefix)).containsExactly(Map.entry(utf8("a"), utf8("new")));
        }
    }

    @Test
    void same_cluster_under_another_name_causes_a_warning() {
        String endpoint = source.server.endpoint();
        List<String> arguments =
                List.of("--endpoints=" + endpoint, "--prefix=" + prefix, endpoint.replace("127.0.0.1", "localhost"));
        try (MirrorRun mirror = new MirrorRun(home, arguments, line -> {})) {
            mirror.await("the same cluster ID");
        }
    }

    @Test
    void destination_flags_select_certificates_and_a_user_with_access_to_the_prefix_only() {
        CertificateFiles files = new CertificateFiles(home.resolve("tls"));
        List<String> flags = List.of(
                "--cert-file=" + files.certificate("server"),
                "--key-file=" + files.key("server"),
                "--trusted-ca-file=" + files.authority(),
                "--client-cert-auth",
                "--bcrypt-cost=4");
        ServerUnderTest server = ServerKind.ETCD.newServer(home.resolve("destination"), flags);
        try (Side own = new Side(server, new ApiClient(server.endpoint(), files.client(Accounts.ROOT)))) {
            own.start();
            destination = own;
            Accounts.addRole(
                    own.api,
                    "mirror",
                    Permission.Type.READWRITE,
                    prefix,
                    ApiClient.prefixEnd(utf8(prefix)).toStringUtf8());
            Accounts.addUser(own.api, "mirror", "mirror");
            var _ = Accounts.enable(own.api);
            fill(3);
            String authority = "--dest-cacert=" + files.authority();
            String certificate = "--dest-cert=" + files.certificate("nobody");
            String key = "--dest-key=" + files.key("nobody");
            try (MirrorRun mirror = mirror(authority, certificate, key, "--dest-user=mirror:wrong")) {
                assertThat(mirror.awaitExit()).isEqualTo(2);
                assertThat(mirror.messages()).contains("destination " + server.endpoint(), "authentication failed");
            }
            try (MirrorRun mirror =
                    mirror(authority, certificate, key, "--dest-user=mirror", "--dest-password=mirror")) {
                assertMirrored(mirror);
            }
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--dest-prefix=a --no-dest-prefix | cannot be set at the same time",
                "--prune --rev=5 | cannot be set at the same time",
                "--max-txn-ops=-1 | must not be negative",
                "second:2379 | make-mirror takes one destination argument",
                "--dest-prefix=test | does not overlap"
            })
    void invalid_arguments_are_rejected(String arguments, String message) {
        destination = source;
        try (MirrorRun mirror = mirror(arguments.split(" "))) {
            assertThat(mirror.awaitExit()).isEqualTo(128);
            assertThat(mirror.messages()).contains(message);
        }
    }

    private MirrorRun mirror(String... flags) {
        return mirror("", () -> {}, flags);
    }

    /** Starts a mirror that runs {@code action} before it prints a line with {@code trigger}. */
    private MirrorRun mirror(String trigger, Runnable action, String... flags) {
        List<String> arguments =
                new ArrayList<>(List.of("--endpoints=" + source.server.endpoint(), "--prefix=" + prefix));
        arguments.addAll(List.of(flags));
        arguments.add(destination.server.endpoint());
        return new MirrorRun(home, arguments, line -> {
            if (line.contains(trigger)) {
                action.run();
            }
        });
    }

    private void assertMirrored(MirrorRun mirror) {
        mirror.awaitCaughtUp(source.api);
        assertThat(contents(destination.api, prefix)).as(mirror::messages).isEqualTo(contents(source.api, prefix));
    }

    private Path checkpoint() {
        try (Stream<Path> files = Files.list(home.resolve(".local/state/nightjar/mirror"))) {
            return files.filter(file -> file.toString().endsWith(".json"))
                    .findFirst()
                    .orElseThrow();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void copy(Path from, Path to) {
        try {
            Files.copy(from, to, StandardCopyOption.REPLACE_EXISTING);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void fill(int keys) {
        source.api.fill(keys, i -> ApiClient.putRequest(prefix + key(i), utf8("value" + i)));
    }

    private static String key(int index) {
        return "key%03d".formatted(index);
    }

    private long attachLease(String key) {
        long lease = source.api.grant(3600);
        var _ = source.api
                .kv()
                .put(ApiClient.putRequest(prefix + key, utf8("v")).toBuilder()
                        .setLease(lease)
                        .build());
        return lease;
    }

    private void putAtomically(String name, int keys) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < keys; i++) {
            txn.addSuccess(RequestOp.newBuilder().setRequestPut(ApiClient.putRequest(prefix + name + i, utf8("v"))));
        }
        var _ = source.api.kv().txn(txn.build());
    }

    private static void deletePrefix(ApiClient api, String keyPrefix) {
        var _ = api.kv()
                .deleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(utf8(keyPrefix))
                        .setRangeEnd(ApiClient.prefixEnd(utf8(keyPrefix)))
                        .build());
    }

    /** Returns the distinct revisions in which the destination's keys were written. */
    private Set<Long> revisions(String keyPrefix) {
        return range(destination.api, keyPrefix).stream()
                .map(KeyValue::getModRevision)
                .collect(Collectors.toSet());
    }

    /** Returns the values by key, without the prefix. */
    private static Map<ByteString, ByteString> contents(ApiClient api, String keyPrefix) {
        return range(api, keyPrefix).stream()
                .collect(Collectors.toMap(kv -> kv.getKey().substring(keyPrefix.length()), KeyValue::getValue));
    }

    private static List<KeyValue> range(ApiClient api, String keyPrefix) {
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(utf8(keyPrefix))
                        .setRangeEnd(ApiClient.prefixEnd(utf8(keyPrefix)))
                        .build())
                .getKvsList();
    }

    private static ByteString utf8(String text) {
        return ByteString.copyFromUtf8(text);
    }
}
