/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Moves a running Patroni cluster from etcd to a standby, behind HAProxy and with password authentication. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("standby")
class PatroniMoveTest {
    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path directory;

    @Test
    void primary_is_not_demoted_and_no_write_is_lost() throws IOException {
        try (ProxiedStandby servers = startServers();
                PatroniNode primary = new PatroniNode("primary", servers.endpoint(), directory)) {
            primary.awaitLog("the leader with the lock");
            try (PatroniNode replica = new PatroniNode("replica", servers.endpoint(), directory)) {
                replica.awaitLog("a secondary, and following a leader");
                List<KeyValue> leaderKey = leaderKey(servers);
                List<String> started = primary.sql("select pg_postmaster_start_time()");

                moveUnderWrites(servers, primary, replica);

                assertThat(leaderKey(servers))
                        .as("with its revisions and lease")
                        .hasSize(1)
                        .isEqualTo(leaderKey);
                assertThat(primary.sql("select pg_postmaster_start_time()")).isEqualTo(started);
                assertThat(primary.sql("select timeline_id from pg_control_checkpoint()"))
                        .containsExactly("1");
                assertThat(replica.sql("select pg_is_in_recovery()")).containsExactly("t");
                assertThat(primary.log() + replica.log())
                        .contains("Etcd Cluster ID changed")
                        .doesNotContainIgnoringCase("demot")
                        .doesNotContain("promoted self", "failed to update leader lock");
            }
        }
    }

    /** Inserts rows, and changes Patroni's configuration, which is stored in etcd and reaches the replica by a watch. */
    private static void moveUnderWrites(ProxiedStandby servers, PatroniNode primary, PatroniNode replica)
            throws IOException {
        var _ = primary.sql("create table names (name text)");
        try (RepeatedWrites rows = new RepeatedWrites(name -> !primary.sql("insert into names values ('" + name + "')")
                        .isEmpty());
                RepeatedWrites settings = new RepeatedWrites(name -> addSetting(primary, name))) {
            rows.awaitProgress();
            settings.awaitProgress();
            servers.startStandby();

            servers.promoteAndSwitch();
            settings.awaitProgress();
            servers.stopEtcd();
            outlastPatronisLeases(servers);
            settings.awaitProgress();

            List<String> inserted = rows.finish();
            List<String> added = settings.finish();
            Await.until(
                    "the replica has all rows and settings",
                    ProxiedStandby.TIMEOUT,
                    () -> replica.sql("select name from names").containsAll(inserted)
                            && JsonParser.parseString(
                                            replica.send("GET", "/config", "").body())
                                    .getAsJsonObject()
                                    .keySet()
                                    .containsAll(added));
        }
    }

    private static boolean addSetting(PatroniNode node, String name) {
        try {
            return node.send("PATCH", "/config", "{\"" + name + "\": 1}").statusCode() == 200;
        } catch (UncheckedIOException e) {
            return false; // Patroni closes the connection if it cannot read from etcd
        }
    }

    /** Returns once Patroni's leases would have expired, had it not renewed them on the promoted standby. */
    private static void outlastPatronisLeases(ProxiedStandby servers) {
        try (ApiClient api = new ApiClient(servers.endpoint())) {
            ApiClient root = Accounts.logIn(api, Accounts.ROOT);
            long lease = root.grant(PatroniNode.TTL_SECONDS + 1);
            Await.until("a longer lease expires", ProxiedStandby.TIMEOUT, () -> root.timeToLive(lease) < 0);
        }
    }

    private static List<KeyValue> leaderKey(ProxiedStandby servers) {
        var request = RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("/service/db/leader"));
        try (ApiClient api = new ApiClient(servers.endpoint())) {
            return Accounts.logIn(api, Accounts.ROOT)
                    .kv()
                    .range(request.build())
                    .getKvsList();
        }
    }

    private ProxiedStandby startServers() throws IOException {
        Path password = Files.writeString(directory.resolve("password"), Accounts.ROOT);
        ProxiedStandby servers = new ProxiedStandby(
                directory,
                List.of("--bcrypt-cost=4"),
                List.of("--standby-user=root", "--standby-password-file=" + password),
                Map.of("ETCDCTL_USER", "root:root"));
        try (ApiClient api = new ApiClient(servers.endpoint())) {
            Accounts.addRole(api, "patroni", Permission.Type.READWRITE, "/service/", "/service0");
            Accounts.addUser(api, "patroni", "patroni");
            var _ = Accounts.enable(api);
            return servers;
        } catch (RuntimeException e) {
            servers.close();
            throw e;
        }
    }
}
