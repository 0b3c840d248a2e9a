/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.large;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Disk;
import dev.nightjar.bench.driver.DiskIo;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;

/** One run of {@link LargeStoreScenario}. The order of its steps keeps at most two copies of the store on the disk. */
final class LargeStore {
    private static final int MEMORY_MIB = 2048;

    /**
     * Two values fit into one of etcd's pages. With values of 2,000 bytes, etcd's database file would be twice as
     * large.
     */
    private static final int VALUE_BYTES = 1900;

    private static final int REVISIONS_PER_KEY = 60;
    private static final int KEYS_PER_TXN = 100;
    private static final int WRITERS = 4;
    private static final int PAGES = 100;
    private static final int KEYS_PER_PAGE = 500;
    private static final int BYSTANDER_PUTS_PER_SECOND = 50;
    private static final long MAX_DISK_TEST_BYTES = 4_000_000_000L;
    private static final Duration TIMEOUT = Duration.ofHours(1);

    private final Trial trial;
    private final long bytes;
    private final long keys;
    private final Cluster cluster;
    private final Member member;
    private final String initialCluster;
    private final Dataset data;
    private final AtomicLong peakDiskBytes = new AtomicLong();
    private final AtomicLong failedPuts = new AtomicLong();

    @FunctionalInterface
    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    /** @param minBytes the size of the values of all revisions, which is rounded up to whole pages of keys */
    LargeStore(Trial trial, long minBytes) throws IOException, InterruptedException {
        this.trial = trial;
        keys = Math.ceilDiv(minBytes, KEYS_PER_PAGE * REVISIONS_PER_KEY * VALUE_BYTES) * KEYS_PER_PAGE;
        bytes = keys * REVISIONS_PER_KEY * VALUE_BYTES;
        String quota = "--quota-backend-bytes=" + Math.max(2 * bytes, 1L << 30);
        ClusterSpec spec = ClusterSpec.of(2)
                .withManualStart()
                .withMemoryLimit(trial.scale().pick(0, MEMORY_MIB));
        cluster = trial.open(spec.withFlags(quota));
        member = cluster.members().getFirst();
        initialCluster = "--initial-cluster=m0=" + member.peerUrl();
        data = new Dataset(cluster.key("data/"), VALUE_BYTES);
    }

    void measure() throws IOException, InterruptedException {
        measureDisk();
        Path snapshot = member.clusterDirectory().resolve("snapshot.db");
        if (trial.isNightjar()) {
            member.start(initialCluster);
        } else {
            // etcd keeps its Raft log in memory, and is killed with the default number of the load's large entries.
            member.start(initialCluster, "--snapshot-count=50", "--snapshot-catchup-entries=50");
        }
        member.awaitReady();
        try (Load.Run diskUse = Load.paced(1, (_, _) -> sampleDiskUse()).start()) {
            withBystander("Load", this::load);
            member.kill();
            measureStep("Restart after a kill", this::start);
            member.stop();
            measureStep("Restart after a stop", this::start);
            withBystander("100 pages of 500 keys", this::readPages);
            withBystander("Hash", this::hash);
            addMember();
            withBystander("Snapshot save", () -> save(snapshot));
            withBystander("Compaction", this::compact);
            withBystander("Defragmentation", this::defragment);
            readPages();
            diskUse.stop();
        }
        reportSize("Store: values of all revisions", bytes);
        reportSize("Live values", keys * VALUE_BYTES);
        reportSize("Data directory, peak", peakDiskBytes.get());
        reportSize("Data directory, at the end", Disk.usedBytes(member.dataDirectory()));
        reportSize("Snapshot file", Files.size(snapshot));
        restore("Snapshot restore", "snapshot", snapshot.toString());
        Files.delete(snapshot);
        if (trial.isNightjar()) {
            backUpAndRestore();
        }
        trial.report(row("Failed puts of the bystander").figure((double) failedPuts.get(), "puts"));
    }

    private void measureDisk() throws IOException, InterruptedException {
        long free = Files.getFileStore(member.clusterDirectory()).getUsableSpace();
        long needed = bytes * 5 / 2;
        if (free < needed) {
            throw new IOException(
                    "this size needs %.0f GB of disk space, but %.0f GB are free; see --size and --data-dir"
                            .formatted(needed / 1e9, free / 1e9));
        }
        Path file = member.clusterDirectory().resolve("sequential");
        long size = Math.min(bytes, MAX_DISK_TEST_BYTES);
        Duration write = time(() -> Disk.write(file, size));
        Duration read = time(() -> Disk.read(file));
        Files.delete(file);
        trial.report(row("Disk, sequential write").figure((double) write.toNanos() / size, "s per GB"));
        trial.report(row("Disk, sequential read").figure((double) read.toNanos() / size, "s per GB"));
    }

    private CompletableFuture<?> sampleDiskUse() {
        try {
            return CompletableFuture.completedFuture(
                    peakDiskBytes.accumulateAndGet(Disk.usedBytes(member.dataDirectory()), Math::max));
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private void start() throws IOException, InterruptedException {
        member.start(initialCluster);
        member.awaitResponse(client -> client.get(data.key(0)), TIMEOUT);
    }

    /** Only the last round writes the values that the checks expect, so they notice if a superseded value returns. */
    private void load() throws InterruptedException {
        write(keys * (REVISIONS_PER_KEY - 1), key -> -1 - key);
        write(keys, key -> key);
    }

    /** Writes all keys in rounds, and in an order other than key order. */
    private void write(long count, LongUnaryOperator valueOf) throws InterruptedException {
        Client client = cluster.connect(0);
        Load.closedLoop(WRITERS, (_, txn) -> {
                    List<KeyValue> writes = LongStream.range(txn * KEYS_PER_TXN, (txn + 1) * KEYS_PER_TXN)
                            .map(i -> Dataset.scatter(i, keys))
                            .mapToObj(key -> KeyValue.newBuilder()
                                    .setKey(data.key(key))
                                    .setValue(data.value(valueOf.applyAsLong(key)))
                                    .build())
                            .toList();
                    return client.putAll(writes);
                })
                .run(count / KEYS_PER_TXN);
    }

    private void compact() throws InterruptedException {
        Client client = cluster.connect(0);
        var _ = KVGrpc.newBlockingStub(client.channel())
                .withDeadlineAfter(TIMEOUT)
                .compact(CompactionRequest.newBuilder()
                        .setRevision(client.revision(data.prefix()))
                        .setPhysical(true)
                        .build());
    }

    private void hash() throws InterruptedException {
        var _ = MaintenanceGrpc.newBlockingStub(cluster.connect(0).channel())
                .withDeadlineAfter(TIMEOUT)
                .hashKV(HashKVRequest.getDefaultInstance());
    }

    /** Nightjar would also do this by itself, in the background. */
    private void defragment() throws InterruptedException {
        var _ = MaintenanceGrpc.newBlockingStub(cluster.connect(0).channel())
                .withDeadlineAfter(TIMEOUT)
                .defragment(DefragmentRequest.getDefaultInstance());
    }

    /** Reads and checks pages that are spread over all keys. */
    private void readPages() throws InterruptedException {
        Client client = cluster.connect(0);
        data.checkCount(client, keys);
        long allPages = keys / KEYS_PER_PAGE;
        long pages = Math.min(PAGES, allPages);
        Load.closedLoop(1, (_, i) -> data.read(client, i * allPages / pages * KEYS_PER_PAGE, KEYS_PER_PAGE))
                .run(pages);
    }

    /** Adds a learner, so that the first member keeps serving, and removes it once it has caught up. */
    private void addMember() throws IOException, InterruptedException {
        Client client = cluster.connect(0);
        Member learner = cluster.members().getLast();
        long id = Client.await(client.call(
                        ClusterGrpc.getMemberAddMethod(),
                        MemberAddRequest.newBuilder()
                                .addPeerURLs(learner.peerUrl())
                                .setIsLearner(true)
                                .build()))
                .getMember()
                .getID();
        long revision = client.revision(data.prefix());
        RangeRequest lastKey = RangeRequest.newBuilder()
                .setKey(data.key(keys - 1))
                .setRevision(revision)
                .setSerializable(true)
                .build();
        withBystander("A new member catches up", () -> {
            learner.start("--initial-cluster-state=existing");
            learner.awaitResponse(probe -> probe.range(lastKey), TIMEOUT);
        });
        Check.equal(
                "last value on the new member",
                data.value(keys - 1),
                Client.await(cluster.connect(1).range(lastKey)).getKvs(0).getValue());
        reportSize("Data directory of the new member", Disk.usedBytes(learner.dataDirectory()));
        learner.wipe();
        Client.await(client.call(
                ClusterGrpc.getMemberRemoveMethod(),
                MemberRemoveRequest.newBuilder().setID(id).build()));
    }

    /** Does what {@code etcdctl snapshot save} does. The restore verifies the file's checksum. */
    private void save(Path file) throws IOException, InterruptedException {
        EventLoopGroup loops = Client.newEventLoops("bench-snapshot"); // these may block, unlike the bystander's
        CompletableFuture<Void> received = new CompletableFuture<>();
        try (FileOutputStream out = new FileOutputStream(file.toFile());
                Client client = cluster.connect(0, channel -> channel.eventLoopGroup(loops))) {
            MaintenanceGrpc.newStub(client.channel())
                    .withDeadlineAfter(TIMEOUT)
                    .snapshot(SnapshotRequest.getDefaultInstance(), new StreamObserver<>() {
                        @Override
                        public void onNext(SnapshotResponse chunk) {
                            try {
                                chunk.getBlob().writeTo(out);
                            } catch (IOException e) {
                                onError(e);
                            }
                        }

                        @Override
                        public void onError(Throwable failure) {
                            received.completeExceptionally(failure);
                        }

                        @Override
                        public void onCompleted() {
                            received.complete(null);
                        }
                    });
            received.get();
            out.getFD().sync();
        } catch (ExecutionException e) {
            throw new IOException("cannot save the snapshot", e);
        } finally {
            var _ = loops.shutdownGracefully();
        }
    }

    private void backUpAndRestore() throws IOException, InterruptedException {
        String url = member.clusterDirectory().resolve("backup").toUri().toString();
        member.stop();
        member.start(initialCluster, "--backup-url=" + url);
        member.awaitReady();
        withBystander("First base of a continuous backup", this::awaitBackup);
        awaitBackup();
        restore("Backup restore", "backup", url);
    }

    /** Waits until the current revision can be restored, and checks that no upload has failed. */
    private void awaitBackup() throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        try (Client client = cluster.connect(0)) {
            long revision = client.revision(cluster.key(""));
            do {
                Check.that(System.nanoTime() - deadline < 0, "the backup reaches revision " + revision);
                Delays.waitFor(Duration.ofMillis(200));
                Check.equal("number of failed uploads", 0, (long) member.metric("nightjar_backup_failures_total"));
            } while (member.metric("nightjar_backup_revision") < revision);
        }
    }

    /** Keeps the history, which is nearly all of the store. By default, Nightjar compacts it at the first start. */
    private void restore(String name, String command, String source) throws IOException, InterruptedException {
        member.wipe();
        measureStep(
                name,
                () -> member.runCommand(
                        command,
                        "restore",
                        source,
                        "--data-dir=" + member.dataDirectory(),
                        "--name=m0",
                        "--bump-revision=0",
                        initialCluster,
                        "--initial-advertise-peer-urls=" + member.peerUrl()));
        measureStep(name + ", first start", this::start);
        readPages();
        // Fails if the history has been compacted.
        Client.await(cluster.connect(0)
                .range(RangeRequest.newBuilder()
                        .setKey(data.key(0))
                        .setRevision(2)
                        .build()));
    }

    /** Measures a step, and the latency of another client's small puts during it. */
    private void withBystander(String name, Step step) throws IOException, InterruptedException {
        ByteString key = cluster.key("bystander");
        try (Client client = cluster.connect(0);
                Load.Run puts = Load.paced(
                                BYSTANDER_PUTS_PER_SECOND,
                                (_, _) -> client.put(key, key)
                                        .handle((_, failure) -> failedPuts.addAndGet(failure == null ? 0 : 1)))
                        .start()) {
            measureStep(name, step);
            trial.report(row(name + ", bystander").latency(puts.stop()));
        }
    }

    private static Duration time(Step step) throws IOException, InterruptedException {
        long start = System.nanoTime();
        step.run();
        return Duration.ofNanos(System.nanoTime() - start);
    }

    private void measureStep(String name, Step step) throws IOException, InterruptedException {
        DiskIo before = diskIo();
        Duration duration = time(step);
        DiskIo io = diskIo().minus(before);
        trial.report(row(name).figure(duration).headline(Metric.FIGURE));
        trial.report(row(name + ", read").figure((double) io.readBytes() / bytes, "× the store"));
        trial.report(row(name + ", written").figure((double) io.writtenBytes() / bytes, "× the store"));
    }

    /**
     * Returns the I/O of all processes of the run. The I/O of child processes that have exited is included in the
     * counters of this process.
     */
    private DiskIo diskIo() throws IOException {
        DiskIo total = DiskIo.of(ProcessHandle.current().pid());
        for (Member each : cluster.members()) {
            if (each.isRunning()) {
                total = total.plus(DiskIo.of(each.pid()));
            }
        }
        return total;
    }

    private void reportSize(String name, long size) throws IOException {
        trial.report(row(name).figure(size / 1e9, "GB"));
    }

    private static Row.Builder row(String name) {
        return Row.named(name).section("Large store");
    }
}
