/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.Archive;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.faults.TestedCluster;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.BackupStatus;
import dev.nightjar.proto.v1.DescribeClusterRequest;
import dev.nightjar.proto.v1.MemberInfo;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Injects faults into a three-member cluster with continuous backup, one after the other and under a workload, and then
 * compares restores with the model. Not thread-safe.
 */
final class BackupRound implements AutoCloseable {
    static final Duration INTERVAL = Duration.ofMillis(200);

    /** The quota makes segments small, so that they are merged. Members that miss a few entries need a snapshot. */
    static final Map<String, String> FLAGS = Map.of(
            "backup-interval", INTERVAL.toMillis() + "ms",
            "backup-base-interval", "4s",
            "quota-backend-bytes", Integer.toString(12 << 20),
            "snapshot-count", "20",
            "snapshot-catchup-entries", "5",
            "bcrypt-cost", "4");

    private static final Logger LOG = LoggerFactory.getLogger(BackupRound.class);
    private static final int LARGE_VALUE_BYTES = 256 << 10;

    private final TestedCluster cluster;
    private final FaultyArchive store;
    private final Archive archive;
    private final Path scratchDirectory;
    private final RandomGenerator random;
    private final BackupModel model = new BackupModel();
    private final BackupWorkload workload;

    /** Whether the faults allow a gap after a revision, until the next entry. */
    private final NavigableMap<Long, Boolean> gapAllowed = new TreeMap<>();

    enum Fault {
        KILL_UPLOADER,
        PAUSE_UPLOADER,
        ISOLATE_UPLOADER,
        /** Compaction and defragmentation remove changes that are not uploaded yet, and then the uploader is killed. */
        DEFRAGMENT,
        /** A member that was down installs a snapshot, and becomes the uploader at once. */
        INSTALL_AFTER_KILL,
        INSTALL_AFTER_PARTITION,
        /** Allows a gap after the last upload, because a restart loses the backlog of merged segments. */
        KILL_ALL,
        STORE_FAILS,
        /** The store fails while more is compacted than the members retain for it. Allows a gap. */
        BACKLOG_OVERFLOWS,
        STORE_HANGS,
        KILL_DURING_DELTA,
        KILL_DURING_BASE;

        boolean needsPeerLinks() {
            return this == ISOLATE_UPLOADER || this == INSTALL_AFTER_PARTITION;
        }
    }

    /** The store of the archive, as the members see it. */
    interface FaultyArchive {
        /** Returns a URL that is not throttled. */
        ArchiveUrl url();

        void fail();

        /** Only for {@link Fault#STORE_HANGS}. */
        default void hang() {
            throw new UnsupportedOperationException();
        }

        /** Only for the kills during an upload. */
        default void throttle(long bytesPerSecond) {
            throw new UnsupportedOperationException();
        }

        void heal();
    }

    BackupRound(TestedCluster cluster, FaultyArchive store, @Nullable Path keyFile, Path scratchDirectory, long seed)
            throws IOException {
        this.cluster = cluster;
        this.store = store;
        this.scratchDirectory = scratchDirectory;
        archive = Archive.open(store.url(), keyFile, List.of());
        random = Seeds.generator(seed, 0);
        workload = new BackupWorkload(cluster, model, Seeds.generator(seed, 1));
    }

    /** @param restores how many random points to restore */
    void run(List<Fault> faults, int restores) throws IOException {
        workload.put("first", 1);
        awaitBackup();
        for (Fault fault : faults) {
            LOG.info("injecting {} after revision {}", fault, model.head());
            gapAllowed.put(workload.catchUp(), false);
            workload.run(20);
            inject(fault);
            recover();
            workload.run(10);
            awaitBackup();
            if (random.nextBoolean()) {
                workload.compact();
            }
        }
        workload.awaitExpiries();
        workload.put("last", 1);
        awaitBackup();
        checkArchive(restores);
    }

    // ---- Faults

    private void inject(Fault fault) throws IOException {
        switch (fault) {
            case KILL_UPLOADER -> failOver(cluster::kill);
            case PAUSE_UPLOADER -> failOver(cluster::pause);
            case ISOLATE_UPLOADER -> failOver(cluster::isolate);
            case DEFRAGMENT -> {
                defragment(cluster.members());
                failOver(cluster::kill);
            }
            case INSTALL_AFTER_KILL -> installSnapshot(cluster::kill);
            case INSTALL_AFTER_PARTITION -> installSnapshot(cluster::isolate);
            case KILL_ALL -> {
                var _ = killAll(Duration.ZERO);
            }
            case STORE_FAILS -> {
                store.fail();
                runUntil(
                        "an upload fails",
                        () -> anyStatus(status -> !status.getError().isEmpty()));
                defragment(cluster.members());
            }
            case BACKLOG_OVERFLOWS -> overflowBacklog();
            case STORE_HANGS -> {
                store.hang();
                runUntil("the backup lags", () -> anyStatus(status -> status.getLagMs() > 2000));
                moveLeader(cluster.others(leader()).getFirst());
                workload.run(30);
            }
            case KILL_DURING_DELTA -> killDuringDelta();
            case KILL_DURING_BASE -> killDuringBase();
        }
    }

    /** Makes the uploader fail with changes pending, and waits until another member backs up later ones. */
    private void failOver(IntConsumer failure) {
        int uploader = uploader();
        workload.run(5);
        workload.avoid(uploader);
        failure.accept(uploader);
        store.heal();
        workload.run(20);
        long revision = workload.revision();
        runUntil("another member takes over", () -> anyStatus(status -> status.getRevision() >= revision));
    }

    private void defragment(List<Integer> members) {
        workload.compact();
        for (int member : members) {
            Await.untilSuccess(
                    "defragmentation",
                    BackupWorkload.TIMEOUT,
                    () -> workload.client(member).maintenance().defragment(DefragmentRequest.getDefaultInstance()));
        }
    }

    private void installSnapshot(IntConsumer failure) {
        int member = cluster.others(leader()).get(random.nextInt(2));
        String installs = "etcd_snap_db_save_total_duration_seconds_count";
        // The leader truncates its log in the background, so the member may catch up without a snapshot.
        Await.until("a snapshot is installed", BackupWorkload.TIMEOUT, () -> {
            double before = metric(member, installs);
            workload.avoid(member);
            failure.accept(member);
            before = cluster.running().contains(member) ? before : 0;
            // The leader keeps its log for a member that seems to be connected.
            Await.until(
                    "the leader has lost the member",
                    BackupWorkload.TIMEOUT,
                    () -> cluster.others(member).stream()
                            .allMatch(other -> metric(other, "etcd_network_active_peers") < 2));
            workload.run(45);
            defragment(cluster.others(member));
            workload.run(20);
            recover();
            return metric(member, installs) > before;
        });
        workload.run(5);
        runUntil("the member uploads", () -> {
            if (leader() != member) {
                moveLeader(member);
                return false;
            }
            BackupStatus status = statuses().get(member);
            return status.getUploading() || status.getRank() > 0; // it has handed over during an outage of the store
        });
    }

    private void overflowBacklog() {
        awaitBackup();
        gapAllowed.put(model.head(), true);
        store.fail();
        for (int i = 0; i < 5; i++) {
            for (int j = 0; j < 6; j++) {
                workload.put("overwritten", LARGE_VALUE_BYTES);
            }
            workload.run(3);
            defragment(cluster.members());
        }
    }

    private void killDuringDelta() {
        store.throttle(20 << 10);
        workload.put("overwritten", LARGE_VALUE_BYTES);
        runUntil("a delta is in flight", () -> anyStatus(status -> status.getLagMs() > 1000));
        failOver(cluster::kill);
    }

    /** The members' heaps must be small enough that a base of 3 MB has several parts. */
    private void killDuringBase() throws IOException {
        for (int i = 0; i < 12; i++) {
            workload.put("ballast" + i, LARGE_VALUE_BYTES);
        }
        workload.compact();
        awaitBackup();
        store.throttle(600 << 10);
        try (ObjectStore files = ObjectStore.of(store.url())) {
            Set<String> known = unfinishedBases(files);
            runUntil("a base is in flight", () -> !known.containsAll(unfinishedBases(files)));
        }
        failOver(cluster::kill);
        for (int i = 0; i < 12; i++) {
            workload.put("ballast" + i, 0);
        }
        awaitBackup();
        workload.compact();
    }

    private static Set<String> unfinishedBases(ObjectStore files) {
        Set<String> started = new HashSet<>();
        Set<String> finished = new HashSet<>();
        try {
            files.list((name, _) ->
                    (name.endsWith(".base.part") ? started : finished).add(name.substring(0, name.lastIndexOf('-'))));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        started.removeAll(finished);
        return started;
    }

    /**
     * Kills all members under steady writes, and checks that the archive has what they had reported.
     *
     * @param writing the minimum time of the writes
     * @return the age, at the kill, of the oldest change that the archive lacks
     */
    Duration killAll(Duration writing) throws IOException {
        long start = System.nanoTime();
        long first = workload.revision();
        int uploader = uploader();
        runUntil(
                "another delta",
                () -> System.nanoTime() - start > writing.toNanos()
                        && anyStatus(status -> status.getRevision() > first && status.getUploadedRevision() > first));
        long reported = (long) metric(uploader, "nightjar_backup_revision");
        long lastDelta = statuses().get(uploader).getUploadedRevision(); // a base may be ahead of it
        workload.run(3);
        long killMillis = System.currentTimeMillis();
        cluster.kill(uploader);
        cluster.others(uploader).forEach(cluster::kill);

        RestoreChecker checker = new RestoreChecker(archive, model, scratchDirectory);
        recover();
        workload.put("restarted", 1);
        var _ = workload.catchUp();
        long latest = checker.latestRevision();
        assertThat(latest).as("the last revision after the loss of all members").isGreaterThanOrEqualTo(reported);
        checker.check(RestoreTarget.ofRevision(latest));
        gapAllowed.put(Math.min(lastDelta, latest), true);
        return Duration.ofMillis(
                Math.max(0, killMillis - model.revision(latest + 1).millis()));
    }

    private void recover() {
        store.heal();
        cluster.recover();
        workload.useAllMembers();
        for (int member : cluster.members()) {
            Await.untilSuccess("a read", BackupWorkload.TIMEOUT, workload.client(member)::revision);
        }
        var _ = workload.catchUp();
    }

    // ---- Members

    private void runUntil(String description, BooleanSupplier condition) {
        long[] compacted = {workload.revision()};
        Await.until(description, BackupWorkload.TIMEOUT, () -> {
            workload.run(2);
            if (workload.revision() - compacted[0] > 1000) {
                workload.compact(); // stays below the quota
                compacted[0] = workload.revision();
            }
            return condition.getAsBoolean();
        });
    }

    private double metric(int member, String name) {
        return ServerHttp.metricSum(cluster.endpoint(member), name);
    }

    /** Returns the members in the order of their names. */
    private List<MemberInfo> members() {
        return workload
                .call(api -> AdminGrpc.newBlockingStub(api.channel())
                        .withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS)
                        .describeCluster(DescribeClusterRequest.getDefaultInstance()))
                .getMembersList()
                .stream()
                .sorted(Comparator.comparing(MemberInfo::getName))
                .toList();
    }

    private List<BackupStatus> statuses() {
        return members().stream().map(member -> member.getStatus().getBackup()).toList();
    }

    private boolean anyStatus(Predicate<BackupStatus> condition) {
        return statuses().stream().anyMatch(status -> status.getUploading() && condition.test(status));
    }

    private int find(String description, Predicate<MemberInfo> condition) {
        int[] found = {-1};
        Await.until(description, BackupWorkload.TIMEOUT, () -> {
            found[0] = members().stream().map(condition::test).toList().indexOf(true);
            return found[0] >= 0;
        });
        return found[0];
    }

    private int uploader() {
        return find("an uploader", member -> member.getStatus().getBackup().getUploading());
    }

    private int leader() {
        return find("a leader", member -> member.getRole() == MemberInfo.Role.LEADER);
    }

    private void moveLeader(int member) {
        var request =
                MoveLeaderRequest.newBuilder().setTargetID(members().get(member).getId());
        Await.untilSuccess(
                "a leadership transfer",
                BackupWorkload.TIMEOUT,
                () -> workload.client(leader()).maintenance().moveLeader(request.build()));
    }

    private void awaitBackup() {
        long revision = workload.catchUp();
        Await.until(
                "revision " + revision + " is backed up",
                BackupWorkload.TIMEOUT,
                () -> anyStatus(
                        status -> status.getRevision() >= revision && status.getUploadedRevision() >= revision));
    }

    // ---- Restores

    private void checkArchive(int restores) throws IOException {
        RestoreChecker checker = new RestoreChecker(archive, model, scratchDirectory);
        checker.verify();
        checker.check(RestoreTarget.LATEST);

        // The first base may be from after the first put.
        long first = gapAllowed.firstKey() + 1;
        List<RestoreTarget> revisions = LongStream.rangeClosed(first, model.head())
                .mapToObj(RestoreTarget::ofRevision)
                .toList();
        List<RestoreTarget> times = revisions.stream()
                .map(target -> model.revision(target.revision()).millis())
                .flatMap(millis -> Stream.of(millis, millis + 1))
                .map(millis -> RestoreTarget.ofTime(Instant.ofEpochMilli(millis), Instant.now()))
                .filter(target -> model.revisionAt(target) >= first)
                .toList();
        List<RestoreTarget> rowTimes = model.timesAfterRowChanges().stream()
                .map(millis -> RestoreTarget.ofTime(Instant.ofEpochMilli(millis), Instant.now()))
                .toList();
        for (List<RestoreTarget> points : List.of(revisions, times, rowTimes)) {
            List<RestoreTarget> restorable = points.stream()
                    .filter(point -> isRestorable(checker, point))
                    .toList();
            List<RestoreTarget> certain =
                    restorable.stream().filter(model::isCertain).toList();
            LOG.info(
                    "of {} points, {} are restorable and {} certain", points.size(), restorable.size(), certain.size());
            assertThat(restorable.size()).as("restorable points").isGreaterThan(points.size() / 2);
            for (int i = 0; i < restores / 3; i++) {
                checker.check(certain.get(random.nextInt(certain.size())));
            }
        }
    }

    /** Fails if a point is refused although the faults allow no gap there. */
    private boolean isRestorable(RestoreChecker checker, RestoreTarget target) {
        Optional<String> refusal = checker.refusal(target);
        if (refusal.isPresent()) {
            long revision = model.revisionAt(target);
            // A time also needs the changes of leases, users and roles that follow its revision. The base that ends
            // a gap is later than its revision, so a time between the two is still in that gap.
            assertThat(allowsGapAfter(revision - 1) || (target.revision() == 0 && allowsGapAfter(revision)))
                    .as("the faults allow a gap at revision %d, where %s", revision, refusal.get())
                    .isTrue();
        }
        return refusal.isEmpty();
    }

    private boolean allowsGapAfter(long revision) {
        var allowed = gapAllowed.floorEntry(revision);
        return allowed != null && allowed.getValue();
    }

    @Override
    public void close() {
        workload.close();
        archive.close();
    }
}
