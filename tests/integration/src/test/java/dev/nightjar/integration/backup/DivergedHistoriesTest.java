/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.nightjar.backup.Branch;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that neither an archive nor a cluster takes two histories for one. */
@Tag("backup")
@Timeout(300)
class DivergedHistoriesTest {
    private static final String REFUSAL = "began with different data";

    private final RandomGenerator random = Seeds.generator(1, 0);

    @TempDir
    Path directory;

    private ClusterSettings settings(int members, String archive) {
        return Restores.settings(ClusterSettings.of(members).ports(), directory.resolve(archive));
    }

    private String url(String archive) {
        return Restores.url(directory.resolve(archive));
    }

    private void awaitBackup(String archive, SequenceState state) {
        var _ = Restores.awaitUpload(directory.resolve(archive), state.revision, 0);
    }

    private SequenceState put(LocalMember member, SequenceState before) {
        try (ApiClient api = Restores.connect(member)) {
            return before.put(api, random);
        }
    }

    /** Creates a cluster that is not started yet, with one member for each command; an empty one restores nothing. */
    private LocalCluster restore(List<List<String>> commands) throws StartupException {
        ClusterSettings settings = settings(commands.size(), "next").with("backup-restore", "never");
        LocalCluster cluster = LocalCluster.create(settings, directory.resolve("restored"));
        for (int i = 0; i < commands.size(); i++) {
            if (!commands.get(i).isEmpty()) {
                Restores.nightjar(Restores.forMember(commands.get(i), cluster, i));
            }
        }
        return cluster;
    }

    @Test
    void forced_cluster_does_not_continue_the_backup_of_a_change_that_it_has_missed() throws Exception {
        SequenceState lost;
        SequenceState second;
        // The lost change must be in the term that the survivor knows.
        try (LocalCluster cluster = LocalCluster.start(settings(3, "archive").with("election-timeout", "3000"))) {
            LocalMember leader = cluster.member(cluster.leader());
            LocalMember survivor = cluster.member((leader.index() + 1) % 3);
            SequenceState common = put(survivor, SequenceState.EMPTY);
            awaitBackup("archive", common);
            survivor.stop();
            lost = put(leader, common);
            awaitBackup("archive", lost);
            cluster.members().forEach(LocalMember::kill);

            // A client that retries would write before the uploader has listed the archive.
            cluster.reconfigure(
                    survivor.index(),
                    Map.of("force-new-cluster", "true", "bump-revision", "0", "backup-url", url("other")));
            survivor.start();
            SequenceState first = put(survivor, common);
            survivor.stop();
            cluster.reconfigure(survivor.index(), Map.of());
            survivor.start();
            second = put(survivor, first);
            awaitBackup("archive", second);
        }

        List<Branch> branches = Restores.branches(directory.resolve("archive"));
        assertRestores(branches.getLast(), second);
        assertRestores(branches.getFirst(), lost);
        Restores.nightjar(List.of("backup", "verify", url("archive")));
    }

    private void assertRestores(Branch branch, SequenceState state) throws StartupException {
        try (LocalCluster cluster = restore(List.of(
                List.of("backup", "restore", url("archive"), "--history=" + branch.name(), "--bump-revision=0")))) {
            cluster.startAll();
            state.assertServedBy(cluster.member(0));
        }
    }

    private void switchArchive(LocalCluster cluster, String archive) throws StartupException {
        cluster.member(0).stop();
        cluster.reconfigure(0, Map.of("backup-url", url(archive)));
        cluster.member(0).start();
    }

    private List<List<String>> restoresAt(List<String> archives, SequenceState state) {
        return archives.stream()
                .map(archive ->
                        List.of("backup", "restore", url(archive), "--at=" + Instant.ofEpochMilli(state.millis)))
                .toList();
    }

    @Test
    void members_from_archives_that_end_differently_refuse_each_other() throws Exception {
        List<String> archives = List.of("a", "b", "c");
        SequenceState state = SequenceState.EMPTY;
        try (LocalCluster source = LocalCluster.start(settings(1, "a"))) {
            for (String archive : archives) {
                switchArchive(source, archive);
                awaitBackup(archive, state);
                state = put(source.member(0), state);
                awaitBackup(archive, state);
            }
        }

        assertAllRefuseEachOther(restoresAt(archives, state));
    }

    @Test
    void members_from_different_bases_that_reach_one_state_form_a_cluster_at_a_raised_revision() throws Exception {
        List<String> archives = List.of("a", "b", "c");
        SequenceState state = writeWithDifferentBases(archives);

        try (LocalCluster cluster = restore(restoresAt(archives, state))) {
            cluster.startAll();
            try (ApiClient api = Restores.connect(cluster.member(0))) {
                state = state.restoredAt(SequenceState.call(api::revision));
            }
            long raised = state.revision;
            assertThat(raised).isBetween(1_000_000_000L, 1_100_000_000L);
            cluster.members().forEach(state::assertServedBy);

            cluster.member(0).stop();
            cluster.members().forEach(LocalMember::kill);
            cluster.startAll();
            MemberPorts ports = MemberPorts.free();
            try (ApiClient api = Restores.connect(cluster.member(0))) {
                long _ = Operator.add(api, ports.peerUrl(), false);
            }
            cluster.members().forEach(state::assertServedBy);
            state = put(cluster.join(ports), state);

            Set<Integer> hashes = new HashSet<>();
            for (LocalMember member : cluster.members()) {
                state.assertServedBy(member);
                assertThat(requireNonNull(member.server()).compactedRevision()).isEqualTo(raised);
                try (ApiClient api = Restores.connect(member)) {
                    hashes.add(api.maintenance()
                            .hashKV(HashKVRequest.getDefaultInstance())
                            .getHash());
                }
            }
            assertThat(hashes).hasSize(1);
        }
    }

    /** Gives each archive a later base than the one before, the last one of a compacted store, and the same end. */
    private SequenceState writeWithDifferentBases(List<String> archives) throws StartupException {
        SequenceState state = SequenceState.EMPTY;
        try (LocalCluster source = LocalCluster.start(settings(1, archives.getFirst()))) {
            for (String archive : archives) {
                switchArchive(source, archive);
                awaitBackup(archive, state);
                try (ApiClient api = Restores.connect(source.member(0))) {
                    for (int i = 0; i < 40; i++) {
                        state = state.write(api, random);
                    }
                    state = state.put(api, random);
                    if (archive.equals(archives.get(1))) {
                        api.compact(state.revision);
                    }
                }
            }
            for (String archive : archives) {
                switchArchive(source, archive);
                awaitBackup(archive, state);
            }
        }
        return state.restoredAt(state.revision); // with a time after all bases
    }

    private List<String> saveSnapshot(ApiClient api, String name) {
        return List.of(
                "snapshot",
                "restore",
                Snapshots.save(api, directory.resolve(name)).toString());
    }

    @Test
    void members_from_snapshots_that_differ_in_a_lease_a_user_or_a_key_and_an_empty_one_refuse_each_other()
            throws Exception {
        List<List<String>> commands = new ArrayList<>(List.of(List.of()));
        try (LocalCluster source = LocalCluster.start(1);
                ApiClient api = Restores.connect(source.member(0))) {
            SequenceState state = SequenceState.EMPTY.toggleLease(api, 1).put(api, random);
            commands.add(saveSnapshot(api, "first"));
            state = state.toggleLease(api, 2);
            commands.add(saveSnapshot(api, "lease"));
            state = state.toggleUser(api, "user");
            commands.add(saveSnapshot(api, "user"));
            var _ = state.put(api, random);
            commands.add(saveSnapshot(api, "key"));
        }

        assertAllRefuseEachOther(commands);
    }

    private void assertAllRefuseEachOther(List<List<String>> commands) throws StartupException {
        Pattern members = Pattern.compile("members (\\w+) and (\\w+) " + REFUSAL);
        int pairs = commands.size() * (commands.size() - 1) / 2;
        try (LocalCluster cluster = restore(commands);
                LogCapture log = new LogCapture();
                ExecutorService thread = Executors.newSingleThreadExecutor()) {
            Future<?> start = thread.submit(() -> {
                cluster.startAll();
                return cluster;
            });
            try {
                Await.until("a refusal between any two members", Restores.TIMEOUT, () -> {
                    assertThat(cluster.members()).noneMatch(LocalMember::isRunning);
                    long refused = log.linesWith(REFUSAL).stream()
                            .flatMap(line -> members.matcher(line).results())
                            .map(match -> Set.of(match.group(1), match.group(2)))
                            .distinct()
                            .count();
                    return refused == pairs;
                });
            } finally {
                start.cancel(true);
            }
        }
    }

    @Test
    void pods_that_overlap_for_one_write_both_report_the_fork() throws Exception {
        Files.createDirectory(directory.resolve("archive"));
        try (LogCapture log = new LogCapture();
                LocalCluster old = LocalCluster.start(settings(1, "archive").with("backup-restore", "if-exists"))) {
            SequenceState state = put(old.member(0), SequenceState.EMPTY);
            awaitBackup("archive", state);
            assertThat(isForked(old)).isFalse();

            assertThatThrownBy(() -> LocalCluster.start(settings(1, "archive").with("backup-restore", "if-exists")))
                    .hasMessageContaining("the cluster that wrote the backup is still running");
            Restores.deleteClusterRecords(directory.resolve("archive"));
            try (LocalCluster next = LocalCluster.start(settings(1, "archive").with("backup-restore", "if-exists"))) {
                Await.until("the report of the replaced pod", Restores.TIMEOUT, () -> isForked(old));
                assertThat(isForked(next)).isFalse();
                var _ = put(old.member(0), state);
                old.member(0).stop();

                Await.until("the report of the new pod", Restores.TIMEOUT, () -> isForked(next));
                Await.until(
                        "a line from each",
                        Restores.TIMEOUT,
                        () -> log.linesWith("the backup has forked").size() >= 2);
            }
        }
    }

    @Test
    void upload_that_completes_after_the_next_restore_is_dropped_only_on_request() throws Exception {
        Path archive = Files.createDirectory(directory.resolve("archive"));
        ClusterSettings settings = settings(1, "archive").with("backup-restore", "if-exists");
        SequenceState state;
        SequenceState lost;
        try (LocalCluster first = LocalCluster.start(settings)) {
            state = put(first.member(0), SequenceState.EMPTY);
            awaitBackup("archive", state);
            lost = put(first.member(0), state);
            awaitBackup("archive", lost);
        }
        Path late;
        try (Stream<Path> files = Files.walk(archive)) {
            late = files.filter(file -> file.toString().endsWith(".delta"))
                    .max(Comparator.comparing(Path::getFileName))
                    .orElseThrow();
        }
        Path inFlight = Files.move(late, directory.resolve("in flight"));

        for (int pod = 0; pod < 3; pod++) {
            try (LocalCluster next = LocalCluster.start(settings);
                    ApiClient api = Restores.connect(next.member(0))) {
                state = state.restoredAt(SequenceState.call(api::revision));
                state.assertServedBy(next.member(0));
                state = state.put(api, random);
                awaitBackup("archive", state);
                assertThat(isForked(next)).isFalse();
            }
            if (pod == 0) {
                Files.move(inFlight, late);
                ClusterSettings undecided = settings;
                String refusal = String.valueOf(
                        catchThrowable(() -> LocalCluster.start(undecided)).getMessage());
                Matcher choice = Pattern.compile("--backup-restore-history=(\\S+) for revision " + state.revision)
                        .matcher(refusal);
                assertThat(refusal).contains("one has changes up to revision " + lost.revision);
                assertThat(choice.find()).as(refusal).isTrue();
                settings = settings.with("backup-restore-history", choice.group(1));
            }
        }
    }

    private static boolean isForked(LocalCluster pod) {
        return ServerHttp.metricSum(URI.create(pod.member(0).endpoint()).getAuthority(), "nightjar_backup_forked") == 1;
    }
}
