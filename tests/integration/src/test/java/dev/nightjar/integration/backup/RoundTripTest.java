/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Migrates a store from etcd to Nightjar and back with etcd's own tools, and compares the data at each step. */
@Tag("backup")
class RoundTripTest {
    /** Override with {@code -Dnightjar.keys} to test a larger store. */
    private static final int OTHER_KEYS = Integer.getInteger("nightjar.keys", 1000);

    private static final int PUTS = 120;

    private final List<ServerUnderTest> servers = new ArrayList<>();
    private final List<ApiClient> clients = new ArrayList<>();
    private Path directory;

    @BeforeEach
    void createDirectory() throws IOException {
        directory = FreshServer.newDirectory();
    }

    @AfterEach
    void stop() {
        clients.forEach(ApiClient::close);
        servers.forEach(ServerUnderTest::close);
        FreshServer.deleteTree(directory);
    }

    /** Creates a server without starting it. */
    private ServerUnderTest newServer(ServerKind kind, String name) {
        ServerUnderTest newServer = kind.newServer(directory.resolve(name), List.of());
        servers.add(newServer);
        return newServer;
    }

    private ApiClient start(ServerUnderTest newServer) {
        newServer.start();
        ApiClient client = new ApiClient(newServer.endpoint());
        clients.add(client);
        return client;
    }

    private String file(String name) {
        return directory.resolve(name).toString();
    }

    private static ByteString key(int number) {
        return ByteString.copyFromUtf8("key%03d".formatted(number));
    }

    private static void write(ApiClient api, int from, long lease) {
        for (int i = from; i < from + PUTS; i++) {
            String value = "value " + i;
            PutRequest.Builder put = PutRequest.newBuilder()
                    .setKey(key(i % 70))
                    .setValue(ByteString.copyFromUtf8(i % 4 == 0 ? value.repeat(700) : value))
                    .setLease(i % 9 == 0 ? lease : 0);
            DeleteRangeRequest.Builder delete =
                    DeleteRangeRequest.newBuilder().setKey(key(70 + i % 7)).setRangeEnd(key(72 + i % 7));
            TxnRequest.Builder txn =
                    TxnRequest.newBuilder().addSuccess(RequestOp.newBuilder().setRequestPut(put));
            if (i % 5 == 0) {
                txn.addSuccess(RequestOp.newBuilder().setRequestDeleteRange(delete));
            } else if (i % 3 == 0) {
                txn.addSuccess(RequestOp.newBuilder().setRequestPut(put.clone().setKey(key(70 + i % 10))));
            }
            var _ = api.kv().txn(txn.build());
        }
    }

    private static void assertWriterPermissions(ApiClient anonymous) {
        ApiClient writer = Accounts.logIn(anonymous, "writer");
        assertThat(writer.put("open", "value")).isPositive();
        assertThatThrownBy(() -> writer.put("shut", "value"))
                .isInstanceOf(StatusRuntimeException.class)
                .hasMessageContaining("etcdserver: permission denied");
    }

    @Test
    void store_survives_a_round_trip_from_etcd_to_nightjar_and_back() {
        ServerUnderTest first = newServer(ServerKind.ETCD, "first");
        ApiClient anonymous = start(first);
        var _ = anonymous.fill(
                OTHER_KEYS, i -> ApiClient.putRequest("other/" + i, ByteString.copyFromUtf8("value " + i)));
        write(anonymous, 0, anonymous.grant(3600));
        Accounts.addRole(anonymous, "some", Permission.Type.READWRITE, "o", "p");
        Accounts.addUser(anonymous, "writer", "some");
        ApiClient root = Accounts.enable(anonymous);
        long compacted = root.revision() - PUTS / 2;
        root.compact(compacted);
        write(root, PUTS, root.grant(7200));
        List<String> before = StoreDump.of(root, compacted);
        var _ = Snapshots.run(
                EtcdBinaries.etcdctl(),
                "--endpoints=" + first.endpoint(),
                "--user=root:root",
                "snapshot",
                "save",
                file("a.db"));
        first.close();

        ServerUnderTest second = newServer(ServerKind.NIGHTJAR, "second");
        assertThat(Snapshots.runNightjar(
                        "restore", file("a.db"), "--bump-revision=0", "--data-dir=" + second.dataDirectory()))
                .contains("at revision ");
        anonymous = start(second);
        root = Accounts.logIn(anonymous, Accounts.ROOT);
        StoreDump.assertEqual(StoreDump.of(root, compacted), before);
        assertWriterPermissions(anonymous);
        write(root, 2 * PUTS, root.grant(900));
        compacted = root.revision() - PUTS / 2;
        root.compact(compacted);
        write(root, 3 * PUTS, 0);
        before = StoreDump.of(root, compacted);
        var _ = Snapshots.run(
                EtcdBinaries.etcdctl(),
                "--endpoints=" + second.endpoint(),
                "--user=root:root",
                "snapshot",
                "save",
                file("b.db"));
        second.close();
        assertEtcdRestores(before, compacted);
    }

    /** Restores Nightjar's snapshot into etcd and compares the data. */
    private void assertEtcdRestores(List<String> before, long compacted) {
        for (String format : List.of("simple", "json", "table")) {
            assertThat(Snapshots.runNightjar("status", file("b.db"), "-w", format))
                    .isEqualTo(Snapshots.run(EtcdBinaries.etcdutl(), "snapshot", "status", file("b.db"), "-w", format));
        }
        ServerUnderTest third = newServer(ServerKind.ETCD, "third");
        var _ = Snapshots.run(
                EtcdBinaries.etcdutl(), "snapshot", "restore", file("b.db"), "--data-dir=" + third.dataDirectory());
        ApiClient anonymous = start(third);
        ApiClient root = Accounts.logIn(anonymous, Accounts.ROOT);
        StoreDump.assertEqual(StoreDump.of(root, compacted), before);
        assertWriterPermissions(anonymous);
        // Makes etcd rewrite most of the bbolt pages that came from the snapshot.
        write(root, 4 * PUTS, 0);
        long laterCompacted = root.revision() - PUTS / 2;
        root.compact(laterCompacted);
        List<String> dump = StoreDump.of(root, laterCompacted);
        var _ = root.maintenance().defragment(DefragmentRequest.getDefaultInstance());
        StoreDump.assertEqual(StoreDump.of(root, laterCompacted), dump);
    }

    @Test
    void restoring_an_etcd_database_with_a_revision_bump_matches_etcd() {
        ServerUnderTest first = newServer(ServerKind.ETCD, "first");
        ApiClient api = start(first);
        write(api, 0, 0);
        long originalRevision = api.revision();
        var _ = first.terminate();

        String database = first.dataDirectory().resolve("member/snap/db").toString();
        String[] flags = {"--skip-hash-check", "--bump-revision=1000", "--mark-compacted"};
        ServerUnderTest etcd = newServer(ServerKind.ETCD, "etcd");
        ServerUnderTest nightjar = newServer(ServerKind.NIGHTJAR, "nightjar");
        var _ = Snapshots.run(
                EtcdBinaries.etcdutl(),
                "snapshot",
                "restore",
                database,
                "--data-dir=" + etcd.dataDirectory(),
                flags[0],
                flags[1],
                flags[2]);
        var _ = Snapshots.runNightjar(
                "restore", database, "--data-dir=" + nightjar.dataDirectory(), flags[0], flags[1], flags[2]);
        List<List<String>> dumps = new ArrayList<>();
        for (ServerUnderTest restored : List.of(etcd, nightjar)) {
            ApiClient client = start(restored);
            assertThat(client.revision()).isEqualTo(originalRevision + 1000);
            try (WatchCall watch = WatchCall.open(client)) {
                watch.create(WatchCall.allKeys().setStartRevision(originalRevision));
                WatchResponse canceled = watch.until(WatchResponse::getCanceled).getLast();
                assertThat(canceled.getCompactRevision()).isEqualTo(originalRevision + 1000);
            }
            write(client, PUTS, 0);
            dumps.add(StoreDump.of(client, originalRevision + 1000));
        }
        StoreDump.assertEqual(dumps.getLast(), dumps.getFirst());
    }
}
