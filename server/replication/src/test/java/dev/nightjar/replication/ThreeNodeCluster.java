/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.ApiError;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.testing.Polling;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** A cluster of three nodes in one process, each with its own event loop. */
public final class ThreeNodeCluster implements AutoCloseable {
    public static final List<MemberId> ALL =
            LongStream.rangeClosed(1, 3).mapToObj(MemberId::new).toList();

    final LoopbackNetwork network = new LoopbackNetwork();
    private final Path directory;
    private final MemberDisk disk;
    private final ConsensusConfig.Timing timing;
    private final EventLoops loops = EventLoops.create(ALL.size());
    private final Map<MemberId, Node> running = new ConcurrentSkipListMap<>();

    public ThreeNodeCluster(Path directory) throws UnusableFilesException {
        this(directory, disk(TestFileSystems::real));
    }

    ThreeNodeCluster(Path directory, MemberDisk disk) throws UnusableFilesException {
        this(directory, disk, Duration.ofSeconds(1));
    }

    /** Starts a cluster that keeps its leader through pauses of several seconds. */
    public static ThreeNodeCluster withStableLeader(Path directory) throws UnusableFilesException {
        return new ThreeNodeCluster(directory, disk(TestFileSystems::real), Duration.ofSeconds(5));
    }

    private ThreeNodeCluster(Path directory, MemberDisk disk, Duration electionTimeout) throws UnusableFilesException {
        this.timing = new ConsensusConfig.Timing(electionTimeout, Duration.ofMillis(100));
        this.directory = directory;
        this.disk = disk;
        for (MemberId member : ALL) {
            start(member);
        }
        for (MemberId member : ALL) {
            node(member).membership.publish(List.of()).join();
        }
    }

    /** Returns a disk that stores the log and the store in the same way. */
    static MemberDisk disk(Function<Predicate<IOException>, FileSystem> files) {
        return new MemberDisk() {
            @Override
            public FileSystem log(Predicate<IOException> spaceReclaimer) {
                return files.apply(spaceReclaimer);
            }

            @Override
            public FileSystem store(Predicate<IOException> spaceReclaimer) {
                return files.apply(spaceReclaimer);
            }
        };
    }

    void start(MemberId member) throws UnusableFilesException {
        Node node = Node.start(
                new NodeSettings(
                        directory.resolve(member.toString()),
                        null,
                        new Identity(3, member),
                        Member.newBuilder().setName("m" + member).build(),
                        ALL,
                        timing,
                        1 << 30,
                        false,
                        1_000_000,
                        WatchLimits.DEFAULT,
                        false,
                        TestNodes.DEFAULT_COMPACTION,
                        new NodeSettings.ReadReplicas(false, 0),
                        ResourceBudget.of(ResourceBudget.maxHeapBytes()),
                        ResourcePool.unlimited(),
                        InstantSource.system(),
                        "test"),
                List.of(loop(member)),
                network.connect(member),
                disk,
                TestNodes.NO_OBSERVERS);
        running.put(member, node);
    }

    void stop(MemberId member) {
        Node node = running.remove(member);
        if (node != null) {
            node.close();
            network.disconnect(member);
        }
    }

    EventLoop loop(MemberId member) {
        return loops.all().get(ALL.indexOf(member));
    }

    @Nullable
    Node running(MemberId member) {
        return running.get(member);
    }

    public Node node(MemberId member) {
        Node node = running.get(member);
        if (node == null) {
            throw new IllegalStateException(member + " is not running");
        }
        return node;
    }

    /** Waits for a leader other than the given member. */
    public MemberId awaitLeader(@Nullable MemberId excluded) {
        return Polling.await()
                .until(() -> findLeader(excluded), Optional::isPresent)
                .orElseThrow();
    }

    private Optional<MemberId> findLeader(@Nullable MemberId excluded) {
        return running.entrySet().stream()
                .filter(entry -> !entry.getKey().equals(excluded)
                        && entry.getValue().raft.status().isLeader())
                .map(Map.Entry::getKey)
                .findFirst();
    }

    public static void await(BooleanSupplier condition) {
        Polling.await().until(condition::getAsBoolean);
    }

    /** Returns each key of a member with its revision and version, after a read barrier. */
    List<String> contents(MemberId member) {
        CompletableFuture<@Nullable ApiError> barrier = new CompletableFuture<>();
        EventLoop loop = loop(member);
        loop.execute(() -> node(member).replication.reads.barrier().await(loop, barrier::complete));
        ApiError error = barrier.join();
        if (error != null) {
            throw new IllegalStateException(error.text());
        }
        return node(member).state.store.range(RangeQuery.range(new byte[] {0}, new byte[] {0})).kvs().stream()
                .map(ThreeNodeCluster::text)
                .toList();
    }

    private static String text(KvView kv) {
        return new String(kv.key(), StandardCharsets.UTF_8) + " @" + kv.modRevision() + " v" + kv.version();
    }

    @Override
    public void close() {
        for (MemberId member : ALL) {
            stop(member);
        }
        loops.close();
    }
}
