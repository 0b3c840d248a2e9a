/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static dev.nightjar.integration.deploy.JobView.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The dashboard and the alerts in a real Prometheus, for a healthy cluster and for faults of its members. */
@Tag("operations")
class ClusterMonitoringTest extends MonitoringFixture {
    private static final String FAILED_WRITES = "Failed writes, 5 min";
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** The number of failed writes that turns their tile red. */
    private static final int MANY_WRITES = 10;

    @Test
    void healthy_cluster_is_green_without_alerts_after_its_start_and_under_load() throws Exception {
        ClusterSettings settings = ClusterSettings.of(3)
                .with(
                        "backup-url",
                        Files.createDirectory(directory.resolve("archive"))
                                .toUri()
                                .toString())
                .with("backup-interval", "100ms");
        MemberPorts replica = MemberPorts.free();
        JobView view = scrape(Map.of(JOB, plus(settings, replica), "nightjar-stopped", List.of(MemberPorts.free())));
        LocalCluster cluster = own(LocalCluster.create(settings, Files.createDirectory(directory.resolve("cluster"))));
        // Members rarely start at the same moment, so the first ones fail to reach the last.
        startTogether(cluster.member(0), cluster.member(1));
        view.awaitAlerts("NightjarPeerUnreachable");
        cluster.member(2).start();
        var _ = Replicas.add(cluster, replica);

        view.awaitHealthy();
        view.awaitTiles(Map.of(
                "Leader",
                "green: Elected",
                "Members up",
                "green: 4 of 4",
                "Alarms",
                "green: None",
                FAILED_WRITES,
                "green",
                "Quota used",
                "green",
                "Backup age",
                "green: Up to date",
                "Disks",
                "green: OK",
                "Data memory used",
                "green",
                "Standby",
                "gray: Not a standby"));

        ApiClient api = connect(cluster.member(0));
        var _ = own(WatchCall.open(api)).createAndAwait(WatchCall.allKeys());
        long lease = api.grant(600);
        eventually(() -> {
            api.compact(api.putConcurrently(20, i -> leasedPut("key" + i, lease)));
            assertThatThrownBy(() -> api.kv().put(leasedPut("a client's mistake", lease + 1)))
                    .hasMessageContaining("NOT_FOUND");
            assertThat(view.emptyPanels())
                    .containsExactly("Standby state", "Standby lag", "Time since the last verification");
            assertThat(view.query("min(etcd_debugging_mvcc_compact_revision{job=\"$job\"}) > 100"))
                    .isNotEmpty();
        });
        view.awaitHealthy();
        new JobView(view.prometheus(), "nightjar-stopped").awaitOnlyAlerts("NightjarMemberDown", "NightjarQuorumLost");
    }

    @Test
    void lost_members_show_until_they_return() throws Exception {
        ClusterSettings settings = ClusterSettings.of(3);
        MemberPorts replicaPorts = MemberPorts.free();
        JobView view = scrape(Map.of(JOB, plus(settings, replicaPorts), "nightjar-partly-scraped", settings.ports()));
        LocalCluster cluster = start(settings);
        LocalMember replica = Replicas.add(cluster, replicaPorts);
        view.awaitHealthy();
        view.awaitTile("Backup age", "gray: Not configured");
        new JobView(view.prometheus(), "nightjar-partly-scraped").awaitTile("Members up", "orange: 3 of 4");

        cluster.firewall().isolate(replica.index());
        view.awaitTiles(Map.of("Leader", "orange: Member cut off", "Members up", "green: 4 of 4"));
        view.awaitOnlyAlerts("NightjarReplicaNoLeader");
        cluster.firewall().heal();

        cluster.member(2).kill();
        view.awaitTiles(Map.of("Leader", "green: Elected", "Members up", "orange: 3 of 4"));
        view.awaitAlerts("NightjarMemberDown", "NightjarPeerUnreachable");
        replica.kill();
        view.awaitTiles(Map.of("Leader", "green: Elected", "Members up", "red: 2 of 4"));
        replica.start();

        cluster.member(1).kill();
        view.awaitTiles(Map.of("Leader", "red: No quorum", "Members up", "red: 2 of 4"));
        view.awaitAlerts("NightjarQuorumLost", "NightjarNoLeader");
        ApiClient api = connect(cluster.member(0));
        var _ = api.maintenance().status(StatusRequest.getDefaultInstance()); // connects
        // A client that gives up cancels its call, which the gRPC metrics do not count as a server-side error.
        for (int i = 0; i < MANY_WRITES; i++) {
            assertThatThrownBy(() -> api.kv()
                            .withDeadlineAfter(200, TimeUnit.MILLISECONDS)
                            .put(leasedPut("key", 0)))
                    .hasMessageContaining("DEADLINE_EXCEEDED");
        }
        view.awaitTile(FAILED_WRITES, "red");
        view.awaitAlerts("NightjarProposalsFailing");

        cluster.members().forEach(LocalMember::kill);
        awaitNoData(view, "red: 0 of 4");
        awaitNoData(new JobView(view.prometheus(), "nightjar-not-scraped"), "red: 0 of 0");
        view.awaitAlerts("NightjarMemberDown", "NightjarQuorumLost");

        cluster.startAll();
        view.awaitRecovery();
    }

    private static void awaitNoData(JobView view, String members) {
        eventually(() -> assertThat(view.tiles(UnaryOperator.identity()))
                .allSatisfy((title, display) -> assertThat(display)
                        .as(title)
                        .isEqualTo(title.equals("Members up") ? members : "red: No data")));
    }

    @Test
    void partition_and_frequent_elections_show_although_all_members_are_up() throws Exception {
        ClusterSettings settings = ClusterSettings.of(3);
        JobView view = scrape(settings);
        LocalCluster cluster = start(settings);
        view.awaitHealthy();

        cluster.firewall().isolate(0);
        cluster.firewall().isolate(1);
        view.awaitTiles(Map.of("Leader", "red: No leader", "Members up", "green: 3 of 3"));
        view.awaitAlerts("NightjarNoLeader");
        cluster.firewall().heal();

        List<ApiClient> apis = cluster.members().stream().map(this::connect).toList();
        for (int i = 0; i < 4; i++) {
            Await.untilSuccess("a leadership transfer", TIMEOUT, () -> {
                int leader = cluster.leader();
                long next = status(apis.get((leader + 1) % 3)).getHeader().getMemberId();
                var _ = apis.get(leader)
                        .maintenance()
                        .moveLeader(
                                MoveLeaderRequest.newBuilder().setTargetID(next).build());
            });
        }
        view.awaitAlerts("NightjarFrequentElections");
        view.awaitRecovery();
    }

    @Test
    void full_quota_shows_from_the_first_rejected_put_until_the_alarm_is_disarmed() throws Exception {
        int quotaBytes = 4 << 20;
        ClusterSettings settings = ClusterSettings.of(3).with("quota-backend-bytes", "" + quotaBytes);
        JobView view = scrape(settings);
        LocalCluster cluster = start(settings);
        ApiClient api = connect(cluster.member(0));
        view.awaitHealthy();
        Runnable put = () -> api.put(copyFromUtf8("key"), ByteString.copyFrom(new byte[quotaBytes / 100]));

        while (status(api).getDbSize() < 0.85 * quotaBytes) {
            put.run();
        }
        view.awaitTiles(Map.of("Quota used", "orange", "Alarms", "green: None", FAILED_WRITES, "green"));
        view.awaitOnlyAlerts("NightjarQuotaNearlyFull");

        assertThatThrownBy(() -> repeat(100, put)).hasMessageContaining("database space exceeded");
        view.awaitTiles(Map.of("Quota used", "red", "Alarms", "red: NOSPACE", FAILED_WRITES, "orange"));
        repeat(MANY_WRITES, () -> assertThatThrownBy(put::run).hasMessageContaining("database space exceeded"));
        view.awaitTiles(Map.of(FAILED_WRITES, "red", "Leader", "green: Elected"));
        view.awaitOnlyAlerts("NightjarQuotaNearlyFull", "NightjarAlarmActive", "NightjarRequestsFailing");

        api.compact(api.delete("key").getHeader().getRevision());
        cluster.members().forEach(member -> defragment(connect(member)));
        view.awaitTiles(Map.of("Quota used", "green", "Alarms", "red: NOSPACE"));
        disarm(api);
        view.awaitRecovery();
    }

    @Test
    void corrupt_alarm_shows_by_name() throws Exception {
        ClusterSettings settings = ClusterSettings.of(1).with("quota-backend-bytes", "-1");
        JobView view = scrape(settings);
        ApiClient api = connect(start(settings).member(0));
        view.awaitHealthy();
        view.awaitTile("Quota used", "gray: No quota");

        alarm(api, AlarmAction.ACTIVATE, AlarmType.CORRUPT, 1);
        assertThatThrownBy(() -> api.put("key", "value")).hasMessageContaining("DATA_LOSS");
        view.awaitTiles(Map.of("Alarms", "red: CORRUPT", FAILED_WRITES, "orange"));
        view.awaitOnlyAlerts("NightjarAlarmActive", "NightjarRequestsFailing");
        alarm(api, AlarmAction.ACTIVATE, AlarmType.NOSPACE, 1);
        view.awaitTile("Alarms", "red: CORRUPT, NOSPACE");

        disarm(api);
        view.awaitRecovery();
    }

    @Test
    void disk_faults_of_one_member_show_until_they_are_fixed() throws Exception {
        ClusterSettings settings = ClusterSettings.of(3).with("scrub-interval", "1s");
        JobView view = scrape(settings);
        LocalCluster cluster = start(settings);
        view.awaitHealthy();
        ApiClient api = connect(cluster.member(cluster.leader()));
        LocalMember follower = cluster.member((cluster.leader() + 1) % 3);

        follower.disk().slowDown(Duration.ofMillis(600));
        api.put("key", "value");
        view.awaitAlerts("NightjarSlowFsync");

        follower.disk().freeze();
        api.put("key", "value");
        view.awaitTile("Disks", "red: Stalled");
        view.awaitAlerts("NightjarDiskStalled");
        follower.disk().repair();
        view.awaitTile("Disks", "green: OK");

        follower.disk().fill();
        api.put(copyFromUtf8("key"), ByteString.copyFrom(new byte[1 << 20]));
        view.awaitTile("Disks", "red: Full");
        view.awaitAlerts("NightjarDiskFull");
        follower.disk().repair();
        view.awaitTile("Disks", "green: OK");

        Path segment;
        try (Stream<Path> files = Files.walk(follower.dataDirectory().resolve("member/store"))) {
            segment = files.filter(file -> file.toString().endsWith(".seg"))
                    .findFirst()
                    .orElseThrow();
        }
        Path moved = Files.move(segment, directory.resolve("segment"));
        view.awaitAlerts("NightjarScrubFailed");
        Files.move(moved, segment);
        view.awaitRecovery();
    }

    @Test
    void data_at_its_memory_limit_shows_although_there_is_no_alarm() throws Exception {
        ClusterSettings settings = ClusterSettings.of(1).with("memory-budget-bytes", "" + (40 << 20));
        JobView view = scrape(settings);
        ApiClient api = connect(start(settings).member(0));
        view.awaitHealthy();
        long lease = api.grant(600);

        assertThatThrownBy(() -> api.fill(100_000, i -> leasedPut("k".repeat(900) + i, lease)))
                .hasStackTraceContaining("not enough memory");
        view.awaitTiles(Map.of("Data memory used", "red", "Alarms", "green: None"));
        view.awaitAlerts("NightjarStateNearMemoryLimit", "NightjarResourceExhausted", "NightjarRequestsFailing");
        try (WatchCall stream = WatchCall.open(api)) {
            WatchCreateRequest.Builder large = WatchCall.key("k".repeat(50_000));
            Await.until(
                    "no more watchers fit",
                    TIMEOUT,
                    () -> stream.createAndAwait(large).getCanceled());
            view.awaitAlerts("NightjarMemoryLow");
        }

        var _ = api.lease()
                .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
        api.compact(api.put("key", "value"));
        view.awaitRecovery();
    }

    private static List<MemberPorts> plus(ClusterSettings settings, MemberPorts replica) {
        return Stream.concat(settings.ports().stream(), Stream.of(replica)).toList();
    }

    /** Starts members concurrently, because each waits for a quorum. */
    private static void startTogether(LocalMember first, LocalMember second) throws Exception {
        try (ExecutorService thread = Executors.newSingleThreadExecutor()) {
            Future<LocalMember> started = thread.submit(() -> {
                first.start();
                return first;
            });
            second.start();
            var _ = started.get();
        }
    }

    private static void repeat(int times, Runnable action) {
        for (int i = 0; i < times; i++) {
            action.run();
        }
    }

    private static PutRequest leasedPut(String key, long lease) {
        return PutRequest.newBuilder().setKey(copyFromUtf8(key)).setLease(lease).build();
    }

    private static StatusResponse status(ApiClient api) {
        return api.maintenance().status(StatusRequest.getDefaultInstance());
    }

    private static void defragment(ApiClient api) {
        var _ = api.maintenance().defragment(DefragmentRequest.getDefaultInstance());
    }
}
