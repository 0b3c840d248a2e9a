/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Catalog;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.S3Server;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Starts server processes from a backup in MinIO: a sole member that restores itself, and a restored cluster. */
@Tag("backup")
class RestoredMembersTest {
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 9);
    private static final Duration TIMEOUT = ServerUnderTest.START_TIMEOUT;
    private static final String RESTORE_ALWAYS = "--backup-restore=always";

    private final Path directory = FreshServer.newDirectory();
    private final RandomGenerator random = Seeds.generator(Seeds.seed(), 0);

    RestoredMembersTest() throws IOException {}

    private ServerUnderTest server(String name, String... flags) {
        return ServerKind.NIGHTJAR.newServer(
                directory.resolve(name),
                Stream.concat(S3Server.JAVA_OPTIONS.stream(), Stream.of(flags)).toList());
    }

    private static String backup(String... arguments) {
        Commands.Result result = NightjarProcess.run(
                TIMEOUT,
                S3Server.JAVA_OPTIONS,
                Stream.concat(Stream.of("backup"), Stream.of(arguments)).toArray(String[]::new));
        assertThat(result.exitCode()).as(result.errors()).isZero();
        return result.output();
    }

    private static long backedUp(ServerUnderTest server) {
        return (long) ServerHttp.metric(server, "nightjar_backup_revision");
    }

    /** Returns all keys by the revision of their last change. */
    private static NavigableMap<Long, String> keys(ApiClient api) {
        var all = RangeRequest.newBuilder().setKey(ApiClient.ZERO).setRangeEnd(ApiClient.ZERO);
        NavigableMap<Long, String> keys = new TreeMap<>();
        for (KeyValue kv : api.kv().range(all.build()).getKvsList()) {
            keys.put(kv.getModRevision(), kv.getKey().toStringUtf8() + ": " + BackupModel.describe(kv));
        }
        return keys;
    }

    @Test
    void sole_member_that_is_killed_and_wiped_returns_with_all_that_it_has_reported() throws IOException {
        try (S3Server s3 = S3Server.start(directory);
                Relay relay = new Relay(s3.address());
                ServerUnderTest server = server(
                        "sole",
                        "--backup-url=" + s3.url("sole").replace(s3.address(), relay.endpoint()),
                        "--backup-interval=200ms",
                        "--backup-base-interval=20s");
                Archive archive = Archive.open(ArchiveUrl.parse(s3.url("sole")), null, List.of())) {
            server.launchWith("--backup-restore=if-exists");
            server.output().await(ServerUnderTest.READY, TIMEOUT);
            long lease;
            try (ApiClient api = new ApiClient(server.endpoint())) {
                lease = api.grant(3600);
                ByteString value = ByteString.copyFrom(new byte[1 << 20]);
                var _ = api.kv()
                        .put(ApiClient.putRequest("leased", value).toBuilder()
                                .setLease(lease)
                                .build());
                long revision = api.revision();
                Await.until("the first backup", TIMEOUT, () -> backedUp(server) >= revision);
            }
            for (int round = 0; round < ROUNDS; round++) {
                String description = "round " + round + "; " + Seeds.replayCommand(getClass(), Seeds.seed());
                Loss loss = writeAndKill(server);
                FreshServer.deleteTree(server.dataDirectory());
                if (round % 3 > 0) {
                    killDuringRestore(server, relay, round % 3 == 1);
                }
                server.launchWith(RESTORE_ALWAYS);
                server.output().await(ServerUnderTest.READY, TIMEOUT);

                try (ApiClient api = new ApiClient(server.endpoint())) {
                    NavigableMap<Long, String> restored = keys(api);
                    assertThat(restored)
                            .as(description)
                            .isEqualTo(loss.keys.headMap(Math.max(loss.reported, restored.lastKey()), true));
                    assertThat(api.revision()).as(description).isGreaterThan(loss.revision);
                    var request =
                            LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(true);
                    assertThat(api.lease().leaseTimeToLive(request.build()).getKeysList())
                            .containsExactly(ByteString.copyFromUtf8("leased"));
                }
                assertThat(Catalog.list(archive).branches()).as(description).hasSize(1);
            }
            assertThat(server.terminate()).isIn(0, 143);
            assertThat(backup("verify", s3.url("sole"))).containsOnlyOnce("history ");
        }
        FreshServer.deleteTree(directory);
    }

    /** What a server had when it was killed, and the revision that it had reported as backed up. */
    private record Loss(NavigableMap<Long, String> keys, long revision, long reported) {}

    /** Adds new keys, in some rounds for less than the interval, and kills the server. */
    private Loss writeAndKill(ServerUnderTest server) {
        try (ApiClient api = new ApiClient(server.endpoint())) {
            NavigableMap<Long, String> keys = keys(api);
            long first = api.revision();
            boolean awaitsUpload = random.nextInt(4) > 0;
            Await.until("an upload", TIMEOUT, () -> {
                add(api, keys);
                return !awaitsUpload || backedUp(server) > first + 5;
            });
            for (int i = random.nextInt(30); i > 0; i--) {
                add(api, keys);
            }
            long reported = backedUp(server);
            server.kill();
            return new Loss(keys, keys.lastKey(), reported);
        }
    }

    private void add(ApiClient api, Map<Long, String> keys) {
        String key = Long.toHexString(random.nextLong());
        long revision = api.put(key, key);
        KeyValue kv = KeyValue.newBuilder()
                .setCreateRevision(revision)
                .setModRevision(revision)
                .setVersion(1)
                .setValue(ByteString.copyFromUtf8(key))
                .build();
        keys.put(revision, key + ": " + BackupModel.describe(kv));
    }

    /** Kills the server during its download or right after its restore, and sometimes wipes it again. */
    private void killDuringRestore(ServerUnderTest server, Relay relay, boolean duringDownload) {
        if (duringDownload) {
            relay.throttle(100 << 10);
        }
        server.launchWith(RESTORE_ALWAYS);
        server.output().await(duringDownload ? "restoring the backup" : "restored the backup", TIMEOUT);
        if (duringDownload) {
            Await.until(
                    "the first files",
                    TIMEOUT,
                    () -> Files.exists(server.dataDirectory().resolve("member/snap")));
        }
        server.kill();
        relay.heal();
        if (random.nextBoolean()) {
            FreshServer.deleteTree(server.dataDirectory());
        }
    }

    @Test
    void members_form_a_cluster_only_if_they_are_restored_to_the_same_point() {
        List<String> peerUrls = Stream.generate(() -> "http://127.0.0.1:" + Ports.free())
                .limit(3)
                .toList();
        try (S3Server s3 = S3Server.start(directory);
                ServerUnderTest first = member(0, peerUrls);
                ServerUnderTest second = member(1, peerUrls);
                ServerUnderTest third = member(2, peerUrls)) {
            String url = s3.url("cluster");
            NavigableMap<Long, String> keys = new TreeMap<>();
            try (ServerUnderTest source = server("source", "--backup-url=" + url, "--backup-interval=200ms")) {
                source.start();
                Await.until("the first base", TIMEOUT, () -> backedUp(source) > 0);
                try (ApiClient api = new ApiClient(source.endpoint())) {
                    IntStream.range(0, 10).forEach(_ -> add(api, keys));
                }
                Await.until("the backup", TIMEOUT, () -> backedUp(source) >= keys.lastKey());
            }
            long point = keys.lastKey() - 3;

            restore(url, point, first, memberFlags(0, peerUrls));
            restore(url, point, second, memberFlags(1, peerUrls));
            restore(url, point + 1, third, memberFlags(2, peerUrls));
            Stream.of(first, second, third).forEach(ServerUnderTest::launch);
            Stream.of(first, second).forEach(member -> member.output().await(ServerUnderTest.READY, TIMEOUT));
            NavigableMap<Long, String> expected = new TreeMap<>(keys.headMap(point, true));
            try (ApiClient api = new ApiClient(first.endpoint())) {
                assertThat(api.revision()).isGreaterThan(keys.lastKey());
                add(api, expected);
            }
            third.output().await("began with different data", TIMEOUT);
            assertThat(third.output().lines()).noneMatch(line -> line.contains(ServerUnderTest.READY));

            third.kill();
            FreshServer.deleteTree(third.dataDirectory());
            restore(url, point, third, memberFlags(2, peerUrls));
            third.start();
            for (ServerUnderTest member : List.of(first, second, third)) {
                try (ApiClient api = new ApiClient(member.endpoint())) {
                    assertThat(keys(api)).as("%s", member).isEqualTo(expected);
                }
            }
        }
        FreshServer.deleteTree(directory);
    }

    private static List<String> memberFlags(int member, List<String> peerUrls) {
        return List.of(
                "--name=m" + member,
                "--initial-advertise-peer-urls=" + peerUrls.get(member),
                "--initial-cluster=m0=%s,m1=%s,m2=%s".formatted(peerUrls.get(0), peerUrls.get(1), peerUrls.get(2)));
    }

    private ServerUnderTest member(int member, List<String> peerUrls) {
        List<String> flags = new ArrayList<>(memberFlags(member, peerUrls));
        flags.add("--listen-peer-urls=" + peerUrls.get(member));
        return server("m" + member, flags.toArray(String[]::new));
    }

    private static void restore(String url, long revision, ServerUnderTest member, List<String> flags) {
        List<String> arguments =
                new ArrayList<>(List.of("restore", url, "--at=" + revision, "--data-dir=" + member.dataDirectory()));
        arguments.addAll(flags);
        assertThat(backup(arguments.toArray(String[]::new))).contains("at revision " + revision + " ");
    }
}
