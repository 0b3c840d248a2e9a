/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.backup.Snapshots;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Follows the runbook's procedures with ctl, for a member at some position of the endpoint list. The members that a
 * procedure leaves behind then return: they must stop, and the cluster must not. The seed decides whether the fourth
 * member is a replica or a learner, whether it is paused or down while it is away, and the old term.
 */
@Timeout(180)
@ParameterizedClass
@MethodSource("positions")
@Tag("operations")
final class RunbookTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(40);
    private static final long SEED = Seeds.seed();

    @RegisterExtension
    static final TestExecutionExceptionHandler REPLAY = (_, failure) -> {
        throw new AssertionError(Seeds.replayCommand(RunbookTest.class, SEED), failure);
    };

    private final int position;
    private final ExecutorService starts = Executors.newCachedThreadPool();
    private RandomGenerator random;
    private LocalCluster cluster;
    private List<LocalMember> voters;
    private LocalMember member;
    private List<LocalMember> others;
    private LocalMember nonVoter;

    static IntStream positions() {
        return IntStream.range(0, 3);
    }

    RunbookTest(int position) {
        this.position = position;
    }

    @BeforeEach
    void start(TestInfo test) throws StartupException {
        random = Seeds.generator(SEED, 3L * test.getDisplayName().hashCode() + position);
        cluster = LocalCluster.start(
                ClusterSettings.of(3).with("strict-reconfig-check", "false").with("max-learners", "2"));
        voters = cluster.members();
        member = voters.get(position);
        others = voters.stream().filter(voter -> voter.index() != position).toList();
        for (int transfers = random.nextInt(3); transfers > 0; transfers--) {
            ctl("move-leader", idOf(voters.get((cluster.leader() + 1) % voters.size())));
        }
        ctl("put", "key", "old");
        nonVoter = addNonVoter();
    }

    @AfterEach
    void stop() {
        starts.shutdownNow();
        starts.close();
        cluster.close();
    }

    @Test
    void lost_member_is_replaced() throws Exception {
        List<String> ids = List.of(idOf(member), idOf(nonVoter));
        takeAway(nonVoter);
        member.kill();
        assertServes(others, "old");
        ids.forEach(id -> ctl("member", "remove", id));

        assertStopsOnReturn(member, "permanently removed");
        addAgain(member, others);
        assertStopsOnReturn(nonVoter, "permanently removed");

        ctl("endpoint", "health", "--cluster");
        assertServes(voters, "old");
    }

    @Test
    void corrupt_member_is_replaced() throws Exception {
        String id = idOf(member);
        try (ApiClient api = new ApiClient(URI.create(member.endpoint()).getAuthority())) {
            var _ = api.maintenance()
                    .alarm(AlarmRequest.newBuilder()
                            .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                            .setAlarm(AlarmType.CORRUPT)
                            .setMemberID(Long.parseUnsignedLong(id, 16))
                            .build());
        }
        assertThat(ctl("alarm", "list")).contains("CORRUPT");

        ctl("member", "remove", id);
        Await.until("the removed member to stop", TIMEOUT, () -> member.server() == null);
        ctl("alarm", "disarm");
        addAgain(member, List.of(others.getFirst(), others.getLast(), nonVoter));

        ctl("put", "key", "new");
        assertServes(voters, "new");
    }

    @Test
    void survivor_forces_a_new_cluster() throws Exception {
        assertServes(voters, "old");
        member.stop();
        assertServes(others, "old");
        LocalMember unknownToSurvivor = addNonVoter();
        List.of(nonVoter, unknownToSurvivor).forEach(this::takeAway);
        others.forEach(LocalMember::kill);

        cluster.reconfigure(position, Map.of("force-new-cluster", "true"));
        member.start();

        assertStopsOnReturn(unknownToSurvivor, "different histories");
        assertStopsOnReturn(nonVoter, "permanently removed|different histories");
        List<LocalMember> current = new ArrayList<>(List.of(member));
        for (LocalMember other : others) {
            assertStopsOnReturn(other, "permanently removed");
            addAgain(other, current);
            current.add(other);
        }
        assertServes(voters, "old");
    }

    @Test
    void backup_is_restored(@TempDir Path directory) throws Exception {
        Path backup = directory.resolve("backup.db");
        assertServes(voters, "old");
        succeed(member.endpoint(), "snapshot", "save", backup.toString());
        ctl("put", "key", "after the backup");
        takeAway(nonVoter);
        voters.forEach(LocalMember::kill);

        for (LocalMember other : others) {
            Snapshots.restore(backup, other, voters);
        }
        startTogether(others);

        assertStopsOnReturn(member, "different histories");
        Snapshots.restore(backup, member, voters);
        member.start();
        assertStopsOnReturn(nonVoter, "different histories");
        assertServes(voters, "old");
    }

    @Test
    void cluster_is_rebuilt_with_the_same_flags() throws Exception {
        takeAway(nonVoter);
        voters.forEach(LocalMember::kill);

        others.forEach(LocalMember::wipe);
        startTogether(others);
        ctl("put", "key", "new");

        assertStopsOnReturn(member, "different histories");
        member.wipe();
        member.start();
        assertStopsOnReturn(nonVoter, "different histories");
        assertServes(voters, "new");
    }

    private LocalMember addNonVoter() throws StartupException {
        MemberPorts ports = MemberPorts.free();
        boolean replica = random.nextBoolean();
        ctl("member", "add", "added", "--peer-urls=" + ports.peerUrl(), replica ? "--read-replica" : "--learner");
        assertServes(voters.stream().filter(LocalMember::isRunning).toList(), "old");
        return cluster.join(ports, Map.of("read-replica", String.valueOf(replica)));
    }

    private void addAgain(LocalMember lost, List<LocalMember> current) throws StartupException {
        lost.wipe();
        ctl("member", "add", "m" + lost.index(), "--peer-urls=" + lost.peerUrl(), "--learner");
        assertServes(current.stream().filter(voters::contains).toList(), "old");
        cluster.rejoin(lost.index(), current.stream().map(LocalMember::index).toList());
        assertThat(ctl("get", "key")).contains("old");
        ctl("member", "promote", idOf(lost));
    }

    private void takeAway(LocalMember stale) {
        if (random.nextBoolean()) {
            stale.pause();
        } else {
            stale.stop();
        }
    }

    private void assertStopsOnReturn(LocalMember stale, String reasonPattern) throws Exception {
        if (stale.isPaused()) {
            NightjarServer server = Objects.requireNonNull(stale.server());
            stale.resume();
            assertThat(server.stopped().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .hasMessageFindingMatch(reasonPattern);
        } else {
            assertThatThrownBy(() -> startInBackground(stale).get(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .hasMessageFindingMatch(reasonPattern);
        }
    }

    private Future<LocalMember> startInBackground(LocalMember down) {
        return starts.submit(() -> {
            down.start();
            return down;
        });
    }

    private void startTogether(List<LocalMember> down) throws Exception {
        for (Future<LocalMember> start :
                down.stream().map(this::startInBackground).toList()) {
            start.get();
        }
    }

    private static void assertServes(List<LocalMember> members, String value) {
        for (LocalMember serving : members) {
            assertThat(serving.isRunning()).as("%s is running", serving).isTrue();
            Await.until(
                    "a linearizable read of " + value + " on " + serving,
                    TIMEOUT,
                    () -> ClusterTool.NIGHTJAR_CTL
                            .tryRun(serving.endpoint(), "get", "key")
                            .output()
                            .equals("key\n" + value + "\n"));
        }
    }

    private static String idOf(LocalMember running) {
        return Objects.requireNonNull(running.server()).memberId();
    }

    private String ctl(String... arguments) {
        return succeed(voters.stream().map(LocalMember::endpoint).collect(Collectors.joining(",")), arguments);
    }

    private static String succeed(String endpoints, String... arguments) {
        Commands.Result result = ClusterTool.NIGHTJAR_CTL.tryRun(endpoints, arguments);
        assertThat(result.exitCode())
                .as("%s: %s", List.of(arguments), result.errors())
                .isZero();
        return result.output();
    }
}
